"""Parses the scripts of both simulators, and reports each invalid line.

A script has one step per line, and ``#`` comments. `read_script` reads a delivery script. `read_faults` reads a failure
script, with lines such as ``at 50 fail 2--3`` and ``at 100 heal 2--3``.

`wait_until` allows for floating-point error in the clock, so that steps at 0.3 and at 0.1 + 0.2 are simultaneous.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from math import inf, nextafter
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Span
from momlint.model.topology.validation.nearest import did_you_mean

_FORM = "write `at TIME fail NAME` or `at TIME heal NAME`"
_LATEST = 1e9

#: The maximum number of events per script, which keeps the running time practical.
MAX_EVENTS = 100_000
_FORMS = {
    "Subscriber": "`Subscriber NAME Subscribe TOPIC` or `Subscriber NAME Unsubscribe TOPIC`",
    "Publisher": "`Publisher NAME Publish COUNT Ontopic TOPIC Interval MILLISECONDS`",
    "Crash": "`Crash BROKER`",
    "Freeze": "`Freeze BROKER`",
    "Unfreeze": "`Unfreeze BROKER`",
    "Wait": "`Wait MILLISECONDS`",
    "Status": "`Status`",
}

_BROKER_FAULTS: Mapping[str, Literal["crash", "freeze", "unfreeze"]] = {
    "Crash": "crash",
    "Freeze": "freeze",
    "Unfreeze": "unfreeze",
}

_LINE = re.compile(r"\r\n?|\n")
_WORD = re.compile(r"\S+")
#: The largest duration or count that a script may contain.
LARGEST_WHOLE = 1_000_000_000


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


def wait_until(now: float, moment: float) -> float:
    """Return the delay from `now` until `moment`, or 0 if it has passed.

    With floats, ``now + (moment - now)`` can differ from `moment`. Moving the delay by one unit in the last place
    corrects this, except when the sum is a rounding tie.
    """
    delay = max(moment - now, 0.0)
    if now + delay != moment and moment > now:
        nudged = nextafter(delay, inf if now + delay < moment else -inf)
        delay = nudged if now + nudged == moment else delay
    return delay


@dataclass(frozen=True, slots=True)
class Subscribe:
    """A step that subscribes `client` to `topic`, or unsubscribes it if `wanted` is false."""

    client: str
    topic: str
    wanted: bool
    line: int


@dataclass(frozen=True, slots=True)
class Publish:
    """A step that publishes `count` events on `topic`, starting immediately and `interval_ms` apart."""

    client: str
    topic: str
    count: int
    interval_ms: int
    line: int


@dataclass(frozen=True, slots=True)
class BrokerFault:
    """A step that crashes, freezes or unfreezes a broker."""

    what: Literal["crash", "freeze", "unfreeze"]
    broker: str
    line: int


@dataclass(frozen=True, slots=True)
class Wait:
    """A step that delays the rest of the script."""

    milliseconds: int
    line: int


@dataclass(frozen=True, slots=True)
class StatusStep:
    """A step that records the states of all brokers."""

    line: int


Step: TypeAlias = Subscribe | Publish | BrokerFault | Wait | StatusStep


class DeliveryScript(NamedTuple):
    """A parsed script. A script with `problems` must not be run."""

    steps: tuple[Step, ...]
    problems: tuple[Problem, ...]


class ScriptNames(NamedTuple):
    """The names that a script may use."""

    clients: Collection[str]
    brokers: Collection[str]


def read_script(text: str, names: ScriptNames) -> DeliveryScript:
    """Parse a delivery script. Errors are returned as problems, not raised."""
    steps: list[Step] = []
    problems: list[Problem] = []
    events = 0
    for words in tokenise(text):
        try:
            step = _step(words, names)
            count = step.count if isinstance(step, Publish) else 0
            events += count
            # Report only the line that crosses the limit.
            if events - count <= MAX_EVENTS < events:
                raise words[0].error(phrase("too-many-events", limit=MAX_EVENTS))
            steps.append(step)
        except ScriptError as error:
            problems.append(error.problem)
    return DeliveryScript(tuple(steps), tuple(problems))


def _step(words: list[ScriptWord], names: ScriptNames) -> Step:
    first, *rest = words
    form = _FORMS.get(first.text)
    if form is None:
        hint = did_you_mean(first.text, list(_FORMS))
        raise first.error(phrase("unknown-step", word=first.text, hint=hint), f"write {_all_forms()}")
    if first.text == "Subscriber":
        name, verb, topic = _parts(first, rest, form, (None, ("Subscribe", "Unsubscribe"), None))
        _known(name, names.clients, "client")
        return Subscribe(name.text, topic.text, verb.text == "Subscribe", first.line)
    if first.text == "Publisher":
        shape = (None, ("Publish",), None, ("Ontopic",), None, ("Interval",), None)
        name, _, count, _, topic, _, interval = _parts(first, rest, form, shape)
        _known(name, names.clients, "client")
        events, pause = parse_integer(count, "`Publish`", 1), parse_integer(interval, "`Interval`")
        return Publish(name.text, topic.text, events, pause, first.line)
    if first.text == "Wait":
        (pause_word,) = _parts(first, rest, form, (None,))
        return Wait(parse_integer(pause_word, "`Wait`"), first.line)
    if first.text == "Status":
        _parts(first, rest, form, ())
        return StatusStep(first.line)
    (broker,) = _parts(first, rest, form, (None,))
    _known(broker, names.brokers, "broker")
    return BrokerFault(_BROKER_FAULTS[first.text], broker.text, first.line)


def _all_forms() -> str:
    *others, last = _FORMS.values()
    return f"{', '.join(others)} or {last}"


def _parts(
    first: ScriptWord, rest: list[ScriptWord], form: str, shape: tuple[tuple[str, ...] | None, ...]
) -> list[ScriptWord]:
    """Validate and return a step's arguments.

    Each item of `shape` lists the allowed words, or is None for any word. Raises `ScriptError` on a mismatch.
    """
    for word, allowed in zip(rest, shape, strict=False):
        if allowed is not None and word.text not in allowed:
            wanted = " or ".join(f"`{option}`" for option in allowed)
            raise word.error(phrase("wrong-step-word", step=first.text, wanted=wanted, word=word.text), f"write {form}")
    if len(rest) > len(shape):
        extra = rest[len(shape)]
        raise extra.error(phrase("extra-word", word=extra.text), f"write {form}")
    if len(rest) < len(shape):
        last = rest[-1] if rest else first
        raise last.error(phrase("line-ends-early", word=last.text), f"write {form}")
    return rest


def _known(word: ScriptWord, names: Collection[str], what: str) -> None:
    if word.text not in names:
        hint = did_you_mean(word.text, names)
        section = "clients" if what == "client" else "sites"
        raise word.error(
            phrase("unknown-name", what=what, name=word.text, hint=hint),
            f"declare it under `{section}` in the topology file",
        )


@dataclass(frozen=True, slots=True)
class ScriptWord:
    """A word of a script with its 1-based line and column."""

    text: str
    line: int
    column: int

    @property
    def span(self) -> Span:
        """Return the word's source span."""
        return Span(Position(self.line, self.column), Position(self.line, self.column + len(self.text)))

    def problem(self, message: str, help: str = "") -> Problem:
        """Create a MOM102 problem located at this word."""
        return Problem("MOM102", self.span, message, help)

    def error(self, message: str, help: str = "") -> ScriptError:
        """Create the error for a problem at this word."""
        return ScriptError(self.problem(message, help))


def lines_of(text: str) -> list[str]:
    """Split text into lines without their line endings."""
    return _LINE.split(text)


def tokenise(text: str) -> Iterator[list[ScriptWord]]:
    """Yield the words of each non-empty line. A word that starts with ``#`` begins a comment."""
    for number, line in enumerate(lines_of(text), 1):
        words = []
        for match in _WORD.finditer(line):
            if match[0].startswith("#"):
                break
            words.append(ScriptWord(match[0], number, match.start() + 1))
        if words:
            yield words


def parse_integer(word: ScriptWord, what: str, least: int = 0) -> int:
    """Parse a word as an integer of at least `least`. Raises `ScriptError` if it is invalid."""
    if not re.fullmatch("[0-9]{1,10}", word.text) or not least <= int(word.text) <= LARGEST_WHOLE:
        raise word.error(phrase("whole-number-expected", what=what, least=least, word=word.text))
    return int(word.text)


class ScriptError(Exception):
    """An error in one line of a script."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem
