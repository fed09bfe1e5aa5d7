"""Finds the failures that ``--fail`` and ``--scenario`` name in a routed topology."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.recovery.colours import FailedElements
from momlint.analysers.routed.walk_ends import describe_scenario
from momlint.analysers.routed.why.question import overlay_towards
from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.cli import topologies

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.cli.queries.query import QueryArguments
    from momlint.model.topology import Topology


class RoutedScenario(NamedTuple):
    """The scenario of a query, which is a `colour` of the `overlay`. `failed` holds the names that select it."""

    overlay: Overlay
    colour: int
    failed: Sequence[str]
    #: The end of the answer's title, the lines below that title, and the same facts for JSON.
    when: str
    notes: list[str]
    data: dict[str, object]


def selected_scenario(topology: Topology, arguments: QueryArguments, subscribers: Iterable[int]) -> RoutedScenario:
    """Return the scenario of a query. Its overlay has next hops towards the brokers that may serve `subscribers`."""
    groups = {group.name for group in topology.groups} - {colour.name for colour in topology.colours}
    fail = [arguments.colour] if arguments.colour in groups else arguments.fail
    colour, beyond = _colour_of_failure(topology, fail) if fail else (topologies.colour(topology, arguments.colour), [])
    overlay = overlay_towards(topology, subscribers, beyond)
    when = describe_scenario(topology, colour) or (f" ({joined(fail)} failed)" if fail else "")
    scenario = RoutedScenario(overlay, colour, fail, when, notes=[], data={})
    if topology.colours_declared and colour < len(topology.colours):
        scenario.data["colour"] = topology.colours[colour].name
        if not fail and arguments.colour is None and topology.colours[colour].has_failures:
            scenario.data["default_outage"] = True
            scenario.notes.append(_default_outage_note(topology))
    return scenario


def _default_outage_note(topology: Topology) -> str:
    normal = next((colour.name for colour in topology.colours if not (colour.has_failures or colour.incomplete)), None)
    advice = "put a scenario without failures first" if normal is None else f"pass `--scenario {shlex.quote(normal)}`"
    return f"The default is the first scenario, which is an outage. For normal operation, {advice}."


def _colour_of_failure(topology: Topology, fail: Sequence[str]) -> tuple[int, list[FailedElements]]:
    """Return the colour in which `fail` is down, and the failure to add if the topology does not declare it."""
    names = [*(broker.id for broker in topology.brokers), *(link.id for link in topology.links)]
    names += (group.name for group in topology.groups)
    fail = [name if name in names else _broker_name(topology, name) for name in fail]
    for name in fail:
        topologies.index_of(name, names, "--fail", "broker or link")
    failed_links = {number for number, link in enumerate(topology.links) if link.id in fail}
    failed_brokers = {number for number, broker in enumerate(topology.brokers) if broker.id in fail}
    for group in topology.groups:
        if group.name in fail:
            failed_links.update(group.links)
            failed_brokers.update(group.brokers)
    links, brokers = tuple(sorted(failed_links)), tuple(sorted(failed_brokers))
    for number, declared in enumerate(topology.colours):
        if not declared.incomplete and (
            tuple(declared.failed_links),
            tuple(declared.failed_brokers),
        ) == (links, brokers):
            return number, []
    if topology.recovery_rows is not None:
        raise UsageError(f"--fail: the recovery tables have no scenario for the failure of {joined(fail)}")
    return max(1, len(topology.colours)), [FailedElements(links, brokers)]


def _broker_name(topology: Topology, name: str) -> str:
    return topologies.full_name(name, [broker.id for broker in topology.brokers], "--fail")
