"""Compare faulty, large and edited repositories with their plain counterparts, and reports under load.

    python -m bench.bench_shapes [ROW ...] [--runs 3] [--small] [--busy]

The rows are `typo_fleet`, `standby_chain`, `streams`, `terraform_edit`, `terraform_base`, `broken_everywhere`,
`terraform_memory` and `small_check`. Each line shows a ratio of median CPU time, or of peak memory, beside its limit.
CPU time includes worker processes. The benchmark fails if a command gives the wrong verdict. A ratio above its limit is
only marked, and `--small` makes the inputs too small for the limits to apply.

`--busy` measures nothing. It checks the examples and the inputs of the rows twice, the second time beside eight busy
loops, and fails if any report differs.
"""

from __future__ import annotations

import argparse
import contextlib
import difflib
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from bench import shapes

CHECKOUT = Path(__file__).resolve().parent.parent
BUSY_LOOPS = 8
#: A small check is short, so its median needs more runs.
SMALL_CHECK_RUNS = 5

_MOMLINT = ("-c", "import sys; from momlint.cli import main; sys.exit(main())")
#: The loop ends with its parent, even if that is killed.
_BUSY_LOOP = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: pass"


class Command(NamedTuple):
    """The arguments of Python, their folder, and the expected exit code and start of a line of the output."""

    title: str
    arguments: Sequence[str]
    folder: Path
    exit_code: int = 0
    verdict: str = ""
    #: Runs before each measurement.
    prepare: Callable[[], None] | None = None


class Result(NamedTuple):
    """The outcome of a process. `megabytes` is the peak of its largest process."""

    exit_code: int
    output: str
    seconds: float
    megabytes: float


class Comparison(NamedTuple):
    """A baseline, and commands with the limit of their ratio to it. `measure` is a field of `Result`."""

    baseline: Command
    limits: Sequence[tuple[Command, float]]
    measure: str = "seconds"
    runs: int = 1

    @property
    def commands(self) -> list[Command]:
        """Return all commands, in the order in which they run."""
        return [self.baseline, *(command for command, _ in self.limits)]


def check(title: str, folder: Path, *options: str) -> Command:
    """Return a check without the cache that must end with a proof."""
    return Command(title, [*_MOMLINT, "check", ".", "--no-cache", *options], folder, verdict="Proved")


def typo_fleet(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare a fleet that has one typo with the correct fleet."""
    sizes = (3,) if is_small else (30, 300)
    for sites in sizes:
        clean = shapes.write(folder / f"clean{sites}", shapes.clean_fleet(sites))
        typo = shapes.write(folder / f"typo{sites}", shapes.typo_fleet(sites))
        failing = check(f"check typo_fleet {sites}", typo)._replace(exit_code=1, verdict="Failed")
        yield Comparison(check(f"check clean_fleet {sites}", clean), [(failing, 3)])
        why = [*_MOMLINT, "why", ".", "--from", "site1", "--to", "core", "--topic", "telemetry/x"]
        blocked = Command(f"why typo_fleet {sites}", why, typo, exit_code=1)
        yield Comparison(Command(f"why clean_fleet {sites}", why, clean), [(blocked, 3)])


def standby_chain(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare one, two and three tolerated failures with none."""

    def tolerating(failures: int) -> Command:
        files = shapes.standby_chain(failures, brokers=6 if is_small else 50)
        return check(f"standby_chain {failures}", shapes.write(folder / str(failures), files))

    yield Comparison(tolerating(0), [(tolerating(1), 3), (tolerating(2), 10), (tolerating(3), 30)])


def streams(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare ten times as many streams."""
    few, many = (
        check(f"streams {count:,}", shapes.write(folder / str(count), shapes.streams(count)))
        for count in _sizes(is_small=is_small)
    )
    yield Comparison(few, [(many, 10)])


def terraform_edit(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare the check after an edit of one root module with the cold check that fills the cache."""
    _, count = _sizes(is_small=is_small)
    files = shapes.terraform_roots(count)
    repository = shapes.write(folder / "repository", files)
    cache = folder / "cache"
    edited = next(iter(files))

    def reset() -> None:
        if cache.exists():
            shutil.rmtree(cache)
        shapes.write(repository, {edited: files[edited]})

    def edit() -> None:
        shapes.write(repository, {edited: files[edited].replace('"team0.a"', '"team0.edited"')})

    arguments = [*_MOMLINT, "check", ".", "--cache-dir", str(cache)]
    cold = Command(f"terraform_roots {count:,}, cold", arguments, repository, verdict="Proved", prepare=reset)
    yield Comparison(cold, [(cold._replace(title=f"terraform_roots {count:,}, one edit", prepare=edit), 0.15)])


def terraform_base(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare ``check --base`` with a cold check. The edit recreates a queue, and the worst case touches every root."""
    _, count = _sizes(is_small=is_small)
    files = shapes.terraform_roots(count)
    repository = shapes.write(folder / "repository", files)
    _commit(repository)
    cache = folder / "cache"
    edited = next(iter(files))
    edit = {edited: re.sub(r'(aws_sqs_queue(?:\.|" "))a\b', r"\1renamed", files[edited])}

    def reset(contents: dict[str, str]) -> None:
        if cache.exists():
            shutil.rmtree(cache)
        shapes.write(repository, contents)

    def recreate_queue() -> None:
        shapes.write(repository, edit)

    def with_base(title: str, prepare: Callable[[], None]) -> Command:
        return Command(f"--base, {title}", [*arguments, "--base", "HEAD"], repository, 1, "Failed", prepare)

    arguments = [*_MOMLINT, "check", ".", "--cache-dir", str(cache)]
    commented = {name: f"{text}# edited\n" for name, text in files.items()}
    yield Comparison(
        Command(f"terraform_roots {count:,}, cold", arguments, repository, 0, "Proved", partial(reset, files)),
        [
            (with_base("warm, one edit", recreate_queue), 0.3),
            (with_base("cold, one edit", partial(reset, edit)), 2.2),
            (with_base("cold, every root edited", partial(reset, commented | edit)), 2.2),
        ],
    )


def broken_everywhere(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare ``check --base`` on ten times as many services, if the change breaks each of them."""

    def changed(shape: Callable[[int], shapes.Change], services: int) -> Command:
        base, edits = shape(services)
        repository = shapes.write(folder / f"{shape.__name__}{services}", base)
        _commit(repository)
        shapes.write(repository, edits)
        command = check(f"--base, {shape.__name__} {services:,}", repository, "--base", "HEAD", "--jobs=1")
        return command._replace(exit_code=1, verdict="Failed")

    for shape in shapes.BROKEN_EVERYWHERE:
        few, many = (changed(shape, services) for services in _sizes(is_small=is_small))
        yield Comparison(few, [(many, 10)])


def terraform_memory(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare the peak memory of a serial check of ten times as many root modules."""
    few, many = (
        check(
            f"terraform_roots {count:,}, serial",
            shapes.write(folder / str(count), shapes.terraform_roots(count)),
            "--jobs=1",
        )
        for count in _sizes(is_small=is_small)
    )
    yield Comparison(few, [(many, 2)], measure="megabytes")


def small_check(folder: Path, *, is_small: bool) -> Iterator[Comparison]:
    """Compare small checks with the start of Python."""
    triangle = (CHECKOUT / "examples" / "triangle" / "topology.yaml").read_text(encoding="utf-8")
    inputs = {
        "triangle": {"topology.yaml": triangle},
        "two Mosquitto brokers": shapes.bridged_pair(),
        "one Terraform root": shapes.terraform_roots(1),
    }
    limits = [(check(f"small check, {name}", shapes.write(folder / name, files)), 25) for name, files in inputs.items()]
    yield Comparison(
        Command("python -c pass", ["-c", "pass"], folder), limits, runs=1 if is_small else SMALL_CHECK_RUNS
    )


ROWS = {
    row.__name__: row
    for row in (
        typo_fleet,
        standby_chain,
        streams,
        terraform_edit,
        terraform_base,
        broken_everywhere,
        terraform_memory,
        small_check,
    )
}


def _commit(repository: Path) -> None:
    git = ["git", "-c", "user.name=bench", "-c", "user.email=bench@example.invalid"]
    environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    for words in (["init"], ["add", "--all"], ["commit", "--message", "base"]):
        subprocess.run([*git, *words], cwd=repository, env=environment, check=True, capture_output=True)


def _sizes(*, is_small: bool) -> tuple[int, int]:
    return (2, 20) if is_small else (100, 1000)


def execute(command: Command) -> Result:
    """Run a command once, with the momlint of this checkout and cached bytecode."""
    if command.prepare:
        command.prepare()
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT)}
    for name in ("PYTHONDONTWRITEBYTECODE", "MOMLINT_NO_CACHE"):
        environment.pop(name, None)
    words = [sys.executable, *command.arguments]
    with tempfile.TemporaryFile("w+", encoding="utf-8") as output:
        with subprocess.Popen(words, cwd=command.folder, env=environment, stdout=output, stderr=output) as process:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        return Result(process.returncode, output.read(), usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def verified(command: Command) -> Result:
    """Run a command once. Exit if its verdict is not the expected one."""
    result = execute(command)
    has_verdict = f"\n{command.verdict}" in f"\n{result.output}"
    if result.exit_code != command.exit_code or not has_verdict:
        raise SystemExit(
            f"{command.title}: unexpected result, with exit code {result.exit_code}\n{result.output[-2000:]}"
        )
    return result


def report_ratios(comparison: Comparison, runs: int) -> None:
    """Run the commands of a comparison in turn, and print their medians and ratios."""
    rounds = [[verified(command) for command in comparison.commands] for _ in range(runs * comparison.runs)]
    baseline, *medians = (
        statistics.median(getattr(result, comparison.measure) for result in results)
        for results in zip(*rounds, strict=True)
    )
    unit = "CPU s" if comparison.measure == "seconds" else "MB"
    print(f"{comparison.baseline.title:40}{baseline:9.2f} {unit}")
    for (command, limit), median in zip(comparison.limits, medians, strict=True):
        ratio = median / baseline
        mark = "  above the limit" if ratio > limit else ""
        print(f"{command.title:40}{median:9.2f} {unit:6}{ratio:7.2f}{limit:7g}{mark}", flush=True)


@contextlib.contextmanager
def busy_loops() -> Iterator[None]:
    """Keep processes spinning while the block runs."""
    with contextlib.ExitStack() as stack:
        for _ in range(BUSY_LOOPS):
            process = stack.enter_context(subprocess.Popen([sys.executable, "-c", _BUSY_LOOP]))
            stack.callback(process.kill)
        yield


def count_changed_reports(comparisons: Sequence[Comparison], examples: Sequence[Path]) -> int:
    """Run each command without and with load. Print the differences, and return the number of changed reports."""
    commands = [command for comparison in comparisons for command in comparison.commands]
    quiet = [*map(verified, commands)]
    # Some examples show a fault, so any verdict is accepted.
    example_checks = [check(f"examples/{folder.name}", folder) for folder in examples]
    quiet += map(execute, example_checks)
    changed = 0
    with busy_loops():
        for command, before in zip([*commands, *example_checks], quiet, strict=True):
            difference = [*difflib.unified_diff(_lines(before), _lines(execute(command)), "quiet", "busy", lineterm="")]
            print(f"{command.title:40}{'differs' if difference else 'same'}", *difference, sep="\n", flush=True)
            if difference:
                changed += 1
    return changed


def _lines(result: Result) -> list[str]:
    return [*result.output.splitlines(), f"exit code {result.exit_code}"]


def main() -> None:
    """Print the table, or compare the reports under load."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", help="run only these rows; with --busy, `examples` is a row")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--small", action="store_true", help="use small inputs")
    parser.add_argument("--busy", action="store_true", help="compare the reports with those under load")
    options = parser.parse_args()
    known = [*ROWS, "examples"] if options.busy else [*ROWS]
    if unknown := [name for name in options.rows if name not in known]:
        parser.error(f"unknown row {', '.join(unknown)}; choose from {', '.join(known)}")
    chosen = options.rows or known
    with tempfile.TemporaryDirectory() as temporary:
        comparisons = [
            comparison
            for name, row in ROWS.items()
            if name in chosen
            for comparison in row(Path(temporary) / name, is_small=options.small)
        ]
        if options.busy:
            examples = sorted(path for path in (CHECKOUT / "examples").iterdir() if path.is_dir())
            if changed := count_changed_reports(comparisons, examples if "examples" in chosen else []):
                raise SystemExit(f"{changed} of the reports changed under load")
            return
        print(f"{f'medians of {options.runs}':56}{'ratio':>7}{'limit':>7}")
        for comparison in comparisons:
            report_ratios(comparison, options.runs)


if __name__ == "__main__":
    main()
