"""Parse failure scripts with lines such as ``at 50 fail 2--3`` and ``at 100 heal 2--3``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from momlint.analysers.simulation.lines import ScriptError, ScriptWord, tokenise
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.topology.validation.nearest import did_you_mean

_FORM = "write `at TIME fail NAME` or `at TIME heal NAME`"
_LATEST = 1e9


class FailingElement(NamedTuple):
    """A link or broker, identified by its index."""

    is_link: bool
    number: int


@dataclass(frozen=True, slots=True)
class Incident:
    """A scheduled failure or recovery of a link or broker."""

    at: float
    fails: bool
    element: FailingElement
    name: str
    line: int


class FaultScript(NamedTuple):
    """The incidents of a script in time order. A script with `problems` must not be run."""

    faults: tuple[Incident, ...]
    problems: tuple[Problem, ...]


def read_faults(text: str, elements: Mapping[str, FailingElement]) -> FaultScript:
    """Parse a failure script. Errors are returned as problems, not raised."""
    incidents: list[tuple[Incident, ScriptWord]] = []
    problems: list[Problem] = []
    for words in tokenise(text):
        try:
            incidents.append(_fault(words, elements))
        except ScriptError as error:
            problems.append(error.problem)
    # The sort is stable, so simultaneous incidents keep their line order.
    incidents.sort(key=lambda entry: entry[0].at)
    down: set[FailingElement] = set()
    for fault, word in incidents:
        # An element cannot fail while it is down, or heal while it is up.
        if fault.fails == (fault.element in down):
            state = phrase("failed-already") if fault.fails else phrase("not-failed")
            problems.append(
                word.problem(phrase("impossible-fault", name=fault.name, state=state, at=fault.at), "remove this line")
            )
        elif fault.fails:
            down.add(fault.element)
        else:
            down.remove(fault.element)
    problems.sort(key=lambda problem: problem.span.start)
    return FaultScript(tuple(fault for fault, _ in incidents), tuple(problems))


def _fault(words: list[ScriptWord], elements: Mapping[str, FailingElement]) -> tuple[Incident, ScriptWord]:
    """Parse one line, and return its incident and the word that names the element. Raise `ScriptError` if invalid."""
    first = words[0]
    if first.text != "at":
        raise first.error(phrase("at-expected", word=first.text), _FORM)
    if len(words) < 4:
        raise words[-1].error(phrase("line-ends-early", word=words[-1].text), _FORM)
    _, time, verb, name, *rest = words
    if not re.fullmatch(r"[0-9]{1,10}(\.[0-9]{1,9})?", time.text) or float(time.text) > _LATEST:
        raise time.error(phrase("invalid-time", time=time.text), _FORM)
    if verb.text not in ("fail", "heal"):
        raise verb.error(phrase("fail-or-heal-expected", verb=verb.text), _FORM)
    if name.text not in elements:
        hint = did_you_mean(name.text, list(elements))
        raise name.error(phrase("unknown-link-or-broker", name=name.text, hint=hint))
    if rest:
        raise rest[0].error(phrase("extra-word", word=rest[0].text), _FORM)
    return Incident(float(time.text), verb.text == "fail", elements[name.text], name.text, first.line), name
