"""Parse delivery simulation scripts into steps and report each invalid line."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple, TypeAlias

from momlint.analysers.simulation.lines import ScriptError, ScriptWord, parse_integer, tokenise
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.topology.validation.nearest import did_you_mean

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


_BROKER_FAULTS: Mapping[str, Literal["crash", "freeze", "unfreeze"]] = {
    "Crash": "crash",
    "Freeze": "freeze",
    "Unfreeze": "unfreeze",
}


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
