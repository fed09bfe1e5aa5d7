"""Run the real parsers, each in a network namespace without a route out.

Each function returns the broker's version, and for each file the reason for refusing it or an empty string.
"""

from __future__ import annotations

import re
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path

from tests.brokers.edits.namespaces import outer_namespace
from tests.brokers.mosquitto import installed_version
from tests.brokers.processes import program
from tests.support.jars import class_path, jar_folder
from tests.support.timing import HANG_SECONDS

_HERE = Path(__file__).parent


def kafka(jars: str, files: Sequence[Path]) -> tuple[str, list[str]]:
    """Build a ``KafkaConfig`` from each file, in one JVM."""
    (server,) = jar_folder(jars).glob("kafka_2.*.jar")
    java = [program("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", class_path(jars)]
    return server.stem.partition("-")[2], _lines([*java, _HERE / "KafkaParser.java"], files)


def rabbitmq(files: Sequence[Path]) -> tuple[str, list[str]]:
    """Translate each file with the schemas of all bundled plugins, in one Erlang VM."""
    prefix = Path(program("rabbitmq-server")).parent.parent
    library = max(prefix.glob("lib/rabbitmq/**/plugins/rabbit_common-*"))
    command = [program("escript"), _HERE / "rabbitmq_parser.escript", library.parent]
    return library.name.partition("-")[2], _lines(command, files)


def nats(files: Sequence[Path]) -> tuple[str, list[str]]:
    """Run ``nats-server -t`` on each file."""
    server = [*outer_namespace(), program("nats-server")]
    reasons = []
    for file in files:
        result = subprocess.run(
            [*server, "-t", "-c", file],
            cwd=file.parent,
            capture_output=True,
            text=True,
            timeout=HANG_SECONDS,
            check=False,
        )
        reasons.append(f"{result.stderr.strip()} (exit {result.returncode})" if result.returncode else "")
    return subprocess.check_output([*server, "-v"], text=True).split()[-1].lstrip("v"), reasons


def mosquitto(files: Sequence[Path]) -> tuple[str, list[str]]:
    """Start Mosquitto with each file, because version 2.0 cannot only parse one."""
    server = [*outer_namespace(), program("mosquitto"), "-v", "-c"]
    return installed_version(), [_mosquitto_refusal(server, file) for file in files]


def _mosquitto_refusal(server: list[str], file: Path) -> str:
    log = []
    with subprocess.Popen([*server, file], cwd=file.parent, stderr=subprocess.PIPE, text=True) as process:
        timer = threading.Timer(HANG_SECONDS, process.kill)
        timer.start()
        try:
            for line in process.stderr:
                if re.search(r"mosquitto version \S+ running", line):
                    return ""
                log.append(line.strip())
            return f"{' '.join(log[-2:])} (exit {process.wait()})"
        finally:
            timer.cancel()
            process.kill()


def _lines(command: list[str | Path], files: Sequence[Path]) -> list[str]:
    result = subprocess.run(
        [*outer_namespace(), *command, *files],
        cwd=files[0].parent,
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS + len(files),
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return result.stdout.splitlines()
