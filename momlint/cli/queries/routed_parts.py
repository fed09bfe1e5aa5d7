"""Formats the parts that the routed answers of ``trace`` and ``why`` share."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.report.changes import overrun_object
from momlint.tools.flow.wording import describe_sharing, names_of

if TYPE_CHECKING:
    from momlint.answers.records import RouteAnswer, Walk
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.model.topology import Topology


class Distribution(NamedTuple):
    """The `lines` to add to an answer. With `is_lost`, a message reaches only some of the subscribers."""

    lines: list[str]
    is_lost: bool

    @classmethod
    def of(cls, answers: RoutedAnswers, topic: str | None, source: int, dest: int | None) -> Distribution:
        """Describe the distribution of a topic, or else of the topics that lead from `source` to `dest`."""
        sharing = answers.sharing(topic, source, dest)
        lines = [describe_sharing(answers.topology, entry) for entry in sharing]
        return cls(lines, any(entry.kind == "compete" for entry in sharing))

    @property
    def data(self) -> dict[str, object]:
        """Return the JSON keys that replace those of the answer."""
        return {"arrives": False, "competing": True} if self.is_lost else {}


def choice_data(topology: Topology, answer: RouteAnswer) -> dict[str, object]:
    """Return the JSON keys of a route's uplinks and ties, if it has any."""
    data: dict[str, object] = {}
    if answer.choices:
        data["uplinks"] = [_walk_data(topology, walk) for walk in answer.choices]
    if answer.ties:
        data["ties"] = tie_data(topology, answer)
    return data


def tie_data(topology: Topology, answer: RouteAnswer) -> list[dict[str, object]]:
    """Return the JSON form of the ties that put a route in doubt."""
    return [_walk_data(topology, walk) | {"exceeds": [*map(overrun_object, walk.overruns)]} for walk in answer.ties]


def _walk_data(topology: Topology, walk: Walk) -> dict[str, object]:
    links = [topology.links[uplink.link].id for uplink in walk.uplinks]
    return {"links": links, "arrives": walk.arrives, "walk": names_of(topology, walk.brokers)}
