"""Gives each address of a client an outcome with a reason, and combines them into the client's entry in the census."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from momlint.base.hosts import DOCKER_HOST, is_internal, is_loopback
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.model.network.applications import Application
from momlint.readers.formats.model import Project, real_place
from momlint.readers.inputs.addresses.dials import Answer, Dial
from momlint.readers.inputs.addresses.endpoints import ClientEnd
from momlint.readers.inputs.paths.repository import Repository


class AddressOutcome(NamedTuple):
    """What became of one address. `reason` is a clause that follows "because"."""

    outcome: WorkloadOutcome
    reason: str = ""


REACHED: Final = AddressOutcome(WorkloadOutcome.CHECKED)
NOT_STARTED: Final = AddressOutcome(WorkloadOutcome.NOT_STARTED, "no variant of its project starts it")
ELSEWHERE: Final = AddressOutcome(
    WorkloadOutcome.UNRESOLVED, "the broker at its address belongs to another environment"
)
_HIDDEN: Final = "the repository does not show its address"


def outcome_of(
    dial: Dial[ClientEnd], answer: Answer, repository: Repository, *, implies_broker: bool
) -> AddressOutcome:
    """Return the outcome of an address. With `implies_broker`, a hidden one stands for the only broker."""
    resolution, host, _ = answer
    path = resolution.path
    fault = path.reason[:] if path and path.is_open is False else ""  # A phrase becomes plain text.
    if dial.address.unknown:
        is_partial = implies_broker and resolution.targets
        return AddressOutcome(WorkloadOutcome.PARTIAL if is_partial else WorkloadOutcome.UNREAD, _HIDDEN)
    if resolution.kind == "ambiguous":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "several brokers have its address")
    if resolution.kind == "declared" and not answer.ends:
        return AddressOutcome(WorkloadOutcome.EXTERNAL, "the topology file declares its broker as external")
    if resolution.targets or resolution.kind == "declared":
        return AddressOutcome(WorkloadOutcome.CHECKED, fault)
    if broker := repository.unread_broker_at(dial, host):
        return AddressOutcome(WorkloadOutcome.UNREAD, f"it uses `{broker}`, whose clients momlint cannot check")
    if fault:
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, fault)
    if resolution.kind == "service":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, f"`{host}` is not a known broker for its protocol")
    if resolution.kind == "private":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "it dials loopback, where no known broker listens")
    if is_loopback(host) or host in DOCKER_HOST:
        return AddressOutcome(WorkloadOutcome.EXTERNAL, "its broker runs on the machine, outside its project")
    if is_internal(host):
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "no broker that runs with it has its address")
    return AddressOutcome(WorkloadOutcome.EXTERNAL, "its broker runs outside the repository")


def entry_of(application: Application, project: Project, outcomes: Sequence[AddressOutcome]) -> CensusEntry:
    """Return the entry of a client. It is partial if only some of its addresses are checked."""
    unchecked = [address for address in outcomes if address.outcome is not WorkloadOutcome.CHECKED]
    outcome, reason = next((address for address in unchecked or outcomes if address.reason), REACHED)
    if reason == _HIDDEN:
        reason = application.exceeded_limit or reason
    if 0 < len(unchecked) < len(outcomes):
        outcome = WorkloadOutcome.PARTIAL
    file, span = real_place(project, application.owner.file_of(application.at), application.at.span)
    return CensusEntry(application.name, WorkloadRole.CLIENT, outcome, file=file, line=span.start.line, reason=reason)
