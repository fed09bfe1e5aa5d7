"""Time checks of real repositories, and compare them with those of another version of momlint.

    python -m bench.deployments.checkouts --before OTHER_CHECKOUT REPOSITORY...
    python -m bench.deployments.checkouts --edits 20 REPOSITORY...

Each repository is copied first. The table gives CPU seconds, with child processes, for a check with an empty cache, for
the hook after an edit of a source file and after adding a copy of it, and for a check after an edit of a deployment.
Each edit appends a blank line.
`shop` is a cold check of tests/journeys/shop, timed beside each repository. `MB` is the peak memory of the cold check,
but never less than that of this program.

With --edits, it times nothing. It edits, adds, renames and deletes random files, and fails if a cached report differs
from the uncached one.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from momlint.base.recording import TICK_NANOSECONDS
from momlint.readers.inputs.discovery.discover import discover

CHECKOUT = Path(__file__).resolve().parents[2]

_CHECK = ("check", "--format", "json", "--timeout", "900")
_HOOK = ("check", "--force-exclude", "--changed", "--timeout", "900")
_SOURCES = (".go", ".java", ".kt", ".scala", ".py", ".rb", ".js", ".ts", ".tsx", ".cs", ".rs")


class Measurement(NamedTuple):
    """The cost and the result of one command."""

    seconds: float
    megabytes: float
    exit_code: int
    output: bytes


def measure(version: Path, repository: Path, cache: Path, *arguments: str) -> Measurement:
    """Run the momlint of the checkout `version`. Raise `CalledProcessError` if it crashes."""
    environment = {**os.environ, "PYTHONPATH": str(version), "XDG_CACHE_HOME": str(cache)}
    for name in ("PYTHONDONTWRITEBYTECODE", "MOMLINT_NO_CACHE"):
        environment.pop(name, None)
    time.sleep(2 * TICK_NANOSECONDS / 1e9)  # The cache does not trust a file that has only just changed.
    command = [sys.executable, "-P", "-m", "momlint", *arguments]
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen(command, env=environment, cwd=repository, stdout=output, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in range(4):
            raise subprocess.CalledProcessError(process.returncode, command)
        output.seek(0)
        return Measurement(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, process.returncode, output.read())


def files_in(repository: Path) -> list[Path]:
    """Return the regular files outside ``.git``."""
    files = (file for file in repository.rglob("*") if file.is_file() and not file.is_symlink())
    return sorted(file for file in files if ".git" not in file.parts)


def inputs_in(repository: Path) -> list[Path]:
    """Return the regular files that momlint's search finds."""
    return [file for file in map(Path, discover([str(repository)]).files) if not file.is_symlink()]


def files_to_edit(repository: Path) -> tuple[Path, Path]:
    """Choose a source file, or else a document, and an input. The repository's name seeds the choice."""
    chance, inputs = random.Random(repository.name), inputs_in(repository)
    others = sorted({*files_in(repository)} - {*inputs})
    sources = [file for file in others if file.suffix in _SOURCES]
    documents = [file for file in others if file.suffix in (".md", ".rst", ".adoc")]
    return chance.choice(sources or documents or others), chance.choice(inputs or others)


def time_version(version: Path, repository: Path, cache: Path, edited: tuple[Path, ...]) -> dict[str, float]:
    """Return the columns of one version. Without `edited` files, it times only the cold checks."""
    shop = measure(version, CHECKOUT / "tests/journeys/shop", cache, "check")
    cold = measure(version, repository, cache, *_CHECK)
    columns = {"shop": shop.seconds, "cold": cold.seconds, "MB": cold.megabytes}
    if edited:
        source, deployment = edited
        hook = (*_HOOK, str(source.relative_to(repository)))
        measure(version, repository, cache, *hook)
        source.write_bytes(source.read_bytes() + b"\n")
        columns["unrelated"] = measure(version, repository, cache, *hook).seconds
        added = shutil.copy(source, source.with_name(f"added-{source.name}"))
        columns["added"] = measure(version, repository, cache, *hook).seconds
        os.unlink(added)
        deployment.write_bytes(deployment.read_bytes() + b"\n")
        columns["edited"] = measure(version, repository, cache, *_CHECK).seconds
        columns["deployments"] = json.loads(cold.output)["summary"]["deployments"]
    return columns


def change(repository: Path, inputs: list[Path], chance: random.Random) -> str:
    """Make one random change, and describe it. Half of them concern an input, or give another file its content."""
    files = files_in(repository)
    inputs = [file for file in inputs if file.exists()] or files
    file = chance.choice(chance.choice([files, inputs]))
    action = chance.choice(["edit", "edit", "overwrite", "add", "rename", "delete"])
    if action == "edit":
        lines = file.read_bytes().splitlines(keepends=True) or [b"\n"]
        lines[chance.randrange(len(lines))] = chance.choice([b"", chance.choice(lines)])
        file.write_bytes(b"".join(lines))
    elif action == "overwrite":
        similar = [other for other in inputs if other.suffix == file.suffix]
        file.write_bytes(chance.choice(similar or inputs).read_bytes())
    elif action == "add":
        added = chance.choice(files).with_name(f"new{chance.randrange(10**9)}-{file.name}")
        added.write_bytes(file.read_bytes())
    elif action == "rename":
        file.rename(file.with_name(f"renamed-{file.name}"))
    else:
        file.unlink()
    return f"{action} {file.relative_to(repository)}"


def count_differences(repository: Path, cache: Path, edits: int) -> int:
    """Return the number of random changes after which the cache changes the result."""
    chance, inputs, differences = random.Random(repository.name), inputs_in(repository), 0
    measure(CHECKOUT, repository, cache, *_CHECK)
    for _ in range(edits):
        description = change(repository, inputs, chance)
        cached = measure(CHECKOUT, repository, cache, *_CHECK)
        uncached = measure(CHECKOUT, repository, cache, *_CHECK, "--no-cache")
        if (cached.exit_code, cached.output) != (uncached.exit_code, uncached.output):
            print(f"{repository.name}: differs after: {description}")
            differences += 1
    print(f"{repository.name}: {edits - differences} of {edits} reports are equal", flush=True)
    return differences


def _print_row(name: str, version: str, columns: dict[str, float]) -> None:
    print(f"{name:46}{version:8}", *(f"{title} {value:<7.4g}" for title, value in columns.items()), flush=True)


def main() -> int:
    """Print the table, or the differences."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("repositories", nargs="+", type=Path)
    parser.add_argument("--before", type=Path, help="a checkout of the other version")
    parser.add_argument("--cold-before", action="store_true", help="time only the cold checks of the other version")
    parser.add_argument("--edits", type=int, help="the number of random changes in each repository")
    options = parser.parse_args()
    before = options.before and options.before.resolve()
    for version in filter(None, (CHECKOUT, before)):
        subprocess.run([sys.executable, "-m", "compileall", "-q", "momlint"], cwd=version, check=True)
    ratios, differences = [], 0
    for original in options.repositories:
        with tempfile.TemporaryDirectory() as temporary:
            name, folder = original.resolve().name, Path(temporary)
            repository = shutil.copytree(original, folder / "copy" / name, symlinks=True)
            if options.edits:
                differences += count_differences(repository, folder / "cache", options.edits)
                continue
            edited = files_to_edit(repository)
            now = time_version(CHECKOUT, repository, folder / "now", edited)
            _print_row(name, "now", now)
            if before:
                earlier = time_version(before, repository, folder / "before", () if options.cold_before else edited)
                _print_row(name, "before", earlier)
                ratios.append(now["cold"] / earlier["cold"])
    if ratios:
        print(f"The median ratio of the cold checks is {statistics.median(ratios):.2f}.")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
