"""Corrects a host, a port or a setting's name in Compose and Kubernetes deployments, if exactly one value fits.

`ValueFixer` proposes the edits. A value stays as it is if:

- the fault is in doubt, or TLS or the broker's own setting may be wrong;
- a variable, an environment file or the application's own configuration supplies the address;
- the name belongs to a credential, a grant or a placement rule;
- the setting can move or expire stored messages, or ``--base`` compares it.

`column_repair` corrects all cells of a column that have one mistake, such as capital letters or lost leading zeros.

`ValueTrials` verifies the edits. An address decides which brokers and clients form a deployment, and overlays share the
files of their base. So each trial groups the files of the run again, and judges every deployment that reads an edited
file. That is costly, so one trial carries as many independent edits as it can.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import takewhile, zip_longest
from typing import Final, NamedTuple, TypeAlias

from momlint.base.faults import FaultTrait, traits_in
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import counted, listed, reason_of
from momlint.checking.advice.trials import Budget, Comparison, key_of
from momlint.deployments.changes.effects.table import kinds
from momlint.findings import Finding, Fix, Span
from momlint.findings.masking import unmasked
from momlint.model.opened import Opened
from momlint.model.topology.rows import ColumnRepair
from momlint.model.units import Unit
from momlint.source.patching import Patch, Unpatchable
from momlint.tools.fixing.addresses import (
    DialledAddress,
    EditableText,
    HostPort,
    dialled_addresses,
    misspelt_broker,
    misspelt_client_name,
    misspelt_key,
    replacements,
)
from momlint.tools.fixing.trials import UNUSED_SUPPRESSIONS, Checker, Snapshot, first_regression, is_better

_Addresses: TypeAlias = Mapping[Unit, Sequence[DialledAddress]]
_FORMATS: Final = ("compose", "kubernetes")
#: The most addresses that are tried in place of one.
_MAX_CHOICES: Final = 12
#: These match the right name of a setting, with the kind and the path of its resource.
_ACCESS: Final = re.compile(
    r"(?i)pass|secret|token|credential|jaas|sasl|user(?!Operator)|auth|acl|permission|principal|(?:key|trust)store"
)
_PLACEMENT: Final = re.compile(r"(?i)affinity|toleration|topologySpread|nodeSelector|disruption|(?<![a-z])rack")
_STORED_DATA: Final = re.compile(
    r"(?i)retention|cleanup|delet|expir|(?<![a-z])ttl|max.?(?:age|length)|storage(?![._]?(?:replication|partitions))"
    r"|persisten|(?:log|data|store).?dir|(?:node|broker|cluster).?id"
)

#: The most trials of a run.
_MAX_TRIALS: Final = 400
#: The prefix of the rules about the input itself. A correction that causes such a finding chose the wrong name.
_INPUT_RULES: Final = "MOM1"


class ValueFixer:
    """Corrects the values of one run. `contents` receives the edited files."""

    def __init__(self, checker: Checker, contents: dict[str, bytes]) -> None:
        self._checker = checker
        self._contents = contents
        self._trials = ValueTrials(checker, contents)
        #: The outcome of each address that was tried together with those of other clients.
        self._connections: dict[Hashable, bool | None] = {}
        #: The reason why each finding is not fixed, by its identity and its line.
        self.declined: dict[tuple[object, ...], str] = {}

    def fix(self) -> list[ValueFix]:
        """Apply one fix after another. The checker then has the deployments of the edited files."""
        fixes: list[ValueFix] = []
        retried_at = 0
        while True:
            if fix := self._next_fix():
                fixes.append(fix)
                self._trials.accept(fix)
            elif self.declined and retried_at < len(fixes):
                # A later fix may have removed the obstacle to an earlier one.
                retried_at = len(fixes)
                self.declined.clear()
            else:
                return fixes

    def _next_fix(self) -> ValueFix | None:
        """Return the next verified fix: the first edit, with as many of the independent others as pass together."""
        self._connections.clear()
        states = {unit: self._checker.current(unit, self._contents) for unit in self._checker.files}
        addresses = {
            unit: [*dialled_addresses(state.opened)]
            for unit, state in states.items()
            if state.findings and _is_packaged(unit)
        }
        self._try_clients_together(states, addresses)
        batch: list[ValueEdit] = []
        for edit in self._edits(states, addresses):
            if edit.is_independent:
                batch.append(edit)
            elif fix := self._first_verified(batch) or self._first_verified([edit]):
                return fix
            else:
                batch = []
        return self._first_verified(batch)

    def _first_verified(self, edits: Sequence[ValueEdit]) -> ValueFix | None:
        """Verify edits together, or else in halves. Decline each edit that fails alone."""
        if not edits:
            return None
        try:
            return self._trials.verified(edits)
        except Unpatchable as reason:
            if len(edits) == 1:
                self.declined[key_and_line(edits[0].finding)] = str(reason)
                return None
        middle = len(edits) // 2
        return self._first_verified(edits[:middle]) or self._first_verified(edits[middle:])

    def _edits(self, states: Mapping[Unit, Snapshot], addresses: _Addresses) -> Iterator[ValueEdit]:
        """Yield an edit for each finding that has one. Several overlays may share a finding."""
        proposed = set()
        for unit, state in states.items():
            for finding in state.findings:
                key = key_and_line(finding)
                if key in self.declined or key in proposed:
                    continue
                edit = None
                try:
                    if repair := column_repair(finding, state.opened):
                        edit = column_edit(finding, repair, self._trials.text(finding.file, unit))
                    elif names := misspelt_broker(finding, state.opened) or misspelt_key(finding):
                        edit = _renaming(finding, self._trials.text(finding.file, unit), *names, is_independent=True)
                        edit = edit._replace(restores_entry=True)
                    elif unit in addresses:
                        edit = self._fix_finding(unit, state, finding, addresses[unit])
                except Unpatchable as reason:
                    self.declined[key] = str(reason)
                if edit:
                    proposed.add(key)
                    yield edit

    def _try_clients_together(self, states: Mapping[Unit, Snapshot], addresses: _Addresses) -> None:
        """Try one other address for each client in every trial. A client's address affects no other caller."""
        by_caller: dict[str, list[AddressTrial]] = {}
        settings = set()
        for unit, own_addresses in addresses.items():
            findings = states[unit].findings
            faults = {finding.stable_location for finding in findings if key_and_line(finding) not in self.declined}
            for dialled in own_addresses:
                is_wrong = dialled.role == "client" and dialled.faults and dialled.fault_location in faults
                if is_wrong and dialled.caller not in by_caller and dialled.location not in settings:
                    settings.add(dialled.location)
                    with suppress(Unpatchable):  # `_redirect` meets the same obstacle, and declines the finding.
                        by_caller[dialled.caller] = [*self._address_trials(unit, states[unit], dialled)]
        for column in zip_longest(*by_caller.values()):
            trials = [trial for trial in column if trial]
            if len(trials) > 1:
                with suppress(Unpatchable):  # `_connecting` then tries each address alone.
                    self._connections.update(zip(map(_trial_key, trials), self._trials.connect(trials), strict=True))

    def _address_trials(self, unit: Unit, state: Snapshot, dialled: DialledAddress) -> Iterator[AddressTrial]:
        text = self._trials.text(dialled.location[0], unit)
        for group in takewhile(lambda group: len(group) <= _MAX_CHOICES, replacements(state.opened, dialled)):
            for address in (address for address in group if address != dialled.address):
                for patches in text.address_edits(dialled.location[1], dialled.address, address)[:1]:
                    yield AddressTrial(dialled, address, text, patches)

    def _fix_finding(
        self, unit: Unit, state: Snapshot, finding: Finding, addresses: Sequence[DialledAddress]
    ) -> ValueEdit | None:
        """Return the edit for a finding, or None if it is about something else. Raise `Unpatchable` to decline."""
        for copy in (finding, *finding.repeats):
            if copy.fix is not None and copy.fix.act == "respell":
                return self._respell(unit, copy, copy.fix)
        if names := misspelt_client_name(finding):
            text = self._trials.text(finding.file, unit)
            if not text.is_packaging:
                raise Unpatchable("the name is not in a Compose or Kubernetes file, so it may be right elsewhere")
            return _renaming(finding, text, *names)
        faulty = (dialled for dialled in addresses if dialled.faults)
        wrong = {dialled.address: dialled for dialled in faulty if dialled.fault_location == finding.stable_location}
        if wrong and (finding.is_at_cause or any(_is_confirmed(dialled, addresses) for dialled in wrong.values())):
            raise Unpatchable("several settings agree on the address, so the broker's listener or name may be wrong")
        if wrong:
            return self._redirect(unit, state, finding, [*wrong.values()], addresses)
        if FaultTrait.ADVERTISED_LOCALLY in traits_in(finding.phrase):
            raise Unpatchable("clients on the broker's machine may need the loopback address")
        if reason_of(finding.phrase) == "client-refused":
            raise Unpatchable("the client's host and port are not the cause, and `fix` never edits a credential")
        return None

    def _respell(self, unit: Unit, finding: Finding, fix: Fix) -> ValueEdit:
        parent, written, meant, *others = fix.names
        if others:
            raise Unpatchable(f"several names fit: {listed([meant, *others])}")
        if _ACCESS.search(f"{parent}.{meant}"):
            raise Unpatchable("`fix` never edits a credential or a grant")
        if _PLACEMENT.search(f"{parent}.{meant}"):
            raise Unpatchable("`fix` adds no placement rule, because that can move pods or keep them from starting")
        text = self._trials.text(finding.file, unit)
        if not text.is_packaging:
            raise Unpatchable("`fix` corrects the names of settings only in Compose and Kubernetes files")
        reference = re.compile(rf"(?:\$[{{(]?|\bkey[\"']?: *[\"']?){re.escape(written)}\b")
        for file, lines in (source for state in self._trials.current([text.file]) for source in state.sources.items()):
            if any(map(reference.search, unmasked(lines))):
                raise Unpatchable(f"{file} refers to `{written}`, so the name may be needed")
        edit = text.name_edit(finding.span, written, meant)
        lines = next(
            state.sources[text.file] for state in self._trials.current([text.file]) if text.file in state.sources
        )
        activated = f"{parent}.{meant} {_value_of(unmasked(lines), finding.span)}"
        if _STORED_DATA.search(activated) or _has_effect_on_running_system(parent, meant, activated):
            raise Unpatchable(f"`{meant}` would take effect, and that can move or delete stored messages")
        return ValueEdit(finding, text, [edit], f"replace `{written}` with `{meant}`")

    def _redirect(
        self,
        unit: Unit,
        state: Snapshot,
        finding: Finding,
        wrong: Sequence[DialledAddress],
        addresses: Sequence[DialledAddress],
    ) -> ValueEdit:
        """Correct all wrong addresses of one setting, or none."""
        text = self._trials.text(wrong[0].location[0], unit)
        if wrong[0].role == "client" and not text.is_packaging:
            raise Unpatchable("the address is not in a Compose or Kubernetes file, so it may be right elsewhere")
        setting = wrong[0].caller, wrong[0].location
        taken = {other.address for other in addresses if (other.caller, other.location) == setting}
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
        description, is_client = f"replace {', '.join(changes)}", wrong[0].role == "client"
        return ValueEdit(finding, text, edits, description, is_address=True, is_independent=is_client)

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
        for patches in text.address_edits(dialled.location[1], dialled.address, address):
            trial = AddressTrial(dialled, address, text, patches)
            key = _trial_key(trial)
            connects = self._connections[key] if key in self._connections else self._trials.connect([trial])[0]
            if connects is not None:
                return patches if connects else []
        raise Unpatchable(f"a variable, an anchor, a secret, a default or another file supplies `{dialled.address}`")


def _is_packaged(unit: Unit) -> bool:
    return not isinstance(unit, str) and any(package.format in _FORMATS for package in unit.packages)


def _trial_key(trial: AddressTrial) -> Hashable:
    return trial.dialled.key, trial.address, trial.text.file, *trial.patches


def _renaming(
    finding: Finding, text: EditableText, written: str, meant: str, *, is_independent: bool = False
) -> ValueEdit:
    if finding.shared_entry is not None and finding.shared_entry.rows_of:
        written, meant = text.part_in_cell(finding.span, written, meant)
    patch = text.value_edit(finding.span, written, meant)
    return ValueEdit(finding, text, [patch], f"replace `{written}` with `{meant}`", is_independent=is_independent)


def _value_of(lines: Sequence[str], key: Span) -> str:
    """Return the rest of a key's line, and the lines that are nested in it."""
    margin = " " * key.start.column
    nested = takewhile(lambda line: line.startswith(margin) or line.lstrip()[:1] in ("", "#"), lines[key.end.line :])
    return " ".join([lines[key.end.line - 1][key.end.column - 1 :], *nested])


def _has_effect_on_running_system(parent: str, name: str, activated: str) -> bool:
    """Return whether ``--base`` has a row for a field of a custom resource, or for a key in its `activated` text."""
    kind = kinds().get(parent.partition(".")[0])
    if kind is None:
        return False
    paths = (field.split(".") for row in kind.rows for field in row.fields)
    inner_paths = (path[path.index(name) + 1 :] for path in paths if name in path)
    # An alias may stand for any key.
    return any("*" in activated or all("*" in key or key in activated for key in path) for path in inner_paths)


def _is_confirmed(dialled: DialledAddress, addresses: Sequence[DialledAddress]) -> bool:
    """Return whether other settings suggest that the broker is wrong, and not the address."""
    others = [other for other in addresses if other.location != dialled.location]
    is_repeated = any(other.address == dialled.address for other in others)
    if dialled.role == "server":
        closed = {other.address.port for other in others if "no-listener" in other.faults & dialled.faults}
        return is_repeated or dialled.address.port in closed
    is_reached = any(other.connects and other.remote.broker is dialled.remote.broker for other in others)
    return is_repeated and not is_reached and not is_loopback(dialled.address.host)


def column_repair(finding: Finding, opened: Opened) -> ColumnRepair | None:
    """Return the repair of the column that a finding is about. Raise `Unpatchable` if it would rename topics."""
    for loaded in opened.topologies:
        repair = loaded.origins.repairs.get((finding.file, finding.span))
        if repair is None or finding.code not in ("MOM104", "MOM113"):
            continue
        entries = []
        for checked in loaded.checked:
            entries += [rows[0].entry for rows in checked.rows.values() if rows]
        for entry in entries:
            uses = [use for use in entry.uses if entry.columns.get(use.variable) == repair.column]
            if entry.table is repair.table and any(use.is_in_topic(entry.place) for use in uses):
                raise Unpatchable(f"`{uses[0].variable}` is also a part of a topic, whose present name may be right")
        return repair
    return None


def column_edit(finding: Finding, repair: ColumnRepair, text: EditableText) -> ValueEdit:
    """Return the edit of all wrong cells, or raise `Unpatchable`."""
    patches = []
    for number, row in enumerate(repair.table.rows):
        cell = row[repair.column]
        if isinstance(cell, str) and cell in repair.replacements:
            patches.append(text.cell_edit(repair.table.span(number, repair.column), cell, repair.replacements[cell]))
    old, new = next(iter(repair.replacements.items()))
    old = old if old.isprintable() else repr(old)[1:-1]
    description = f"replace `{old}` with `{new}`"
    if len(patches) > 1:
        description = f"correct {counted(len(patches), 'cell')}, such as `{old}` to `{new}`"
    return ValueEdit(finding, text, patches, description, restores_entry=True)


class ValueEdit(NamedTuple):
    """The proposed correction of one finding."""

    finding: Finding
    text: EditableText
    patches: Sequence[Patch]
    description: str
    is_address: bool = False
    #: Whether it leaves the right correction of every other finding as it is. An edit of a broker may not.
    is_independent: bool = False
    #: Whether it restores an entry of a topology file. No check saw that entry, so its typo may hide other faults.
    restores_entry: bool = False


class AddressTrial(NamedTuple):
    """Patches that may give a caller another address."""

    dialled: DialledAddress
    address: HostPort
    text: EditableText
    patches: list[Patch]


class ValueFix(NamedTuple):
    """Verified edits and the new content of their files, with the deployments that read those before and after."""

    edits: Sequence[ValueEdit]
    contents: dict[str, bytes]
    before: Sequence[Snapshot]
    after: Sequence[Snapshot]

    @property
    def gone(self) -> list[Finding]:
        """Return the fixed findings. One that several overlays share counts once."""
        before = {key_and_line(finding): finding for finding in _reported(self.before)}
        after = {key_and_line(finding): finding for finding in _reported(self.after)}
        corrected = {key_and_line(edit.finding) for edit in self.edits}
        missing = [finding for key, finding in before.items() if key not in after]
        gone = Comparison(missing, [finding for key, finding in after.items() if key not in before]).fixed
        return [finding for finding in missing if finding in gone or key_and_line(finding) in corrected]


def key_and_line(finding: Finding) -> tuple[object, ...]:
    """Return the identity and the line of a finding. The correction of a value moves no line."""
    return *key_of(finding), finding.span.start.line


class ValueTrials:
    """The trials of one run. `contents` has the files that were fixed so far."""

    def __init__(self, checker: Checker, contents: dict[str, bytes]) -> None:
        self._checker = checker
        self._contents = contents
        self._budget = Budget(trials=_MAX_TRIALS)
        self._texts: dict[str, EditableText] = {}

    def text(self, file: str, unit: Unit) -> EditableText:
        """Return the current text of a file, or raise `Unpatchable`."""
        if file not in self._texts:
            try:
                self._texts[file] = EditableText(file, self._checker.read(file, unit, self._contents))
            except OSError as error:
                raise Unpatchable(f"momlint cannot edit {file}") from error
        return self._texts[file]

    def current(self, files: Collection[str]) -> list[Snapshot]:
        """Return the deployments that read any of the files."""
        units = self._checker.units_reading(files, self._contents)
        return [self._checker.current(unit, self._contents) for unit in units]

    def accept(self, fix: ValueFix) -> None:
        """Make a fix the base of all later trials."""
        self._contents.update(fix.contents)
        self._texts.clear()
        self._checker.regroup(fix.contents, self._contents)

    def connect(self, trials: Sequence[AddressTrial]) -> list[bool | None]:
        """Return whether each caller connects to its new address, or None if it still has the old one."""
        edited = self._patched(trials)
        contents = self._contents | edited
        units = self._checker.units_reading(edited, contents)
        before = _addresses(self.current(edited))
        after = [dialled for unit in units for dialled in dialled_addresses(self._checker.open(unit, contents))]
        left = _keys(before) - _keys(after)
        gained = _keys(new for new in after if new.connects) - _keys(old for old in before if old.connects)
        return [
            trial.dialled._replace(address=trial.address).key in gained if trial.dialled.key in left else None
            for trial in trials
        ]

    def verified(self, edits: Sequence[ValueEdit]) -> ValueFix:
        """Check every deployment that reads an edited file with both engines, or raise `Unpatchable`."""
        checker, edited = self._checker, self._patched(edits)
        contents, description = self._contents | edited, "; ".join(edit.description for edit in edits)
        before = self.current(edited)
        after = {unit: checker.check(unit, contents) for unit in checker.units_reading(edited, contents)}
        old, new = _with_repeats(before), _with_repeats(after.values())
        comparison = Comparison(old, new)
        are_gone = Counter(key_of(edit.finding) for edit in edits) <= Counter(map(key_of, comparison.removed))
        ignored: tuple[str, ...] = UNUSED_SUPPRESSIONS
        if all(edit.restores_entry for edit in edits):
            ignored += tuple(finding.code for finding in new if not finding.code.startswith(_INPUT_RULES))
            revealed = [finding for finding in comparison.added if _is_at_corrected_key(finding, edits)]
            new = [finding for finding in new if finding not in revealed]
        if not (after and are_gone and is_better(old, new, ignored)):
            worse = first_regression(old, sorted(new, key=lambda other: other.severity.rank), ignored)
            effect = f"lead to {worse.code}: {worse.message}" if worse else "not remove the finding"
            raise Unpatchable(f"the candidate fix ({description}) would {effect}")
        for unit, state in after.items():
            if checker.check(unit, contents, "smt", state.opened).findings != state.findings:
                raise Unpatchable(f"only one engine confirms the candidate fix ({description})")
        fix = ValueFix(edits, edited, before, [*after.values()])
        if any(edit.is_address for edit in edits):
            _refuse_other_redirects(fix)
        return fix

    def _patched(self, edits: Iterable[ValueEdit | AddressTrial]) -> dict[str, bytes]:
        if not self._budget.start_trial():
            raise Unpatchable("the search reached its limit; run `fix` again, or on fewer files")
        patches: dict[EditableText, list[Patch]] = defaultdict(list)
        for edit in edits:
            if any(new.start < old.end and old.start < new.end for new in edit.patches for old in patches[edit.text]):
                raise Unpatchable("two fixes edit the same value")
            patches[edit.text] += edit.patches
        return {text.file: text.patched(own) for text, own in patches.items()}


def _refuse_other_redirects(fix: ValueFix) -> None:
    """Raise `Unpatchable` unless each changed address was certainly wrong, and now connects."""
    before, after = _addresses(fix.before), _addresses(fix.after)
    moved = _keys(dialled for dialled in before if not (dialled.faults and dialled.is_certain)) - _keys(after)
    stranded = _keys(dialled for dialled in after if not dialled.connects) - _keys(before)
    if affected := sorted({caller for _, caller, _ in moved + stranded}):
        raise Unpatchable(f"the setting is shared, and {listed(affected)} may need another address elsewhere")


def _keys(addresses: Iterable[DialledAddress]) -> Counter[tuple[str, str, HostPort]]:
    return Counter(dialled.key for dialled in addresses)


def _addresses(states: Iterable[Snapshot]) -> list[DialledAddress]:
    return [dialled for state in states for dialled in dialled_addresses(state.opened)]


def _reported(states: Iterable[Snapshot]) -> list[Finding]:
    return [finding for state in states for finding in state.findings]


def _is_at_corrected_key(finding: Finding, edits: Iterable[ValueEdit]) -> bool:
    """Return whether a finding rejects a value on the line of a corrected key. The typo kept that value unread."""
    for edit in edits:
        key, start = edit.finding, finding.span.start
        is_on_line = (finding.file, start.line) == (key.file, key.span.start.line)
        if key.code == finding.code == "MOM102" and is_on_line and start.column > key.span.start.column:
            return True
    return False


def _with_repeats(states: Iterable[Snapshot]) -> list[Finding]:
    return [copy for finding in _reported(states) for copy in (finding, *finding.repeats)]
