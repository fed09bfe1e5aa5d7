"""Makes seeded one-line mistakes in sound topology files, and counts how well each report leads to the edited line.

    python -m bench.mistakes [--count 300] [--seed 1] [--held-out] [--base] [--time] [--show]

Only the mistakes that fail the run count. The kinds of mistake take turns, and each picks an estate at random.

- A *block* is an error or a warning in the text report. It *shows* a line if one of its excerpts has that line.
- A deleted link has no line. Its report must name a broker that lacks the link, and its rows count that instead.
- Each edit that a help advises is made in the files, which get a new check. The edit is *false* if a finding of its
  block remains, and *harmful* if there is a new one.
- `--base` also checks each mistake against the commit of its sound file.
- `--time` runs each check as a process, and divides its CPU time by that of the sound file.
- `--held-out` uses the estates and the kinds of mistake that had no part in writing the search for causes.
- `--show` prints the report of each mistake that is not one block with its line.
"""

from __future__ import annotations

import argparse
import contextlib
import random
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import momlint
from bench.mistakes.making import HELD_OUT_KINDS, KINDS, TOPOLOGY, Mistake, mistakes_in
from bench.mistakes.reports import annotated_lines, block_count, shown_lines
from bench.mistakes.repositories import FOLDER, commit, network
from momlint.findings import Finding, Report, Severity
from momlint.report import render
from momlint.source.patching import Patches

ESTATES = ("air", "bank", "buses", "pipeline", "plants", "ring", "shops", "weather")
HELD_OUT_ESTATES = ("depots", "offices", "retail", "trading")
ROWS = {
    "shown": "The text shows the edited line",
    "alone": "It is one block, with that line",
    "base": "The same with `--base`, and the annotation is on that line",
    "advised": "The help advises a tried edit",
    "false": "An advised edit leaves a finding of its block",
    "harmful": "An advised edit causes a new finding",
}


@dataclass
class Outcome:
    """The rows of `ROWS` that apply to one mistake, and its CPU time to that of the sound file."""

    mistake: Mistake
    rows: set[str] = field(default_factory=set)
    ratio: float | None = None


class Estate:
    """A copy of a sound estate in a Git repository of its own. Its methods need that folder as the current one."""

    def __init__(self, name: str, work: Path) -> None:
        self.name = name
        self.folder = shutil.copytree(FOLDER / name, work / name)
        commit(self.folder)
        brokers, self._links = network(self.folder)
        self.mistakes = mistakes_in(self.folder, brokers)
        self._sound_seconds: float | None = None

    def score(self, mistake: Mistake, arguments: argparse.Namespace) -> Outcome | None:
        """Return the outcome of a mistake, or None if the run passes."""
        if arguments.time and self._sound_seconds is None:
            self._sound_seconds = statistics.median(_cpu_seconds() for _ in range(3))
        sound = Path(mistake.file).read_text(encoding="utf-8")
        with _edited({mistake.file: mistake.applied(sound.splitlines()).encode()}):
            report = momlint.check(TOPOLOGY)
            if not report.summary.errors:
                return None
            outcome = Outcome(mistake, _tried_advice(report))
            text = render("text", report).text
            if self._leads_to(mistake, text):
                outcome.rows |= {"shown", "alone"} if block_count(text) == 1 else {"shown"}
            if arguments.base:
                compared = momlint.check(TOPOLOGY, base="HEAD")
                outcome.rows |= _tried_advice(compared) - {"advised"}
                if self._is_found_with_base(mistake, compared):
                    outcome.rows.add("base")
                elif arguments.show:
                    print(f"## {self.name} with --base: {mistake}\n{render('text', compared).text}")
            if self._sound_seconds is not None:
                outcome.ratio = _cpu_seconds() / self._sound_seconds
        if arguments.show and ("alone" not in outcome.rows or outcome.rows & {"false", "harmful"}):
            print(f"## {self.name}: {mistake}\n{sound.splitlines()[mistake.line - 1]}\n{text}")
        return outcome

    def _leads_to(self, mistake: Mistake, text: str) -> bool:
        if mistake.text is not None:
            return (mistake.file, mistake.line) in shown_lines(text)
        ends = {end for link in self._links - network(self.folder)[1] for end in link}
        return any(f"`{end}`" in text for end in ends)

    def _is_found_with_base(self, mistake: Mistake, report: Report) -> bool:
        text = render("text", report).text
        annotations = annotated_lines(render("github", report).text)
        # A diff shows the lines on each side of a deleted one.
        lines = [mistake.line] if mistake.text is not None else [mistake.line - 1, mistake.line]
        is_annotated = any(annotations == [(mistake.file, line)] for line in lines)
        return is_annotated and block_count(text) == 1 and self._leads_to(mistake, text)


@contextlib.contextmanager
def _edited(contents: dict[str, bytes]) -> Iterator[None]:
    originals = {file: Path(file).read_bytes() for file in contents}
    try:
        for file, content in contents.items():
            Path(file).write_bytes(content)
        yield
    finally:
        for file, content in originals.items():
            Path(file).write_bytes(content)


def _faults(findings: Sequence[Finding]) -> set[tuple[str, str]]:
    return {(finding.code, finding.message) for finding in findings if finding.severity is not Severity.NOTE}


def _tried_advice(report: Report) -> set[str]:
    """Make each advised edit, check the files again, and return the rows that apply."""
    rows = set()
    for cause in {finding.root_cause for finding in report.findings}:
        if cause is None or not cause.edits:
            continue
        patches = {edit.file: Patches(Path(edit.file).read_bytes()) for edit in cause.edits}
        for edit in cause.edits:
            patches[edit.file].replace(edit.span, edit.text)
        with _edited({file: patch.made() for file, patch in patches.items()}):
            after = _faults(momlint.check(TOPOLOGY).findings)
        rows.add("advised")
        if after & _faults([finding for finding in report.findings if finding.root_cause == cause]):
            rows.add("false")
        if after - _faults(report.findings):
            rows.add("harmful")
    return rows


def _cpu_seconds() -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, "-m", "momlint", "check", TOPOLOGY], capture_output=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def _in_turns(estates: Sequence[Estate], is_held_out: bool, seed: int) -> Iterator[tuple[Estate, Mistake]]:
    """Yield the mistakes in a seeded order, in which the kinds take turns."""
    generator = random.Random(seed)
    pools: dict[str, dict[Estate, list[Mistake]]] = {}
    for estate in estates:
        for mistake in generator.sample(estate.mistakes, len(estate.mistakes)):
            if is_held_out == (estate.name in HELD_OUT_ESTATES or mistake.kind in HELD_OUT_KINDS):
                pools.setdefault(mistake.kind, {}).setdefault(estate, []).append(mistake)
    while any(pools.values()):
        for kind in (*KINDS, *HELD_OUT_KINDS):
            if by_estate := pools.get(kind):
                estate = generator.choice(list(by_estate))
                yield estate, by_estate[estate].pop()
                if not by_estate[estate]:
                    del by_estate[estate]


def _print_table(outcomes: Sequence[Outcome], *, has_base: bool) -> None:
    totals = Counter(outcome.mistake.kind for outcome in outcomes)
    print(f"| Of {len(outcomes)} mistakes | All | " + " | ".join(f"{kind} ({totals[kind]})" for kind in totals) + " |")
    print("|---|" + "--:|" * (1 + len(totals)))
    for row, title in ROWS.items():
        if row == "base" and not has_base:
            continue
        counts = Counter(outcome.mistake.kind for outcome in outcomes if row in outcome.rows)
        share = f"{counts.total()} ({counts.total() / len(outcomes):.0%})"
        print(f"| {title} | {share} | " + " | ".join(str(counts[kind]) for kind in totals) + " |")
    if ratios := [outcome.ratio for outcome in outcomes if outcome.ratio is not None]:
        slow = sum(ratio > 2 for ratio in ratios)
        print(f"\nCPU time to the sound file: median {statistics.median(ratios):.2f}, most {max(ratios):.2f}.")
        print(f"{slow} of {len(ratios)} take more than twice as long.")


def main() -> None:
    """Print a line for each mistake, and then a table with a column for each kind."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--seed", type=int, default=1)
    for flag in ("--held-out", "--base", "--time", "--show"):
        parser.add_argument(flag, action="store_true")
    arguments = parser.parse_args()
    outcomes: list[Outcome] = []
    with tempfile.TemporaryDirectory() as work:
        estates = [Estate(name, Path(work)) for name in (*ESTATES, *HELD_OUT_ESTATES)]
        for estate, mistake in _in_turns(estates, arguments.held_out, arguments.seed):
            with contextlib.chdir(estate.folder):
                outcome = estate.score(mistake, arguments)
            if outcome is not None:
                outcomes.append(outcome)
                print(estate.name, *mistake[:4], sorted(outcome.rows), outcome.ratio or "", sep=" | ", flush=True)
            if len(outcomes) == arguments.count:
                break
    _print_table(outcomes, has_base=arguments.base)


if __name__ == "__main__":
    main()
