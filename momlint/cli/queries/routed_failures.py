"""Finds the failures that ``--fail`` and ``--scenario`` name in a routed topology."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.cli import topologies
from momlint.model.topology.labels import names_by_label

if TYPE_CHECKING:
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
