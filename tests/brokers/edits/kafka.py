"""Edit working Kafka deployments, and observe whether real servers deliver from the producer to the consumer.

An edit changes or adds one setting of a server or a client, but never removes a client's topic or group. A quarter of
the seeds have three servers. A message is lost if a client fails, no server runs, or nothing progresses for 10 seconds,
without waits for a processor.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from tests.brokers.edits.containers import UntranslatableError
from tests.brokers.edits.generation import working_files
from tests.brokers.edits.kafka_edits import edited
from tests.brokers.edits.kafka_images import CONSUMER_TOPIC, PRODUCER_TOPIC
from tests.brokers.edits.kafka_project import STUCK_SECONDS, Project, created
from tests.brokers.edits.records import Delivery, Deployment, Observation

#: The requirement of every working deployment.
TOPIC = "orders"
_TOPOLOGY = f"""\
momlint: 1
deployment: .
topics:
  {TOPIC}:
    publishers: [{{client: till}}]
    subscribers: [{{client: ledger}}]
"""
#: The first pattern that matches a failed client's log gives the condition that failed.
_CLIENT_FAULTS = {
    "login": re.compile(r"Authentication|Sasl\w*Exception|JAAS|LoginException|LoginModule|serviceName"),
    "permission": re.compile(r"AuthorizationException"),
    "connect": re.compile(r"UnknownHost|could not be established|disconnected|bootstrap\.servers|security\.protocol"),
}


def working() -> list[Deployment]:
    """Return the deployments before any edit."""
    return [
        Deployment(seed, base, "no edit", {**files, "topology.yaml": _TOPOLOGY})
        for seed, (base, files) in enumerate(working_files("kafka").items())
    ]


def deployment(seed: int) -> Deployment:
    """Return the edited deployment of a seed. Every fourth seed has three servers."""
    bases = [base for base in working() if base.base.startswith("three") == (seed % 4 == 3)]
    return edited(seed, bases[seed // 4 % len(bases)])


def observe(deployments: Iterable[Deployment], patience: float = 1.0) -> Iterator[Observation]:
    """Start the servers of each deployment, then its producers, and then its consumers."""
    for current in deployments:
        try:
            with created(current.files) as project:
                observation = _observation(project, STUCK_SECONDS * patience)
        except UntranslatableError as error:
            observation = Observation((), {}, skipped=str(error))
        yield observation


def _observation(project: Project, seconds: float) -> Observation:
    if not project.servers:
        raise UntranslatableError("no service runs apache/kafka")
    producers, consumers = _clients(project, PRODUCER_TOPIC), _clients(project, CONSUMER_TOPIC)
    project.start_servers(seconds)
    failed_client = next((name for name in (*producers, *consumers) if not _succeeds(project, name, seconds)), None)
    started = {name: project.is_serving(name) for name in project.servers}
    failed = []
    if not all(started.values()):
        failed.append("start")
    elif failed_client and set(producers.values()) != set(consumers.values()):
        failed.append("filter")
    elif failed_client:
        log = project.log(failed_client)
        failed.append(next((condition for condition, fault in _CLIENT_FAULTS.items() if fault.search(log)), "accept"))
    elif consumers:
        project.archive_classes(project.servers[-1])
        project.archive_classes(next(iter(consumers)))
    deliveries = tuple(
        Delivery(TOPIC, producer, consumer, has_arrived=failed_client is None)
        for producer in producers
        for consumer in consumers
    )
    summary = [f"{failed_client} does not finish"] if failed_client else []
    return Observation(deliveries, started, tuple(failed), (*summary, *project.complaints()))


def _clients(project: Project, variable: str) -> dict[str, str]:
    """Return the topic of each service that has a variable."""
    services = project.services.values()
    return {service.name: service.environment[variable] for service in services if variable in service.environment}


def _succeeds(project: Project, client: str, seconds: float) -> bool:
    """Run a client until it exits, it is stuck, or no server is left."""

    def has_server() -> bool:
        return any(map(project.is_serving, project.servers))

    if not has_server():
        return False
    project.start(client)
    project.wait(lambda: not project.is_running(client) or not has_server(), seconds)
    return project.processes[client].poll() == 0
