"""Compile the tests' Java programs against a set of jars, and start them with little CPU time."""

from __future__ import annotations

import fcntl
import hashlib
import os
import subprocess
import tempfile
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.brokers.processes import program
from tests.support.jars import class_path, jar_folder
from tests.support.timing import HANG_SECONDS

#: These programs run for seconds, so compiling their code costs more than it saves.
_OPTIONS = (
    "-XX:TieredStopAtLevel=1",
    "-XX:CompileThresholdScaling=5",
    "-XX:+UseSerialGC",
    "-XX:-UsePerfData",
    "-Xmx1g",
    "-Xmn24m",
    "-XX:MetaspaceSize=128m",
)


def java() -> Path:
    """Return the path of the JVM, without symbolic links."""
    return Path(program("javac")).resolve().with_name("java")


class JavaProgram:
    """A source file with a main class. Its build is kept beside the set of jars `jars`, for later test runs."""

    def __init__(self, source: Path, jars: str) -> None:
        self._main_class = source.stem
        digest = hashlib.sha256(f"{java()} {class_path(jars)} {source.read_text()}".encode()).hexdigest()
        self._build = jar_folder(jars) / "builds" / f"{source.stem}-{digest[:12]}"
        self._build.mkdir(parents=True, exist_ok=True)
        self._archive = self._build / "classes.jsa"
        jar = self._build / "program.jar"
        self._class_path = f"{jar}{os.pathsep}{class_path(jars)}"
        with self._lock():
            if not jar.exists():
                _compile(source, class_path(jars), jar)

    def command(self, *options: str, class_list: str | None = None) -> list[str]:
        """Return the command that runs the program. Without an archive, it lists its classes in `class_list`."""
        sharing = []
        if self._archive.exists():
            sharing.append(f"-XX:SharedArchiveFile={self._archive}")
        elif class_list:
            sharing.append(f"-XX:DumpLoadedClassList={class_list}")
        return [str(java()), *_OPTIONS, *sharing, *options, "-cp", self._class_path, self._main_class]

    def archive_classes(self, class_list: Path) -> None:
        """Archive the classes that a typical run loaded, so that later runs neither parse nor verify them."""
        with self._lock():
            if self._archive.exists():
                return
            # A program that still runs may have written part of a line.
            complete_list = self._build / "classes.txt"
            complete_list.write_text(class_list.read_text().rpartition("\n")[0] + "\n")
            unfinished = self._archive.with_suffix(".part")
            files = [f"-XX:SharedClassListFile={complete_list}", f"-XX:SharedArchiveFile={unfinished}"]
            output_of([str(java()), *_OPTIONS, "-Xshare:dump", *files, "-cp", self._class_path])
            unfinished.rename(self._archive)

    @contextmanager
    def _lock(self) -> Iterator[None]:
        with (self._build / "lock").open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield


def output_of(command: list[str]) -> str:
    """Run a command that must succeed, and return its standard output."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    assert result.returncode == 0, result.stdout[-2000:] + result.stderr[-4000:]
    return result.stdout


def _compile(source: Path, libraries: str, jar: Path) -> None:
    """Compile to a jar, because the JVM archives no classes from folders."""
    with tempfile.TemporaryDirectory() as classes:
        compiler = [program("javac"), *(f"-J{option}" for option in _OPTIONS), "-proc:none"]
        output_of([*compiler, "-cp", libraries, "-d", classes, str(source)])
        unfinished = jar.with_suffix(".part")
        with zipfile.ZipFile(unfinished, "w") as archive:
            for path in sorted(Path(classes).iterdir()):
                archive.write(path, path.name)
        unfinished.rename(jar)
