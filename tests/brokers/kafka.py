"""Start real Kafka clusters, and send them the commands of ``KafkaConsole.java``."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from tests.brokers.edits.kafka_images import Launch
from tests.brokers.edits.kafka_project import Project, created
from tests.brokers.java import JavaProgram
from tests.support.timing import HANG_SECONDS

KAFKA_3, KAFKA_4 = "apache/kafka:3.9.2", "apache/kafka:4.4.0"
_CONSOLE = "console"
_ANSWER = re.compile(r"progress: (.*)\n")


def cluster(*hosts: str, image: str = KAFKA_4, **settings: object) -> dict[str, Any]:
    """Return the Compose services of a cluster. `settings` are further variables, without ``KAFKA_``."""
    services = {}
    for node_id, host in enumerate(hosts, 1):
        variables = {
            "NODE_ID": node_id,
            "PROCESS_ROLES": "broker,controller",
            "LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
            "ADVERTISED_LISTENERS": f"PLAINTEXT://{host}:9092",
            "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "CONTROLLER_QUORUM_VOTERS": ",".join(f"{number}@{voter}:9093" for number, voter in enumerate(hosts, 1)),
            "OFFSETS_TOPIC_REPLICATION_FACTOR": len(hosts),
            "OFFSETS_TOPIC_NUM_PARTITIONS": 1,
            "GROUP_INITIAL_REBALANCE_DELAY_MS": 0,
            **settings,
        }
        environment = {f"KAFKA_{name}": str(value) for name, value in variables.items()}
        services[host] = {"image": image, "environment": environment}
    return services


def compose_file(services: Mapping[str, Any]) -> dict[str, str]:
    """Return the Compose file of some services, by its name."""
    return {"compose.yaml": yaml.safe_dump({"services": services})}


class Console:
    """A client in a container of its own. `source` names its program."""

    def __init__(self, project: Project, source: str) -> None:
        self.project = project
        program = JavaProgram(Path(__file__).with_name(source), "kafka-4")
        self._process = project.run(_CONSOLE, Launch(program), stdin=subprocess.PIPE)

    def ask(self, commands: Iterable[str]) -> list[str]:
        """Return the answer to each command."""
        lines = list(commands)
        answers = self.attempt(lines, HANG_SECONDS)
        assert len(answers) == len(lines), self.project.complaints()
        return answers

    def require(self, commands: Iterable[str]) -> None:
        """Run commands that must succeed."""
        answers = self.ask(commands)
        assert set(answers) <= {"ok"}, answers

    def attempt(self, commands: list[str], seconds: float) -> list[str]:
        """Return the answers until a command is stuck for `seconds`. A stuck console takes no further commands."""
        first = len(self._answers())
        self._process.stdin.writelines(f"{command}\n" for command in commands)
        self._process.stdin.flush()
        end = first + len(commands)
        self.project.wait(lambda: len(self._answers()) == end or not self.project.is_running(_CONSOLE), seconds)
        assert self.project.is_running(_CONSOLE), self.project.complaints()
        return self._answers()[first:]

    def _answers(self) -> list[str]:
        return _ANSWER.findall(self.project.log(_CONSOLE))


@contextmanager
def running(services: Mapping[str, Any], source: str = "KafkaConsole.java") -> Iterator[Console]:
    """Run the servers among some Compose services for the duration of the block."""
    with created(compose_file({**services, _CONSOLE: {"image": "console:1"}})) as project:
        assert project.start_servers(HANG_SECONDS), project.complaints()
        yield Console(project, source)
        # A test may have stopped the other servers.
        project.archive_classes(project.servers[-1])
