"""Run the steps of ``momlint fix`` and verify their result with both engines.

A fix must remove a finding. It must not add one, increase the impact of one, or leave a query undecided. The exception
is that fixing an error or warning may add notes. No route or path that worked may stop working.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from momlint.base.access import reason
from momlint.checking import Options
from momlint.checking.advice.trials import Comparison
from momlint.checking.units import units_of
from momlint.findings import Finding, Span
from momlint.findings.masking import unmasked
from momlint.findings.masking.lengths import before_masks
from momlint.findings.masking.text import words_in
from momlint.findings.masking.understood import excerpt_lines, texts_of
from momlint.model.units import first_file
from momlint.tools.fixing.bridged import BridgedFixer
from momlint.tools.fixing.corrections import clean_up, fix_root_causes
from momlint.tools.fixing.routed import fix_routed
from momlint.tools.fixing.trials import Checker, FixTrials, Snapshot, is_better
from momlint.tools.fixing.values import ValueFix, ValueFixer, key_and_line

if TYPE_CHECKING:
    from momlint.checking import Unit


@dataclass(slots=True)
class FixResult:
    """The result of fixing one topology file with its includes, or one deployment.

    `file` is the first file. `contents` maps each changed file to its new content. `gone` lists the fixed findings and
    `left` the remaining ones. `rows` counts the changed routes. `notes` explain why fixes were not applied.
    """

    file: str
    contents: dict[str, bytes] = field(default_factory=dict)
    gone: list[Finding] = field(default_factory=list)
    left: list[Finding] = field(default_factory=list)
    rows: int = 0
    notes: list[str] = field(default_factory=list)
    failure: str | None = None
    #: The file and description of each edit to a bridged topology.
    changes: Sequence[tuple[str, str]] = ()
    #: The masked form of each line of the changed files that holds a secret, before or after the fix.
    masked: Mapping[str, str] = field(default_factory=dict)
    #: The words of the names in the input and in its findings. The context of a patch may show them.
    harmless: frozenset[str] = frozenset()
    #: The masked lines of each file before the fix, in which `gone` has its locations.
    sources: Mapping[str, Sequence[str]] = field(default_factory=dict)

    def stated_span(self, finding: Finding) -> Span:
        """Return the span that an output states for a fixed finding. It reveals the length of no secret."""
        return before_masks(excerpt_lines(self.sources.get(finding.file, ()), [*texts_of(finding)]), finding.span)


class Fixer:
    """Fixes the files of one run, which may share includes. `contents` holds the files fixed so far."""

    def __init__(self, options: Options, given: Mapping[str, bytes] | None = None, *, safe: bool = False) -> None:
        """Start a run.

        `given` holds file contents that are not on disk, such as standard input. `safe` allows only unambiguous fixes
        that remove no comment.
        """
        self.options = options
        self.safe = safe
        self.contents: dict[str, bytes] = dict(given or {})
        self._checker = Checker(options)
        self._values = ValueFixer(self._checker, self.contents)

    def original(self, file: str) -> bytes:
        """Return the content that a fixed file had on disk when its fixes were made."""
        return self._checker.originals[os.path.realpath(file)]

    def fix(self, files: Sequence[str], progress: Callable[[str], None] = lambda _: None) -> list[FixResult]:
        """Group `files` into deployments and topologies and fix them."""
        units = units_of(files, self.options.workspace(self.contents))
        return self.fix_units(units, progress, dict.fromkeys(files, ""))

    def fix_units(
        self,
        units: Sequence[Unit],
        progress: Callable[[str], None] = lambda _: None,
        inputs: Mapping[str, str] | None = None,
    ) -> list[FixResult]:
        """Fix the inputs in turn. An included file is fixed as part of the topology that includes it.

        `inputs` has the files from which the units were grouped, each with its kind or an empty string. Without them,
        hosts, ports and the names of settings are not corrected.
        """
        results: list[FixResult] = []
        included: set[str] = set()
        for unit in units:
            if unit in included:
                continue
            file = first_file(unit)
            try:
                self._checker.register(unit, self.contents)
            except OSError as error:
                results.append(FixResult(file, failure=f"{file}: {reason(error)}"))
                continue
            included |= self._checker.files[unit] - {file}
        if inputs and not self.safe:
            self._checker.inputs = dict(inputs)
            results += (result for fix in self._values.fix() for result in _results_of(fix))
        mains = [unit for unit in self._checker.files if unit not in included]
        for number, unit in enumerate(mains, 1):
            progress(f"file {number} of {len(mains)}: {first_file(unit)}")
            result = self._fix_unit(unit)
            self.contents.update(result.contents)
            results.append(result)
        return results

    def _fix_unit(self, unit: Unit) -> FixResult:
        """Apply the routed fixes to one unit, then the advised edits, the bridged fixes and the clean-up fixes."""
        trials = FixTrials(self._checker, unit, safe=self.safe)
        start = self._checker.current(unit, self.contents)
        bridged = BridgedFixer(trials)
        advised: dict[tuple[object, ...], str] = {}
        # The causes come first, because another fix could remove their findings and leave the mistake.
        corrected = fix_root_causes(trials, fix_routed(trials, start), advised)
        state = bridged.fix(corrected)
        if state is not corrected:
            state = fix_root_causes(trials, state, advised)
        bridged.note_remaining(state, self._values.declined, advised)
        changes = state.changes
        state = self._verified(trials, start, clean_up(trials, state))
        if state is start:
            # Verification may have failed because of the routes. Try the clean-up fixes alone.
            trials.rows, changes = 0, ()
            state = self._verified(trials, start, clean_up(trials, start))
        contents = {name: data for name, data in state.contents.items() if start.contents.get(name) != data}
        gone = Comparison(start.findings, state.findings).fixed
        return FixResult(
            trials.file,
            contents,
            gone,
            left=state.findings,
            rows=trials.rows,
            notes=[*trials.notes, *trials.rejections],
            changes=changes,
            masked=_masked_lines([start, state], [*contents], start.findings),
            harmless=_harmless_words([start, state], start.findings) if contents else frozenset(),
            sources=start.sources,
        )

    def _verified(self, trials: FixTrials, start: Snapshot, end: Snapshot) -> Snapshot:
        """Keep a fix only if both engines confirm it and no other topology gets worse."""
        accepted = (
            end.contents != start.contents
            and is_better(start.findings, end.findings)
            and self._checker.check(trials.unit, end.contents, "smt", end.opened).findings == end.findings
        )
        if accepted and (other := self._checker.harmed_unit(trials.unit, start.contents, end.contents)) is not None:
            trials.rejections[f"{trials.file}: a fix was rejected because it would harm {first_file(other)}"] = None
            return start
        return end if accepted else start


def _results_of(fix: ValueFix) -> list[FixResult]:
    """Return a result for each edit, with its finding. The first also has the findings that followed from them."""
    results = [
        FixResult(
            edit.text.file, {edit.text.file: fix.contents[edit.text.file]}, changes=[(edit.text.file, edit.description)]
        )
        for edit in fix.edits
    ]
    owners = {key_and_line(edit.finding): result for edit, result in zip(fix.edits, results, strict=True)}
    for finding in fix.gone:
        owners.get(key_and_line(finding), results[0]).gone.append(finding)
    masked = _masked_lines([*fix.before, *fix.after], [*fix.contents], fix.gone)
    harmless = _harmless_words([*fix.before, *fix.after], fix.gone)
    sources = {file: lines for state in fix.before for file, lines in state.sources.items()}
    for result in results:
        result.masked, result.harmless, result.sources = masked, harmless, sources
    return results


def _masked_lines(states: Iterable[Snapshot], files: Sequence[str], findings: Iterable[Finding]) -> dict[str, str]:
    """Map each line of the edited files to its excerpt, where those differ."""
    stated = [text for finding in findings for text in texts_of(finding)]
    masked = {}
    for state in states:
        for file in files:
            lines = state.sources.get(file, ())
            for line, shown in zip(unmasked(lines), excerpt_lines(lines, stated), strict=True):
                if line != shown:
                    masked[line] = shown
    return masked


def _harmless_words(states: Iterable[Snapshot], findings: Iterable[Finding]) -> frozenset[str]:
    """Return the words that readers have taken for names, and those that the findings print."""
    words = words_in(text for finding in findings for text in texts_of(finding))
    for state in states:
        words |= state.opened.harmless_words()
    return frozenset(words)
