"""Holds the answers and the scenario that ``trace`` and ``why`` use for a bridged topology."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from momlint.answers.bridged.clients import Clients
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.checking.broken_links import without_broken_links
from momlint.cli.queries.failures import selected_scenario

if TYPE_CHECKING:
    from momlint.cli.queries.query import FlowQuery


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
