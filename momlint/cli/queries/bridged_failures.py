"""Applies ``--fail`` and ``--scenario`` to a bridged topology.

The options may name a failure anywhere in the network, such as a RabbitMQ server in a query about Kafka. A failure in
another part of the network changes nothing in this part. `BridgedContext` holds the selected scenario with the answers
that ``trace`` and ``why`` use.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.answers.bridged.clients import Clients
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.checking.broken_links import without_broken_links
from momlint.cli import topologies
from momlint.model.topology.labels import names_by_label

if TYPE_CHECKING:
    from momlint.cli.queries.query import FlowQuery
    from momlint.model.failures import Scenario
    from momlint.tools.flow.topology import OpenedTopology


class BridgedContext:
    """The answers over the `declared` links and over the `working` ones. `faults` break the others."""

    def __init__(self, query: FlowQuery) -> None:
        self.declared = BridgedAnswers(query.topology)
        self.scenario = selected_scenario(query, self.declared)
        working, self.faults = without_broken_links(query.opened.loaded)
        self.working = BridgedAnswers(working, declared=query.topology) if self.faults else self.declared

    @cached_property
    def clients(self) -> Clients:
        """Return the answers about the clients, in the scenario."""
        return Clients(self.declared.network_in(self.scenario))


def selected_scenario(query: FlowQuery, answers: BridgedAnswers) -> Scenario:
    """Return the scenario of a query. Raise `UsageError` for an unknown name.

    ``--scenario`` names a declared scenario or a group.
    """
    name, topology = query.arguments.colour, answers.topology
    if name is None:
        return answers.scenario(failed_names(query.opened, answers, query.arguments.fail))
    colours = [colour.name for colour in topology.colours] if topology.colours_declared else []
    if name in colours:
        # The state of the requirement says whether ``check`` accepts a cut.
        return answers.scenario(colour=name)._replace(accepts_cuts=True)
    names = [*dict.fromkeys([*colours, *(group.name for group in topology.groups), *query.opened.failure_lists])]
    if not names:
        raise UsageError("--scenario: this topology declares no failure scenarios; name what fails with --fail")
    topologies.index_of(name, names, "--scenario", "scenario")
    return answers.scenario(_failed(query.opened, answers, name))


def failed_names(opened: OpenedTopology, answers: BridgedAnswers, fail: Sequence[str]) -> list[str]:
    """Return the names in one part of a network that the values of ``--fail`` stand for."""
    return [known for name in fail for known in _failed(opened, answers, name)]


def _failed(opened: OpenedTopology, answers: BridgedAnswers, name: str) -> list[str]:
    """Return the names in this part of the network that fail with a name of the whole."""
    if known := _full_names(answers, name):
        return known
    lists = opened.failure_lists
    if name in lists:  # A part without requirements has no groups or scenarios of its own.
        members = (member for entry in lists[name] for member in lists.get(entry, [entry]))
        return [known for member in members for known in _full_names(answers, member)]
    labelled = names_by_label(answers.topology)
    if name in labelled:
        return labelled[name]
    others = [BridgedAnswers(part.topology) for part in opened.other_parts]
    if any(_full_names(other, name) for other in others):
        return []
    names = dict.fromkeys(known_name for part in (answers, *others) for known_name in part.failure_names())
    raise topologies.unknown_failure(name, names, labelled)


def _full_names(answers: BridgedAnswers, name: str) -> list[str]:
    """Return the full form of a name, or nothing if it is unknown. A broker's name may lack its domain or port."""
    meanings = answers.meanings(name)
    if len(meanings) > 1:
        raise UsageError(f"--fail: `{name}` is ambiguous; choose {joined(meanings, 'or')}")
    if meanings:
        return meanings
    broker = topologies.full_name(name, [broker.id for broker in answers.topology.brokers], "--fail")
    return [] if broker == name else [broker]
