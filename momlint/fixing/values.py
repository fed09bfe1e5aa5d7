"""Corrects a host, a port or a setting's name in Compose and Kubernetes deployments, if exactly one value fits.

An address decides which brokers and clients form a deployment, and overlays share the files of their base. So each
trial groups the files of the run again, and judges every deployment that reads the edited file.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from momlint.base.faults import FaultTrait, traits_in
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, reason_of
from momlint.effects.table import kinds
from momlint.findings import Finding, Fix, Span
from momlint.fixing.checker import Checker, Snapshot
from momlint.fixing.dialling import DialledAddress, HostPort, dialled_addresses, replacements
from momlint.fixing.misspellings import misspelt_broker, misspelt_client_name
from momlint.fixing.value_edits import EditableText
from momlint.fixing.verification import UNUSED_SUPPRESSIONS, first_regression, fixed_findings, identity, is_better
from momlint.inputs.model import Unit
from momlint.report.masking import unmasked
from momlint.source.patching import Patch, Unpatchable

_FORMATS: Final = ("compose", "kubernetes")
#: The most addresses that are tried in place of one, and the most trials of a run.
_MAX_CHOICES, _MAX_TRIALS = 12, 400
#: These match the right name of a setting, with the kind and the path of its resource.
_ACCESS: Final = re.compile(
    r"(?i)pass|secret|token|credential|jaas|sasl|user(?!Operator)|auth|acl|permission|principal|(?:key|trust)store"
)
_PLACEMENT: Final = re.compile(r"(?i)affinity|toleration|topologySpread|nodeSelector|disruption|(?<![a-z])rack")
_STORED_DATA: Final = re.compile(
    r"(?i)retention|cleanup|delet|expir|(?<![a-z])ttl|max.?(?:age|length)|storage(?![._]?(?:replication|partitions))"
    r"|persisten|(?:log|data|store).?dir|(?:node|broker|cluster).?id"
)


class ValueFix(NamedTuple):
    """A verified edit of one file, with the deployments that read it before and after."""

    file: str
    data: bytes
    description: str
    before: Sequence[Snapshot]
    after: Sequence[Snapshot]

    @property
    def gone(self) -> list[Finding]:
        """Return the fixed findings. One that several overlays share counts once."""
        remaining = {(*identity(finding), finding.span.start.line) for finding in _reported(self.after)}
        gone = {(*identity(finding), finding.span.start.line): finding for finding in _reported(self.before)}
        return [finding for key, finding in gone.items() if key not in remaining]


class ValueFixer:
    """Corrects the values of one run. `contents` receives the edited files."""

    def __init__(self, checker: Checker, contents: dict[str, bytes]) -> None:
        self._checker = checker
        self._contents = contents
        self._trials = 0
        #: The reason why each finding is not fixed, by its identity and its line.
        self.declined: dict[tuple[object, ...], str] = {}

    def fix(self) -> list[ValueFix]:
        """Apply one fix after another. The checker then has the deployments of the edited files."""
        fixes: list[ValueFix] = []
        retried_at = 0
        while True:
            if fix := self._next_fix():
                fixes.append(fix)
                self._contents[fix.file] = fix.data
                self._checker.regroup(fix.file, self._contents)
            elif self.declined and retried_at < len(fixes):
                # A later fix may have removed the obstacle to an earlier one.
                retried_at = len(fixes)
                self.declined.clear()
            else:
                return fixes

    def _next_fix(self) -> ValueFix | None:
        for unit in self._checker.files:
            is_packaged = not isinstance(unit, str) and any(package.format in _FORMATS for package in unit.packages)
            state = self._checker.current(unit, self._contents)
            if not state.findings:
                continue
            faulty = [dialled for dialled in dialled_addresses(state.opened) if dialled.faults] if is_packaged else []
            for finding in state.findings:
                key = *identity(finding), finding.span.start.line
                if key in self.declined:
                    continue
                try:
                    if names := misspelt_broker(finding, state.opened):
                        return self._rename(finding, self._text(finding.file, unit), *names)
                    if is_packaged and (fix := self._fix_finding(unit, state, finding, faulty)):
                        return fix
                except Unpatchable as reason:
                    self.declined[key] = str(reason)
        return None

    def _fix_finding(
        self, unit: Unit, state: Snapshot, finding: Finding, faulty: Sequence[DialledAddress]
    ) -> ValueFix | None:
        """Return the fix of a finding, or None if it is about something else. Raise `Unpatchable` to decline."""
        for copy in (finding, *finding.repeats):
            if copy.fix is not None and copy.fix.act == "respell":
                return self._respell(unit, copy, copy.fix)
        if names := misspelt_client_name(finding):
            text = self._text(finding.file, unit)
            if not text.is_packaging:
                raise Unpatchable("the name is not in a Compose or Kubernetes file, so it may be right elsewhere")
            return self._rename(finding, text, *names)
        wrong = {dialled.address: dialled for dialled in faulty if dialled.fault_location == finding.stable_location}
        if wrong and (finding.is_at_cause or any(_is_confirmed(dialled, state) for dialled in wrong.values())):
            raise Unpatchable("several settings agree on the address, so the broker's listener or name may be wrong")
        if wrong:
            return self._redirect(unit, state, finding, [*wrong.values()])
        if FaultTrait.ADVERTISED_LOCALLY in traits_in(finding.phrase):
            raise Unpatchable("clients on the broker's machine may need the loopback address")
        if reason_of(finding.phrase) == "client-refused":
            raise Unpatchable("the client's host and port are not the cause, and `fix` never edits a credential")
        return None

    def _rename(self, finding: Finding, text: EditableText, written: str, meant: str) -> ValueFix:
        edit = text.value_edit(finding.span, written, meant)
        return self._verified(finding, text, [edit], f"replace `{written}` with `{meant}`")

    def _respell(self, unit: Unit, finding: Finding, fix: Fix) -> ValueFix:
        parent, written, meant, *others = fix.names
        if others:
            raise Unpatchable(f"several names fit: {listed([meant, *others])}")
        if _ACCESS.search(f"{parent}.{meant}"):
            raise Unpatchable("`fix` never edits a credential or a grant")
        if _PLACEMENT.search(f"{parent}.{meant}"):
            raise Unpatchable("`fix` adds no placement rule, because that can move pods or keep them from starting")
        text = self._text(finding.file, unit)
        if not text.is_packaging:
            raise Unpatchable("`fix` corrects the names of settings only in Compose and Kubernetes files")
        reference = re.compile(rf"(?:\$[{{(]?|\bkey[\"']?: *[\"']?){re.escape(written)}\b")
        for file, lines in (source for state in self._current(text.file) for source in state.sources.items()):
            if any(map(reference.search, unmasked(lines))):
                raise Unpatchable(f"{file} refers to `{written}`, so the name may be needed")
        edit = text.name_edit(finding.span, written, meant)
        lines = next(state.sources[text.file] for state in self._current(text.file) if text.file in state.sources)
        activated = f"{parent}.{meant} {_value_of(unmasked(lines), finding.span)}"
        if _STORED_DATA.search(activated) or _has_effect_on_running_system(parent, meant):
            raise Unpatchable(f"`{meant}` would take effect, and that can move or delete stored messages")
        return self._verified(finding, text, [edit], f"replace `{written}` with `{meant}`")

    def _redirect(self, unit: Unit, state: Snapshot, finding: Finding, wrong: Sequence[DialledAddress]) -> ValueFix:
        """Correct all wrong addresses of one setting, or none."""
        text = self._text(wrong[0].location[0], unit)
        if wrong[0].role == "client" and not text.is_packaging:
            raise Unpatchable("the address is not in a Compose or Kubernetes file, so it may be right elsewhere")
        setting = wrong[0].caller, wrong[0].location
        taken = {
            other.address for other in dialled_addresses(state.opened) if (other.caller, other.location) == setting
        }
        edits, changes = [], []
        for dialled in wrong:
            address, address_edits = self._only_fit(text, dialled, replacements(state.opened, dialled))
            if address in taken:
                raise Unpatchable(
                    f"only `{address}` fits in place of `{dialled.address}`, and it would be listed twice"
                )
            taken.add(address)
            edits += address_edits
            changes.append(f"`{dialled.address}` with `{address}`")
        fix = self._verified(finding, text, edits, f"replace {', '.join(changes)}")
        _refuse_other_redirects(fix)
        return fix

    def _only_fit(
        self, text: EditableText, dialled: DialledAddress, groups: Sequence[Sequence[HostPort]]
    ) -> tuple[HostPort, list[Patch]]:
        """Return the only address that connects, with its edits. A refused login does not rule an address out."""
        for group in groups:
            if len(group) > _MAX_CHOICES:
                raise Unpatchable(f"{len(group)} addresses may fit in place of `{dialled.address}`")
            others = (address for address in group if address != dialled.address)
            fitting = {address: edits for address in others if (edits := self._connecting(text, dialled, address))}
            if len(fitting) > 1:
                raise Unpatchable(f"several addresses fit: {listed([*map(str, fitting)])}")
            if fitting:
                return fitting.popitem()
        raise Unpatchable(f"no other host or port fits in place of `{dialled.address}`")

    def _connecting(self, text: EditableText, dialled: DialledAddress, address: HostPort) -> list[Patch]:
        """Return the edits that give a caller another address, or none if it does not connect there."""
        before = _addresses(self._current(text.file))
        wrong_count = sum(other.key == dialled.key for other in before)
        key = dialled._replace(address=address).key
        for edits in text.address_edits(dialled.location[1], dialled.address, address):
            contents = self._trial(text, edits)
            units = self._checker.units_reading(text.file, contents)
            after = [other for unit in units for other in dialled_addresses(self._checker.open(unit, contents))]
            if sum(other.key == dialled.key for other in after) < wrong_count:
                old, new = (sum(other.key == key and other.connects for other in side) for side in (before, after))
                return edits if new > old else []
        raise Unpatchable(f"a variable, an anchor, a secret, a default or another file supplies `{dialled.address}`")

    def _verified(self, finding: Finding, text: EditableText, edits: Sequence[Patch], description: str) -> ValueFix:
        """Check every deployment that reads the edited file with both engines, or raise `Unpatchable`."""
        checker, contents = self._checker, self._trial(text, edits)
        before = self._current(text.file)
        after = {unit: checker.check(unit, contents) for unit in checker.units_reading(text.file, contents)}
        old, new = _with_repeats(before), _with_repeats(after.values())
        is_gone = identity(finding) in map(identity, fixed_findings(old, new))
        if not (after and is_gone and is_better(old, new, UNUSED_SUPPRESSIONS)):
            worse = first_regression(old, sorted(new, key=lambda other: other.severity.rank), UNUSED_SUPPRESSIONS)
            effect = f"lead to {worse.code}: {worse.message}" if worse else "not remove the finding"
            raise Unpatchable(f"the candidate fix ({description}) would {effect}")
        for unit, state in after.items():
            if checker.check(unit, contents, "smt", state.opened).findings != state.findings:
                raise Unpatchable(f"only one engine confirms the candidate fix ({description})")
        return ValueFix(text.file, contents[text.file], description, before, [*after.values()])

    def _current(self, file: str) -> list[Snapshot]:
        units = self._checker.units_reading(file, self._contents)
        return [self._checker.current(unit, self._contents) for unit in units]

    def _trial(self, text: EditableText, edits: Sequence[Patch]) -> dict[str, bytes]:
        self._trials += 1
        if self._trials > _MAX_TRIALS:
            raise Unpatchable("the search reached its limit; run `fix` again, or on fewer files")
        return {**self._contents, text.file: text.patched(edits)}

    def _text(self, file: str, unit: Unit) -> EditableText:
        try:
            return EditableText(file, self._checker.read(file, unit, self._contents))
        except OSError as error:
            raise Unpatchable(f"momlint cannot edit {file}") from error


def _value_of(lines: Sequence[str], key: Span) -> str:
    """Return the rest of a key's line, and the lines that are nested in it."""
    margin = " " * key.start.column
    nested = takewhile(lambda line: line.startswith(margin) or line.lstrip()[:1] in ("", "#"), lines[key.end.line :])
    return " ".join([lines[key.end.line - 1][key.end.column - 1 :], *nested])


def _has_effect_on_running_system(parent: str, name: str) -> bool:
    """Return whether ``--base`` compares a field of a custom resource, or a field inside it."""
    kind = kinds().get(parent.partition(".")[0])
    return kind is not None and any(name in field.split(".") for row in kind.rows for field in row.fields)


def _is_confirmed(dialled: DialledAddress, state: Snapshot) -> bool:
    """Return whether other settings suggest that the broker is wrong, and not the address."""
    others = [other for other in dialled_addresses(state.opened) if other.location != dialled.location]
    is_repeated = any(other.address == dialled.address for other in others)
    if dialled.role == "server":
        closed = {other.address.port for other in others if "no-listener" in other.faults & dialled.faults}
        return is_repeated or dialled.address.port in closed
    is_reached = any(other.connects and other.remote.broker is dialled.remote.broker for other in others)
    return is_repeated and not is_reached and not is_loopback(dialled.address.host)


def _refuse_other_redirects(fix: ValueFix) -> None:
    """Raise `Unpatchable` unless each changed address was certainly wrong, and now connects."""
    before, after = _addresses(fix.before), _addresses(fix.after)
    maybe_right = Counter(dialled.key for dialled in before if not (dialled.faults and dialled.is_certain))
    moved = maybe_right - Counter(dialled.key for dialled in after)
    failing = Counter(dialled.key for dialled in after if not dialled.connects)
    stranded = failing - Counter(dialled.key for dialled in before)
    if affected := sorted({caller for _, caller, _ in moved + stranded}):
        raise Unpatchable(f"the setting is shared, and {listed(affected)} may need another address elsewhere")


def _addresses(states: Iterable[Snapshot]) -> list[DialledAddress]:
    return [dialled for state in states for dialled in dialled_addresses(state.opened)]


def _reported(states: Iterable[Snapshot]) -> list[Finding]:
    return [finding for state in states for finding in state.findings]


def _with_repeats(states: Iterable[Snapshot]) -> list[Finding]:
    return [copy for finding in _reported(states) for copy in (finding, *finding.repeats)]
