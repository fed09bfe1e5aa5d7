"""Holds what ``trace`` and ``why`` share for a routed topology.

`selected_scenario` finds the failures that ``--fail`` and ``--scenario`` name. The other definitions format the parts
that both answers have, such as a tie between routes.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.cli import topologies
from momlint.model.topology.labels import names_by_label
from momlint.report.changes import overrun_object
from momlint.tools.flow.wording import describe_sharing, names_of

if TYPE_CHECKING:
    from momlint.answers.records import RouteAnswer, Walk
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.cli.queries.query import QueryArguments
    from momlint.model.failures import Scenario
    from momlint.model.topology import Topology


class SelectedScenario(NamedTuple):
    """The scenario of a query. `failed` holds the names that select it."""

    scenario: Scenario
    failed: Sequence[str]
    #: The end of the answer's title, the lines below that title, and the same facts for JSON.
    when: str
    notes: list[str]
    data: dict[str, object]


def selected_scenario(answers: RoutedAnswers, arguments: QueryArguments) -> SelectedScenario:
    """Return the scenario of a query. The default is the first declared one. Raise `UsageError` for an unknown name."""
    topology = answers.topology
    groups = {group.name for group in topology.groups} - {colour.name for colour in topology.colours}
    fail = [arguments.colour] if arguments.colour in groups else arguments.fail
    if fail:
        scenario = answers.scenario(failed_names(answers, fail))
    else:
        colour = topologies.colour(topology, arguments.colour)
        scenario = (answers.declared() or [answers.scenario()])[colour]
    if scenario.colour is None:
        return SelectedScenario(scenario, fail, f" ({joined(fail)} failed)" if fail else "", notes=[], data={})
    name = topology.colours[scenario.colour].name
    when = f" in scenario {name}" + (f" ({joined(scenario.names)} failed)" if scenario.names else "")
    selected = SelectedScenario(scenario, fail, when, notes=[], data={"colour": name})
    if not fail and arguments.colour is None and scenario.names:
        selected.data["default_outage"] = True
        selected.notes.append(_default_outage_note(topology))
    return selected


def _default_outage_note(topology: Topology) -> str:
    normal = next((colour.name for colour in topology.colours if not (colour.has_failures or colour.incomplete)), None)
    advice = "put a scenario without failures first" if normal is None else f"pass `--scenario {shlex.quote(normal)}`"
    return f"The default is the first scenario, which is an outage. For normal operation, {advice}."


def failed_names(answers: RoutedAnswers, fail: Sequence[str]) -> list[str]:
    """Return the links, brokers and groups that the values of ``--fail`` stand for."""
    topology = answers.topology
    names = [*(broker.id for broker in topology.brokers), *(link.id for link in topology.links)]
    names += (group.name for group in topology.groups)
    labelled = names_by_label(topology)
    failed = []
    for name in fail:
        full_name = name if name in names else _broker_name(topology, name)
        if full_name in names:
            failed.append(full_name)
        elif name in labelled:
            failed += labelled[name]
        else:
            raise topologies.unknown_failure(name, names, labelled)
    if not answers.has_next_hops(answers.scenario(failed)):
        raise UsageError(f"--fail: the recovery tables have no scenario for the failure of {joined(failed)}")
    return failed


def _broker_name(topology: Topology, name: str) -> str:
    return topologies.full_name(name, [broker.id for broker in topology.brokers], "--fail")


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
