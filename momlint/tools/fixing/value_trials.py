"""Tries corrections of hosts, ports and names, and verifies them.

An address decides which brokers and clients form a deployment, and overlays share the files of their base. So each
trial groups the files of the run again, and judges every deployment that reads an edited file. That is costly, so one
trial carries as many independent edits as it can.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import listed
from momlint.findings import Finding
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.comparison import Comparison, key_of
from momlint.model.units import Unit
from momlint.source.patching import Patch, Unpatchable
from momlint.tools.fixing.acceptance import UNUSED_SUPPRESSIONS, first_regression, is_better
from momlint.tools.fixing.checker import Checker, Snapshot
from momlint.tools.fixing.dialling import DialledAddress, HostPort, dialled_addresses
from momlint.tools.fixing.value_edits import EditableText

#: The most trials of a run.
_MAX_TRIALS: Final = 400
#: The prefix of the rules about the input itself. A correction that causes such a finding chose the wrong name.
_INPUT_RULES: Final = "MOM1"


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
