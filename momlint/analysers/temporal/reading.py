"""Reads the specifications of a topology, and reports invalid ones (MOM102)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.analysers.temporal.formula import PAST, operators
from momlint.analysers.temporal.parse import Logic, parse
from momlint.analysers.temporal.resolve import Resolved, resolve
from momlint.analysers.temporal.result import SpecError
from momlint.analysers.temporal.syntax import FormulaError
from momlint.analysers.temporal.vocabulary import SpecVocabulary, names_of, with_normal_operation
from momlint.base.phrasing import phrase
from momlint.findings import Draft

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Spec, Topology

#: The sections that declare the names a specification may use.
_NAMES = ("brokers", "topics", "failures.colours", "failures.takeover")


def title(spec: Spec) -> str:
    """Return ``specification `arrives``` for a named specification, or else ``the specification``."""
    return f"specification `{spec.name}`" if spec.name else "the specification"


def read_spec(names: SpecVocabulary, text: str, logic: Logic) -> Resolved | SpecError:
    """Parse a specification and resolve its names."""
    try:
        tree = parse(text, logic)
        read = resolve(tree, names)
    except FormulaError as error:
        return SpecError(error.message, error.start, error.end)
    past = operators(read.formula) & PAST
    if read.model == "overlay" and past:
        return SpecError(phrase("past-time-operators", operators=", ".join(sorted(past))), tree.start, tree.end)
    return read


def spec_error(names: SpecVocabulary | None, text: str, logic: Logic) -> SpecError | None:
    """Return the syntax or name error in a specification, or None. Without `names`, check only the syntax."""
    if names is not None:
        read = read_spec(names, text, logic)
        return read if isinstance(read, SpecError) else None
    try:
        parse(text, logic)
    except FormulaError as error:
        return SpecError(error.message, error.start, error.end)
    return None


def can_check(topology: Topology) -> bool:
    """Return whether the topology was read completely. An unreadable part might make a specification true."""
    has_partial_topic = any(topic.incomplete for topic in topology.topics)
    has_partial_colour = any(colour.incomplete for colour in topology.colours)
    return topology.incomplete <= {"specs"} and not (has_partial_topic or has_partial_colour)


def unreadable(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per specification with a syntax error or an unknown name, located at the error."""
    # If a section is unreadable, names may be missing, so check only the syntax.
    names = names_of(with_normal_operation(topology)) if topology.incomplete.isdisjoint(_NAMES) else None
    for spec in topology.specs:
        error = spec_error(names, spec.text, spec.logic)
        if error is not None:
            yield Draft(
                "MOM102",
                spec.formula_place((error.start, error.end)),
                phrase("spec-error", title=title(spec), message=error.message),
                help="use NuSMV's syntax; docs/guides/write-specifications.md lists the operators and names",
            )
