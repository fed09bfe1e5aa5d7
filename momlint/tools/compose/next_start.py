"""Says in a few sentences what the next start does to the running brokers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.deployments.plans.comparison import Change
from momlint.deployments.plans.items import Effect
from momlint.model.recorded_plan import RecordedPlan
from momlint.tools.compose.common_items import SERVICE, VOLUME

#: The most items of one kind that a sentence names. It counts more.
_NAMED: Final = 2
_MOST_SENTENCES: Final = 5


def next_start(changes: Sequence[Change], plan: RecordedPlan) -> Iterator[str]:
    """Yield the sentences about the accepted `changes`, which lead to `plan`."""
    of_services = _service_clauses([change for change in changes if change.noun == SERVICE.noun], plan)
    of_jobs = _job_clauses([change for change in changes if change.outcome.effect is Effect.JOB])
    if of_services:
        yield f"The next start {_series(of_services)}."
    if of_jobs:
        yield f"{'It' if of_services else 'The next start'} {_series(of_jobs)}."
    if not (of_services or of_jobs):
        yield "This run adds no restart to the next start."
    reasons = [*dict.fromkeys(change.outcome for change in changes if change.outcome.reason)]
    sentences = [outcome.reason for outcome in reasons if outcome.effect is not Effect.LOSS]
    yield from sentences[:_MOST_SENTENCES]
    if len(sentences) > _MOST_SENTENCES:
        yield f"The same holds for {counted(len(sentences) - _MOST_SENTENCES, 'further change')}."
    yield from (f"You allowed a loss: {outcome.reason}." for outcome in reasons if outcome.effect is Effect.LOSS)


def _service_clauses(changes: Sequence[Change], plan: RecordedPlan) -> list[str]:
    started = [change.difference.name for change in changes if not change.difference.old]
    stopped = [change.difference.name for change in changes if not change.difference.new]
    others = {*started, *stopped}
    restarted = [change.difference.name for change in changes if change.difference.name not in others]
    verbs = {"restarts": restarted, "starts": started, "stops": stopped}
    clauses = [f"{verb} {listed(names)}" for verb, names in verbs.items() if names]
    if any(f"{name}-data" in plan.get(VOLUME.noun, {}) for name in stopped):
        clauses[-1] += ", whose volume stays" if len(stopped) == 1 else ", whose volumes stay"
    return clauses


def _job_clauses(changes: Sequence[Change]) -> list[str]:
    names: dict[str, dict[str, dict[str, None]]] = {verb: defaultdict(dict) for verb in ("adds", "changes", "retires")}
    for change in changes:
        name, old, new = change.difference
        if not old:
            names["adds"][change.noun][name] = None
        elif not new:
            names["retires"][change.noun][name] = None
        elif name not in names["adds"].get(change.noun, ()):
            names["changes"][change.noun][name] = None
    return [
        f"{verb} {joined([_items(noun, [*of_noun]) for noun, of_noun in by_noun.items()])}"
        for verb, by_noun in names.items()
        if by_noun
    ]


def _items(noun: str, names: Sequence[str]) -> str:
    if len(names) == 1:
        return f"the {noun} {listed(names)}"
    count = counted(len(names), noun)
    return count if len(names) > _NAMED else f"the {count.partition(' ')[2]} {listed(names)}"


def _series(clauses: Sequence[str]) -> str:
    """Join clauses that may have an "and" of their own."""
    return clauses[0] if len(clauses) == 1 else f"{', '.join(clauses[:-1])}, and {clauses[-1]}"
