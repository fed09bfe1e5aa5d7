"""Makes an error of a connection that a change breaks, if the change leaves the cause of each doubt alone.

A custom image may open any port, so a wrong port is only a warning. If the old port matched the files and the image is
the same, the edit is the cause. The same holds for a variable that nothing sets, a file that the application may
ignore, and input that was not read.

The change must leave the cause of each doubt as it is:

- For a custom image or start script, that is the broker's image, commands, mounts and variables, apart from the
  product's own settings.
- For a variable that nothing sets, it is the variable's name, which must appear nowhere new.
- For a file that the application may ignore, it is the client's container, apart from its connection settings.
- For unread input, it is that input. The change must add no more.

The warning stays in these cases:

- The client or the link had a fault in the base.
- The fault depends on guessed chart values or on a sample file.
- The client has another address for the broker, or the host may be a proxy.
- A new host may be a broker outside the files, such as a Service in another namespace. A misspelling of the old host is
  an error.
- A settings file gets ``localhost``, which is a usual default for development.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

from momlint.base.faults import FaultTrait, traits_in
from momlint.base.hosts import is_loopback
from momlint.base.spelling import is_slip
from momlint.checking.base_revision import enclosing_paths
from momlint.checking.results import FileResult
from momlint.deployments.changes.containers import changed_variables, commands_in, mounted_paths, start_of, variable_at
from momlint.deployments.changes.regressions.revisions import Client, Revisions, places_of
from momlint.findings import Finding, Severity
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.opened import real_location
from momlint.model.units import Deployment
from momlint.readers.checks.certainty import ALTERNATIVES, confirmed, doubt_about
from momlint.readers.checks.hops.advertising import default_doubt
from momlint.readers.formats.model import Project, Service
from momlint.readers.products.applications.keys import read_key

_Line = tuple[str, int]
#: The kinds of MOM808 in which the two ends of a connection disagree.
_MISMATCHES: Final = frozenset(
    """
    wrong-advertised-address unknown-host wrong-port blocked-connection tls-mismatch refused-login refused-access
    incompatible-connection
    """.split()  # noqa: SIM905
)
_REFERENCE: Final = re.compile(r"\$\{([\w.]+)")


def raise_regressions(revisions: Revisions, results: Sequence[FileResult]) -> None:
    """Raise the severity of such findings in the `results` of the work tree."""
    doubted: dict[tuple[str, tuple[str, ...]], list[FileResult]] = defaultdict(list)
    for result in results:
        if any(finding.doubts for finding in result.findings):
            doubted[result.name, result.inputs].append(result)
    if not doubted:
        return
    # The edited files and the folders around them, each with those files.
    edited_below: dict[str, list[str]] = defaultdict(list)
    for file in revisions.edited:
        for path in enclosing_paths(file):
            edited_below[path].append(file)
    for unit in revisions.new.units:
        own, predecessor = doubted.get((unit.name, unit.files)), revisions.predecessor(unit)
        if not own or predecessor is None or not _is_touched(unit, predecessor, revisions.edited):
            continue
        for result in own:
            doubts = _OldDoubts(revisions, predecessor, unit, result, edited_below)
            for position, finding in enumerate(result.findings):
                if finding.doubts and doubts.cover(finding):
                    result.findings[position] = confirmed(finding, "the base revision connects")
                elif finding.doubts and doubts.excuse(finding):
                    result.findings[position] = replace(finding, stays_warning=True)


def _is_touched(unit: Deployment, predecessor: Deployment, edited: Collection[str]) -> bool:
    return any(file in edited for file in (*unit.files, *predecessor.files))


class _OldDoubts:
    """The doubts that a deployment already had in the base."""

    def __init__(
        self,
        revisions: Revisions,
        old_unit: Deployment,
        new_unit: Deployment,
        result: FileResult,
        edited_below: Mapping[str, Sequence[str]],
    ) -> None:
        self._revisions, self._result, self._edited_below = revisions, result, edited_below
        self._old, self._new = revisions.old.contents(old_unit), revisions.new.contents(new_unit)
        self._base = revisions.state_of(old_unit)
        faults = (finding for finding in self._base.result.findings if finding.severity is not Severity.NOTE)
        self._faulty_clients = {finding.data.get("client") for finding in faults if _is_mismatch(finding)}
        self._old_faults = {(finding.code, finding.message) for finding in self._base.result.findings}
        self._lasting = ALTERNATIVES | {guess.doubt for guess in self._new.opened.guesses}
        self._project_gaps: dict[tuple[int, int], bool] = {}

    def cover(self, finding: Finding) -> bool:
        """Return whether the change causes a finding, and none of its doubts."""
        if not self._lasting.isdisjoint(finding.doubts) or not self._held(finding):
            return False
        cited = {(file, span.start.line) for file, span in places_of(finding)}
        others = []
        for doubt in finding.doubts:
            if doubt not in self._broker_edits:
                others.append(doubt)
            elif (lines := self._broker_edits[doubt]) is None or not lines <= cited:
                return False
        if not others:
            return True
        if not _is_mismatch(finding) or self._gains_variable(finding) or not self._has_old_gaps:
            return False
        if "client" in finding.data:
            return self._covers_client(finding, others)
        return self._default_doubts.issuperset(others)

    def excuse(self, finding: Finding) -> bool:
        """Return whether a client had a fault already, or the change edits the cause of a doubt about its broker."""
        if "client" in finding.data and finding.data["client"] in self._faulty_clients:
            return True
        return any(self._broker_edits.get(doubt, ()) is None for doubt in finding.doubts)

    def _held(self, finding: Finding) -> bool:
        """Return whether the connections that a finding stops worked in the base revision."""
        if (finding.code, finding.message) in self._old_faults:
            return False
        reaching = self._base.reaching
        if (client := finding.data.get("client")) is not None:
            return client not in self._faulty_clients and client in reaching
        links = self._base.result.summary.links
        if not self._base.has_working_links or links < self._result.summary.links:
            return False
        return bool(links or reaching)

    @cached_property
    def _broker_edits(self) -> Mapping[str, set[_Line] | None]:
        """Map each doubt about a broker to the lines of the edited variables that its unread code may act on.

        The value is None if the change edits another cause of the doubt.
        """
        edits: dict[str, set[_Line] | None] = {}
        for broker in self._new.brokers.values():
            if doubt := doubt_about([broker]):
                known, own = edits.get(doubt, set()), self._edits_of(broker, doubt)
                if known is None or own is None:
                    edits[doubt] = None
                else:
                    known.update(own)
                    edits[doubt] = known
        return edits

    def _edits_of(self, broker: Broker, doubt: str) -> set[_Line] | None:
        old_broker = self._old.brokers.get(broker.id)
        if old_broker is None or doubt_about([old_broker]) != doubt:
            return None
        if not broker.doubt and not self._has_old_gaps:
            return None
        before, after = self._old.opened.workloads.get(broker.id), self._new.opened.workloads.get(broker.id)
        if before is None or after is None:
            return set()  # No container starts it.
        if start_of(before) != start_of(after) or self._has_edited_file(after, dict(broker.texts)):
            return None
        lines = set()
        for name in changed_variables(before, after):
            variable = after.container.environment.get(name)
            if variable is None:
                return None
            # The product's reader has seen the new value of one of its own variables.
            if name not in before.container.environment or not name.lower().startswith(f"{broker.kind}_"):
                file, span = real_location(self._new.opened, variable.file, variable.span)
                lines.add((file, span.start.line))
        return lines

    def _has_edited_file(self, service: Service, settings: Collection[str]) -> bool:
        """Return whether the change edits a file in a container, other than the `settings` that momlint has read."""
        edited = (file for path in mounted_paths(service) for file in self._edited_below.get(path, ()))
        return any(file not in settings for file in edited)

    @cached_property
    def _has_old_gaps(self) -> bool:
        """Return whether the base had all input that was not read, with the same text."""
        old_gaps = {gap.message for gap in self._base.result.proof.gaps}
        if any(gap.message not in old_gaps for gap in self._result.proof.gaps):
            return False
        deployment = self._new.opened.deployment
        return deployment is not None and not any(file in self._revisions.edited for file in deployment.unread)

    def _gains_variable(self, finding: Finding) -> bool:
        """Return whether the change introduces or sets a variable that one of a finding's lines refers to."""
        for file, span in places_of(finding):
            lines = self._result.sources.get(file) or ()
            written = "\n".join(lines[span.start.line - 1 : span.end.line])
            if any(name in self._revisions.additions.words for name in _REFERENCE.findall(written)):
                return True
        return False

    @cached_property
    def _default_doubts(self) -> set[str]:
        """Return the doubts about the advertised addresses that are defaults of variables."""
        brokers = self._new.brokers.values()
        advertised = ((broker, listener.advertised) for broker in brokers for listener in broker.listeners)
        return {default_doubt(broker, address) for broker, address in advertised if address}

    def _covers_client(self, finding: Finding, doubts: Sequence[str]) -> bool:
        """Return whether a client had the `doubts` about its settings and its network in the base."""
        name = str(finding.data["client"])
        old, new = self._old.clients.get(name), self._new.clients.get(name)
        if old is None or new is None or len(old.application.sessions) != len(new.application.sessions):
            return False
        pairing_doubts = {resolution.doubt for _, _, resolution in new.deployed.reaches if resolution.doubt}
        if not pairing_doubts <= {resolution.doubt for _, _, resolution in old.deployed.reaches}:
            return False
        if not {*_session_doubts(new)}.intersection(doubts) <= {*_session_doubts(old)}:
            return False
        if not self._has_old_problems(old.project, new.project) or self._may_have_moved(old, new):
            return False
        return self._reads_settings_alike(old, new)

    def _has_old_problems(self, old: Project, new: Project) -> bool:
        key = id(old), id(new)
        if key not in self._project_gaps:
            self._project_gaps[key] = _messages(new) <= _messages(old)
        return self._project_gaps[key]

    def _may_have_moved(self, old: Client, new: Client) -> bool:
        """Return whether a host of the client may now lead to a broker that momlint does not know."""
        old_hosts = {address.host for address in old.addresses()}
        addresses = {address.host: address for address in new.addresses()}
        for _, key, resolution in new.deployed.reaches:
            path = resolution.path
            if key is None or path is None or path.is_open is not False or key[1] not in addresses:
                continue
            host = key[1]
            if path.doubt and self._revisions.additions.may_supply_names:
                return True
            if host in old_hosts:
                continue
            if path.may_be_elsewhere and not any(is_slip(host, meant) for meant in old_hosts):
                return True
            # Loopback in a file is a usual default for a developer's machine.
            if is_loopback(host) and not _variable_of(new, addresses[host]):
                return True
        return False

    def _reads_settings_alike(self, old: Client, new: Client) -> bool:
        """Return whether the change leaves alone what decides which settings a client uses."""
        before, after = old.service, new.service
        if before is None or after is None:
            return before is after
        variables = {_variable_of(new, address) for address in new.addresses()}
        if variables != {_variable_of(old, address) for address in old.addresses()}:
            return False
        if "" not in variables and not any(_session_doubts(new)):
            return commands_in(before) == commands_in(after)  # No image or file overrides a variable.
        if start_of(before) != start_of(after):
            return False
        if not after.built_from and self._has_edited_file(after, dict(new.application.owner.texts)):
            return False
        shared = before.container.environment.keys() & after.container.environment.keys()
        return all(name in shared and read_key(name).role for name in changed_variables(before, after))


def _is_mismatch(finding: Finding) -> bool:
    """Return whether a finding says that a client or a link does not connect or log in."""
    if finding.code != "MOM808":
        return False
    return finding.kind in _MISMATCHES or FaultTrait.REFUSED_SESSION in traits_in(finding.phrase)


def _variable_of(client: Client, address: Address) -> str:
    file = client.application.owner.file_of(address.at)
    return variable_at(client.service, file, address) if client.service else ""


def _session_doubts(client: Client) -> Iterable[str]:
    for session in client.application.sessions:
        yield from filter(None, (session.doubt, session.login_doubt, session.virtual_host_doubt))


def _messages(project: Project) -> set[str]:
    return {problem.message for problem in project.problems}
