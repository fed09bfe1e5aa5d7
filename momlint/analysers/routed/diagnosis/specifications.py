"""Name temporal specifications in messages, and report invalid ones (MOM102)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import Context
from momlint.analysers.routed.specs import names_of, spec_error
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.topology.resolved import Spec

#: The sections that declare the names a specification may use.
_NAMES = ("brokers", "topics", "failures.colours", "failures.takeover")


def title(spec: Spec) -> str:
    """Return ``specification `arrives``` for a named specification, or else ``the specification``."""
    return f"specification `{spec.name}`" if spec.name else "the specification"


def unreadable(context: Context) -> Iterator[Draft]:
    """Yield one finding per specification with a syntax error or an unknown name, located at the error."""
    # If a section is unreadable, names may be missing, so check only the syntax.
    names = names_of(context.topology) if context.is_whole(*_NAMES) else None
    for spec in context.topology.specs:
        error = spec_error(names, spec.text, spec.logic)
        if error is not None:
            yield Draft(
                "MOM102",
                spec.formula_place((error.start, error.end)),
                phrase("spec-error", title=title(spec), message=error.message),
                help="use NuSMV's syntax; docs/specifications.md lists the operators and names",
            )
