"""Applies suppression comments, a topology's ``ignore`` entries and the configured severities to findings.

    - {from: plant, to: cloud, topics: ["plant/#"]}  # momlint: ignore[MOM819]

`collect_suppressions` records that comment, and `FindingFilter` says whether it hides a finding. `apply_suppressions`
removes the hidden findings from the report, and reports each comment that hides none (MOM109). The verdict still counts
a hidden finding.

A comment on an entry with ``for_each`` covers each row, and each key of the entry (see `RowEntries`). It may stand at
the entry's first line or at its ``for_each``:

    "{host}":  # momlint: ignore[MOM504]
      for_each: nodes.csv
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.phrasing import phrase
from momlint.base.rule_files import codes_in
from momlint.checking.options import Options, covers
from momlint.checking.results import FileResult, Suppressions, add_problem, make_finding
from momlint.findings import OWN_FAULT, Draft, Finding, Problem, Severity, Span
from momlint.findings.baseline import NEVER
from momlint.findings.catalogue import built_in_names, selector_named, selector_of
from momlint.findings.wording import quotable, replaced_code
from momlint.source import Source

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.topology.load import LoadedTopology

#: The rules about a change. Only a suppression that the base lacks applies to them.
CHANGE_RULES = codes_in("changes")


class FindingFilter:
    """Decides whether a suppression comment or the baseline hides a finding."""

    def __init__(self, options: Options, suppressions: Suppressions) -> None:
        """Index the suppression comments by file and line."""
        self.options = options
        self.suppressions = suppressions
        self._by_line: dict[tuple[str, int], list[tuple[Span, tuple[str, ...]]]] = {}
        for file, comments in suppressions.items():
            for target, codes, span in comments:
                self._by_line.setdefault((file, target), []).append((span, codes))

    def silenced_by(self, file: str, span: Span, selector: str) -> list[tuple[str, Span, str]]:
        """Return the file, span and prefix of each comment that suppresses `selector` at `span`.

        MOM901 and MOM902 cannot be suppressed. `momlint.comparison.versions` applies the comments about a change.
        """
        if selector in {"MOM901", OWN_FAULT} or selector in CHANGE_RULES:
            return []
        return [
            (file, place, prefix)
            for place, codes in self._by_line.get((file, span.start.line), ())
            for prefix in codes
            if covers(prefix, selector)
        ]

    def hides(self, finding: Finding) -> bool:
        """Return whether a finding is disabled, suppressed or listed in the baseline."""
        if finding.is_hidden or self.is_silenced(finding.file, finding.span, finding):
            return True
        return any(self.silenced_by(*location, selector_of(finding)) for location in finding.entry_comments)

    def is_silenced(self, file: str, span: Span, draft: Draft | Finding) -> bool:
        """Return whether a comment suppresses the finding or the baseline lists it."""
        return bool(self.silenced_by(file, span, selector_of(draft))) or self.options.baseline.knows(file, draft)


def collect_suppressions(result: FileResult, source: Source, options: Options) -> None:
    """Add a file's suppression comments to the result, with names converted to selectors."""
    if source.suppressions:
        # A product reader and a packaging format may both find comments in one file.
        comments = {(entry[0], entry[2]): entry for entry in result.suppressions.get(source.file, ())}
        for comment in source.suppressions:
            lines = [*range(comment.target, comment.target + comment.continuation + 1)]
            if comment.line == 1:
                lines.append(1)  # A finding about a whole file is at its first line.
            hidden = tuple(map(options.selector_named, comment.codes))
            for line in lines:
                comments.setdefault((line, comment.span), (line, hidden, comment.span))
        result.suppressions[source.file] = list(comments.values())


def apply_suppressions(findings: set[Finding], selection: FindingFilter, unsearched: Set[str]) -> list[Finding]:
    """Remove suppressed findings, and report unused suppression comments outside the `unsearched` files."""
    options = selection.options
    used: set[tuple[str, Span, str]] = set()
    kept: list[Finding] = []
    for finding in findings:
        if is_kept(finding, selection):
            kept.append(finding)
        else:
            used.update(comments_on(finding, selection))
    for file, file_comments in selection.suppressions.items():
        if file in unsearched:
            continue
        for codes, span in dict.fromkeys(entry[1:] for entry in file_comments):
            unused_codes = [code for code in codes if (file, span, code) not in used and _could_match(code, options)]
            if (unused_codes or not codes) and options.selects_in(file, "MOM109"):
                unused = _unused_comment(unused_codes, span, options)
                kept.append(make_finding("MOM109", file, span, unused.message, unused.help, about=unused))
    return kept


class RowEntries:
    """The entries of one topology that have both rows and a comment."""

    def __init__(self, loaded: LoadedTopology, suppressions: Suppressions) -> None:
        self._loaded = loaded
        self._suppressions = suppressions

    def covering(self, place: Place) -> tuple[tuple[str, Span], ...]:
        """Return the commented lines of the entry that has made a place."""
        if not self._commented:
            return ()
        if place.setting is not None:
            return self.covering_row(*place.setting)
        written = self._loaded.origins.written(place)
        return self._commented.get((written.document, written.path[:2]), ())

    def covering_row(self, file: str, span: Span) -> tuple[tuple[str, Span], ...]:
        """Return the commented lines of all entries that use a row, or that are written around a location."""
        return tuple(self._by_line.get((file, span.start.line), ())) if self._commented else ()

    @cached_property
    def _commented(self) -> dict[tuple[int, tuple[str | int, ...]], tuple[tuple[str, Span], ...]]:
        """Map the document and path of each entry to those of its two lines that have a comment."""
        targets = {(file, comment[0]) for file, comments in self._suppressions.items() for comment in comments}
        commented = {}
        for number, checked in enumerate(self._loaded.checked if targets else ()):
            for path, rows in checked.rows.items():
                if not rows:
                    continue
                entry = rows[0].entry.place
                lines = [self._loaded.locate_entry(place.key)[:2] for place in (entry, entry.below("for_each"))]
                if own := tuple((file, span) for file, span in lines if (file, span.start.line) in targets):
                    commented[number, path] = own
        return commented

    @cached_property
    def _by_line(self) -> dict[tuple[str, int], list[tuple[str, Span]]]:
        by_line: dict[tuple[str, int], list[tuple[str, Span]]] = defaultdict(list)
        for (number, path), comments in self._commented.items():
            rows = self._loaded.checked[number].rows[path]
            table = rows[0].entry.table
            locations = {self._loaded.locate_entry(rows[0].entry.place.entry)[:2]}
            for row in rows:
                locations.update(table.locate(member.number) for member in row.members or (row,))
            for file, span in locations:
                for line in range(span.start.line, span.end.line + 1):
                    by_line[file, line] += comments
        return by_line


def is_kept(finding: Finding, selection: FindingFilter) -> bool:
    """Return whether neither a comment nor the settings remove a finding, under its present or its former code."""
    return not comments_on(finding, selection) and not _is_ignored_by_settings(finding, selection.options)


def comments_on(finding: Finding, selection: FindingFilter) -> list[tuple[str, Span, str]]:
    """Return the file, span and prefix of each comment that suppresses a finding."""
    return [
        comment
        for location in ((finding.file, finding.span), finding.stable_location, *finding.entry_comments)
        for selector in selectors_of(finding)
        for comment in selection.silenced_by(*location, selector)
    ]


def selectors_of(finding: Finding) -> list[str]:
    """Return the selector of a finding, and then the code that it had in an earlier release, if that differs."""
    former = replaced_code(finding.phrase)
    return [selector_of(finding), former] if former else [selector_of(finding)]


def _is_ignored_by_settings(finding: Finding, options: Options) -> bool:
    """Return whether the settings ignore a finding under its former code, or in the file that embeds its text.

    The checks apply the settings too, but they know only the present code and the name of the embedded text.
    """
    if finding.code in NEVER or FaultTrait.ABOUT_SETTINGS in fault_of(finding.phrase).traits:
        return False
    if replaced_code(finding.phrase) in options.ignore and finding.code not in options.select:
        return True
    return any(options.ignores_in(finding.stable_location[0], selector) for selector in selectors_of(finding))


def without_hidden_causes(
    findings: Sequence[Finding], select: Sequence[str], recorded: Sequence[Finding] = ()
) -> list[Finding]:
    """Remove the findings that follow only from hidden ones, because a hidden finding fails no run.

    A finding stays if `select` names its kind, or if its cause is one of the `recorded` findings.
    """
    causes = *findings, *recorded
    reported = {(finding.code, finding.file, finding.span) for finding in causes}
    reported |= {(finding.code, *finding.stable_location) for finding in causes}
    return [
        finding
        for finding in findings
        if not finding.causes
        or not reported.isdisjoint(finding.causes)
        or (finding.kind and selector_of(finding) in select)
    ]


def ignore_entries(loaded: LoadedTopology) -> Iterator[tuple[str, str | None, str | None]]:
    """Yield the selector, the file and the ``about`` of each ``ignore`` entry of a topology."""
    from momlint.model.topology.files import directory, join

    for (source, _), checked in zip(loaded.documents, loaded.checked, strict=False):
        if checked.model is None or not checked.model.ignore:
            continue
        for entry in checked.model.ignore:
            file = None if entry.file is None else os.path.normpath(join(directory(source.file), entry.file))
            yield selector_named(entry.code), file, entry.about


def report_misspelt_ignores(result: FileResult, loaded: LoadedTopology, options: Options) -> None:
    """Report each ``ignore`` entry with a name that no rule or kind has (MOM109)."""
    for document, checked in enumerate(loaded.checked):
        entries = checked.model.ignore if checked.model else None
        for position, entry in enumerate(entries or ()):
            if entry.code.islower() and options.selector_named(entry.code) == entry.code:
                from momlint.model.topology.places import ignored_code_place
                from momlint.model.topology.validation.nearest import did_you_mean

                message = phrase("unknown-rule", name=entry.code, hint=did_you_mean(entry.code, built_in_names()))
                file, span, _ = loaded.locate(ignored_code_place(document, position))
                add_problem(result, Problem("MOM109", span, message, "`momlint rules` lists the names"), file, options)


def apply_ignores(result: FileResult, loaded: LoadedTopology, skipped: Sequence[object] = ()) -> None:
    """Hide the findings that match the topology's `ignore_entries`, other than the `skipped` ones.

    The entries exist because some configuration formats have no comments. They apply to the topology file itself only
    if they have ``about``.
    """
    entries = [entry for entry in ignore_entries(loaded) if entry not in skipped]
    if not entries:
        return

    def matching(finding: Finding, path: str, span: Span) -> Iterator[str]:
        is_own = path == loaded.source.file
        lines = result.sources.get(path, ())[span.start.line - 1 : span.end.line]
        text = "\n".join([finding.message, *quotable(finding.code, finding.phrase), *lines])
        for code, file, about in entries:
            has_code = any(covers(code, selector) for selector in selectors_of(finding))
            has_text = about in text if about is not None else not is_own
            if has_code and has_text and file in (None, os.path.normpath(path)):
                yield repr((code, file, about))

    for index, finding in enumerate(result.findings):
        locations = dict.fromkeys([(finding.file, finding.span), finding.stable_location])
        ignored_by = tuple(entry for location in locations for entry in matching(finding, *location))
        if ignored_by and finding.code not in {"MOM901", "MOM902"}:
            result.findings[index] = replace(finding, is_hidden=True, ignored_by=ignored_by)


def _unused_comment(codes: Sequence[str], span: Span, options: Options) -> Problem:
    """Describe a suppression comment that names no rule, an unknown rule or unused `codes`."""
    form = "write `# momlint: ignore[MOM302]`, or several codes separated by commas"
    if not codes:
        return Problem("MOM109", span, phrase("suppression-without-rule"), form)
    known = [code for code, _ in options.names()]
    unknown = [code for code in codes if not _is_kind(code) and not any(other.startswith(code) for other in known)]
    if unknown:
        from momlint.model.topology.validation.nearest import did_you_mean

        names = dict.fromkeys([*known, *(name for _, name in options.names()), *built_in_names()])
        return Problem(
            "MOM109", span, phrase("unknown-rule", name=unknown[0], hint=did_you_mean(unknown[0], names)), form
        )
    unused = tuple(code.rpartition("/")[2] for code in codes)
    return Problem(
        "MOM109",
        span,
        phrase("unused-suppression", codes=", ".join(unused)),
        "remove the comment, or the code that no longer applies",
        data={"codes": unused},
    )


def _is_kind(selector: str) -> bool:
    return "/" in selector and selector_named(selector.rpartition("/")[2]) == selector


def _could_match(code: str, options: Options) -> bool:
    """Return whether a rule with this prefix ran. A comment for a disabled rule or a change may still be needed."""
    if _is_kind(code):
        return options.selects(code)
    if any(ignored.startswith(f"{code}/") for ignored in options.ignore):
        return False
    names = [name for name, _ in options.names() if name.startswith(code)]
    return not names or any(options.selects(name) and name not in CHANGE_RULES for name in names)


def with_severity(finding: Finding, severities: Sequence[tuple[str, str]]) -> Finding:
    """Apply the configured severity to a finding. MOM901 and MOM902 keep theirs."""
    severity = None if finding.code in NEVER else configured_severity(selectors_of(finding), severities)
    return finding if severity is None else replace(finding, severity=severity)


def configured_severity(selectors: Sequence[str], severities: Sequence[tuple[str, str]]) -> Severity | None:
    """Return the severity that the settings give the first of some selectors that has one. The longest prefix wins."""
    for selector in selectors:
        if fitting := [(len(prefix), severity) for prefix, severity in severities if selector.startswith(prefix)]:
            return Severity(max(fitting)[1])
    return None
