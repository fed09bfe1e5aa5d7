"""Runs the tests on a sample of mutants, and prints the first test that catches each.

    python -m bench.mutants.running SCOPE SAMPLE FOLDER

The folder records the lines that each test executes. Delete it after you change a module or a test.
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

import momlint
from bench.mutants.forking import Result, Runner
from bench.mutants.scope import SCOPES, Scope

#: The recorded CPU time of the tests that each mutant first gets alone.
_ALONE_SECONDS = 1.5
#: A test hangs if it takes this multiple of its recorded CPU time, and the margin for imports.
_HANG_FACTOR = 4
_HANG_MARGIN_SECONDS = 6
#: The parent checks these files, so that no child imports the prover.
_WARM_UP = [
    f"momlint: 1\nbrokers: [a, b, c]\nlinks: [[a, b], [b, c]]\nrouting: {routing}\n"
    "topics: {t: {publishers: [a], subscribers: [c]}}\nfailures: {tolerate: single-link}\n"
    for routing in ("{}", "{protocol: relay, guard: {split_horizon: connection}}")
]


class Mutant(NamedTuple):
    """Replaces the characters from `start` to `end` with `text`. A test meets it if it executes one of `lines`."""

    number: int
    path: str
    line: int
    operator: str
    start: int
    end: int
    text: str
    lines: list[int]

    def is_met_by(self, test: Result) -> bool:
        return not set(self.lines).isdisjoint(test.lines.get(self.path, ()))

    def overlaps(self, other: Mutant) -> bool:
        return self.path == other.path and self.start <= other.end and other.start <= self.end


def recorded_tests(runner: Runner, files: Sequence[str], folder: Path) -> list[Result]:
    """Return the tests that pass without a mutant. Run those that the folder has no record of."""
    folder.mkdir(parents=True, exist_ok=True)
    tests = []
    for file in files:
        names = [name for name in runner.items if name.startswith(f"{file}::")]
        path = folder / f"{file.replace('/', '.')}.json"
        records = json.loads(path.read_text(encoding="utf-8")) if path.exists() else []
        results = {fields[0]: Result(*fields) for fields in records}
        if missing := [name for name in names if name not in results]:
            results |= {result.test: result for result in runner.record(missing)}
            path.write_text(json.dumps([*results.values()]), encoding="utf-8")
        for name in names:
            if results[name].passed:
                tests.append(results[name])
            else:
                print(f"left out, because it fails without a mutant: {name}", flush=True)
    return tests


class Run:
    """Finds the mutants that the tests catch."""

    def __init__(self, runner: Runner, tests: Sequence[Result]) -> None:
        self.runner = runner
        self.tests = tests
        self.kills: Counter[str] = Counter()

    def _count_passes(self, mutants: Sequence[Mutant], tests: Sequence[Result]) -> int:
        """Apply some mutants together, and return how many tests pass before the first failure."""
        if not tests:
            return 0
        sources: dict[str, str] = {}
        for mutant in sorted(mutants, key=lambda mutant: -mutant.start):
            source = sources.get(mutant.path) or self.runner.modules[mutant.path].source
            sources[mutant.path] = source[: mutant.start] + mutant.text + source[mutant.end :]
        limits = {test.test: _HANG_FACTOR * test.seconds + _HANG_MARGIN_SECONDS for test in tests}
        return self.runner.count_passes(sources, limits)

    def _ordered(self, tests: Sequence[Result]) -> list[Result]:
        """Put first the tests that are cheap, and whose function has caught many mutants."""
        return sorted(tests, key=lambda test: test.seconds / (1 + 3 * self.kills[test.test.partition("[")[0]]))

    def _report_caught(self, mutant: Mutant, test: Result) -> None:
        self.kills[test.test.partition("[")[0]] += 1
        report(mutant, f"caught by {test.test}")

    def survives_alone(self, mutant: Mutant) -> bool:
        """Run the most promising tests on one mutant. Most mutants end here."""
        chosen = []
        cases: Counter[str] = Counter()
        seconds = 0.0
        for test in self._ordered([test for test in self.tests if mutant.is_met_by(test)]):
            function = test.test.partition("[")[0]
            if cases[function] < 4 and seconds + test.seconds <= _ALONE_SECONDS:
                cases[function] += 1
                seconds += test.seconds
                chosen.append(test)
        passes = self._count_passes([mutant], chosen)
        if passes < len(chosen):
            self._report_caught(mutant, chosen[passes])
        return passes == len(chosen)

    def survivors_together(self, mutants: Sequence[Mutant]) -> list[Mutant]:
        """Run each test once, with all the mutants at once. If it fails, find those that make it fail alone."""
        alive = [*mutants]
        pending = self.tests
        while pending:
            pending = self._ordered([test for test in pending if any(mutant.is_met_by(test) for mutant in alive)])
            passes = self._count_passes(alive, pending)
            if passes < len(pending):
                failed = pending[passes]
                for mutant in self._caught([mutant for mutant in alive if mutant.is_met_by(failed)], failed):
                    self._report_caught(mutant, failed)
                    alive.remove(mutant)
            pending = pending[passes + 1 :]
        return alive

    def _caught(self, mutants: Sequence[Mutant], test: Result) -> list[Mutant]:
        if not mutants or self._count_passes(mutants, [test]):
            return []
        if len(mutants) == 1:
            # The test may depend on another that ran before it in the recording.
            return [*mutants] if self._count_passes([], [test]) else []
        half = len(mutants) // 2
        return self._caught(mutants[:half], test) + self._caught(mutants[half:], test)


def report(mutant: Mutant, outcome: str) -> None:
    print(f"{mutant.number} {mutant.path}:{mutant.line} {mutant.operator}: {outcome}", flush=True)


def judge(mutants: Sequence[Mutant], run: Run) -> None:
    """Print the fate of each mutant."""
    waiting = [mutant for mutant in mutants if run.survives_alone(mutant)]
    survivors = []
    while waiting:
        group: list[Mutant] = []
        for mutant in waiting:
            if not any(map(mutant.overlaps, group)):
                group.append(mutant)
        waiting = [mutant for mutant in waiting if mutant not in group]
        survivors += run.survivors_together(group)
    for mutant in survivors:
        report(mutant, "survives" if any(map(mutant.is_met_by, run.tests)) else "survives, and no test meets it")
    print(f"{len(mutants) - len(survivors)} of {len(mutants)} caught")


class _Plugin:
    """Takes over from pytest after it has collected the tests."""

    def __init__(self, scope: Scope, mutants: Sequence[Mutant], folder: Path) -> None:
        self.scope = scope
        self.mutants = mutants
        self.folder = folder

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            raise session.Interrupted("a test file cannot be collected")
        for text in _WARM_UP:
            momlint.check_text(text, "topology.yaml")
        runner = Runner(session.items, self.scope.modules)
        judge(self.mutants, Run(runner, recorded_tests(runner, self.scope.tests, self.folder)))
        return True


def main(scope: Scope, sample: Path, folder: Path) -> int:
    mutants = [Mutant(**fields) for fields in json.loads(sample.read_text(encoding="utf-8"))]
    return pytest.main(["--tb=no", "-p", "no:cacheprovider", *scope.tests], plugins=[_Plugin(scope, mutants, folder)])


if __name__ == "__main__":
    sys.exit(main(SCOPES[sys.argv[1]], *map(Path, sys.argv[2:])))
