"""Deploys a proved Kafka design on real brokers and MirrorMakers, from its keys and its settings alone."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase, translate
from typing import Any

from tests.brokers.kafka import KAFKA_4, Console, running
from tests.brokers.mirrormaker import MIRROR, run_mirrormaker
from tests.brokers.proved_designs import DesignedLink, ProvedDesign
from tests.brokers.rabbitmq_cluster import wait_until
from tests.support.timing import stretched

#: The groups and the transactional ids of each topic. Their state lies in different partitions of Kafka's own topics.
CLIENTS = 8
#: How long one attempt of a client may take. A client that must succeed tries again.
_ATTEMPT_SECONDS = 30
#: How long a client that is expected to fail may take on an idle machine.
_FAILING_SECONDS = 15
_MEMORY_AND_TIMEOUTS = {"log.cleaner.dedupe.buffer.size": 4_000_000, "group.initial.rebalance.delay.ms": 0}
_MIRROR_TIMEOUTS = {"scheduled.rebalance.max.delay.ms": 0, "offset.flush.interval.ms": 2000}
_IDENTITY_POLICY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"


def _roles(design: ProvedDesign, server: str) -> list[str]:
    return design.servers[server].get("roles", ["broker", "controller"])


def _service(design: ProvedDesign, cluster: str, server: str) -> dict[str, Any]:
    """Return the Compose service of a server."""
    ids = {name: number for number, name in enumerate(design.clusters[cluster], 1)}
    roles = _roles(design, server)
    listeners = {"broker": "PLAINTEXT://:9092", "controller": "CONTROLLER://:9093"}
    voters = [f"{ids[name]}@{name}:9093" for name in ids if "controller" in _roles(design, name)]
    properties = {
        "node.id": ids[server],
        "process.roles": ",".join(roles),
        "listeners": ",".join(listeners[role] for role in roles),
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": ",".join(voters),
        **_MEMORY_AND_TIMEOUTS,
        **design.values("broker", cluster),
    }
    if "broker" in roles:
        properties["advertised.listeners"] = f"PLAINTEXT://{server}:9092"
    if "rack" in design.servers[server]:
        properties["broker.rack"] = design.servers[server]["rack"]
    environment = {f"KAFKA_{name.upper().replace('.', '_')}": str(value) for name, value in properties.items()}
    return {"image": KAFKA_4, "environment": environment}


def worker_of(link: DesignedLink, number: int) -> str:
    """Return the service of one of the MirrorMakers of a flow."""
    return f"mirror-{link.source}-{link.target}-{number}"


def _words(settings: Mapping[str, object]) -> str:
    return "".join(f" {name}={value}" for name, value in settings.items())


class KafkaSite:
    """The running servers of a design. Each client has the settings that `design` lists at the time."""

    def __init__(self, design: ProvedDesign, console: Console) -> None:
        self.design = design
        self.project = console.project
        self._console = console

    def create_topics(self) -> None:
        """Create the topics of the entries where they are published, and those to which the verdict gives replicas."""
        for cluster in self.design.clusters:
            brokers = [str(len(self._brokers(cluster)))]
            wait_until(lambda: self.require(cluster, "brokers") == brokers, "all brokers")  # noqa: B023 - used at once
            for topic, keys in self.design.topics.items():
                if cluster in keys["publishers"]:
                    stated = {"replication.factor": "replicas", "min.insync.replicas": "min_insync_replicas"}
                    settings = {name: keys[key] for name, key in stated.items() if key in keys}
                    self.require(cluster, f"create {topic}{_words(settings)}")
            for topic in self.design.names_at("topic", cluster):
                settings = self.design.values("topic", topic, cluster)
                if topic in self.design.topics or "replication.factor" in settings:
                    self.require(cluster, f"create {topic}{_words(settings)}")

    def start_mirrors(self, workers: int = 1, links: Sequence[DesignedLink] | None = None) -> None:
        """Start the dedicated MirrorMakers of each flow, or of some `links`."""
        for link in self.design.links if links is None else links:
            flow = f"{link.source}->{link.target}"
            filters = link.keys.get("topics", ["*"])
            properties = {
                "clusters": f"{link.source}, {link.target}",
                f"{link.source}.bootstrap.servers": self._addresses(link.source),
                f"{link.target}.bootstrap.servers": self._addresses(link.target),
                f"{flow}.enabled": "true",
                f"{flow}.topics": ", ".join(translate(glob)[4:-3].replace("\\", "\\\\") for glob in filters),
                **({"replication.policy.class": _IDENTITY_POLICY} if link.keys.get("kind") == "identity" else {}),
                **_MIRROR_TIMEOUTS,
                **self.design.values("mirror", link.id),
            }
            text = "".join(f"{name} = {value}\n" for name, value in properties.items())
            for number in range(workers):
                run_mirrormaker(self._console, text, worker_of(link, number))

    def configure_mirrored_topics(self) -> None:
        """Wait until MirrorMaker has created each topic with settings, and apply those."""
        for cluster in self.design.clusters:
            self.configure_topics(cluster)

    def configure_topics(self, cluster: str) -> None:
        """Wait until one cluster has each topic with settings, and apply those."""
        for topic in self.design.names_at("topic", cluster):
            settings = self.design.values("topic", topic, cluster)
            settings.pop("replication.factor", None)
            self.require(cluster, f"configure TOPIC {topic}{_words(settings)}")

    def kill(self, services: Iterable[str]) -> None:
        """Kill servers or MirrorMakers."""
        processes = [self.project.processes[name] for name in services]
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()

    def replicas(self, cluster: str, topic: str) -> list[str]:
        """Wait until all replicas of a topic are in sync, and return their servers."""
        return [self.design.clusters[cluster][int(id_) - 1] for id_ in self.require(cluster, f"in-sync {topic}")]

    def writes(self, topic: str, value: str) -> list[str]:
        """Return the command that writes a record."""
        return [f"write {topic} {value}{_words(self.design.values('producer', topic))}"]

    def transactions(self, topic: str, value: str) -> list[str]:
        """Return the commands that write a record in a transaction of each client."""
        (write,) = self.writes(topic, value)
        return [f"{write} transactional.id={topic}-writer-{number}" for number in range(CLIENTS)]

    def groups(self, cluster: str, topic: str, name: str = "group") -> list[str]:
        """Return the commands by which each consumer group of an entry reads all that it has not yet committed."""
        settings = self._consumer_settings(topic, of_share_groups=False)
        topics = self._subscribed(cluster, topic)
        return [f"read {topics} group.id={topic}-{name}-{number}{_words(settings)}" for number in range(CLIENTS)]

    def shared(self, cluster: str, topic: str, expected: Collection[str], name: str = "share") -> set[str]:
        """Let each share group of an entry try to get some records. Return those that all of them have got."""
        commands = self._share_groups(cluster, topic, name)
        return set.intersection(*self._shared_records(cluster, commands, [{*expected}] * CLIENTS, _failing_seconds()))

    def require_shared(self, cluster: str, topic: str, expected: Collection[str], name: str = "share") -> None:
        """Wait until each share group of an entry has got some records."""
        commands = self._share_groups(cluster, topic, name)
        missing = [{*expected} for _ in commands]

        def has_all() -> bool:
            got = self._shared_records(cluster, commands, missing, _ATTEMPT_SECONDS)
            for own, records in zip(missing, got, strict=True):
                own.difference_update(records)
            return not any(missing)

        wait_until(has_all, f"the share groups of {topic}")

    def join_share_groups(self, cluster: str, topic: str) -> None:
        """Write records until each share group has acknowledged one. Only then has it saved its position."""
        waiting = self._share_groups(cluster, topic, "share")

        def have_joined() -> bool:
            waiting[:] = self._without_probe(cluster, topic, waiting, _ATTEMPT_SECONDS // 2)
            return not waiting

        wait_until(have_joined, f"the share groups of {topic}")

    def failing_share_groups(self, cluster: str, topic: str) -> int:
        """Write records for a while, and count the share groups that cannot acknowledge any."""
        return len(self._without_probe(cluster, topic, self._share_groups(cluster, topic, "share"), _failing_seconds()))

    def records(self, cluster: str, topic: str) -> set[str]:
        """Return all records in the topics that the subscribers of an entry read at a cluster."""
        topics = self._subscribed(cluster, topic)
        return {*self.require(cluster, f"read {topics}")} if topics else set()

    def require(self, cluster: str, *commands: str) -> list[str]:
        """Repeat some commands until each has succeeded. Return the results that all of them have."""
        results: dict[str, list[str]] = {}

        def have_succeeded() -> bool:
            waiting = [command for command in commands if command not in results]
            for command, answer in zip(waiting, self._run(cluster, waiting, _ATTEMPT_SECONDS), strict=True):
                if answer[0] == "ok":
                    results[command] = answer[1:]
            return len(results) == len(commands)

        wait_until(have_succeeded, f"{commands[0]} at {cluster}")
        return [word for word in results[commands[0]] if all(word in result for result in results.values())]

    def failures(self, cluster: str, commands: Sequence[str]) -> int:
        """Try some commands once, and count those that fail."""
        return sum(answer[0] != "ok" for answer in self._run(cluster, commands, _failing_seconds()))

    def _share_groups(self, cluster: str, topic: str, name: str) -> list[str]:
        groups = [f"{topic}-{name}-{number}" for number in range(CLIENTS)]
        if settings := self._consumer_settings(topic, of_share_groups=True):
            self.require(cluster, *(f"configure GROUP {group}{_words(settings)}" for group in groups))
        topics = self._subscribed(cluster, topic)
        return [f"share {topics} group.id={group}" for group in groups]

    def _without_probe(self, cluster: str, topic: str, groups: Sequence[str], seconds: int) -> list[str]:
        """Run some share groups beside a producer. Return the commands of those that get none of its records."""
        _, *answers = self._run(cluster, [f"repeat {topic} probe", *(f"{group} probe" for group in groups)], seconds)
        return [group for group, answer in zip(groups, answers, strict=True) if "probe" not in answer]

    def _shared_records(
        self, cluster: str, commands: Sequence[str], expected: Sequence[set[str]], seconds: int
    ) -> list[set[str]]:
        lines = [" ".join([command, *own]) for command, own in zip(commands, expected, strict=True)]
        return [{*answer[1:]} for answer in self._run(cluster, lines, seconds)]

    def _consumer_settings(self, topic: str, *, of_share_groups: bool) -> dict[str, str]:
        settings = self.design.values("consumer", self.design.subscribed(topic))
        return {name: value for name, value in settings.items() if name.startswith("share.") == of_share_groups}

    def _subscribed(self, cluster: str, topic: str) -> str:
        pattern = self.design.subscribed(topic)
        return ",".join(name for name in self.require(cluster, "topics") if fnmatchcase(name, pattern))

    def _run(self, cluster: str, commands: Sequence[str], seconds: int) -> list[list[str]]:
        line = ";".join(f"{self._addresses(cluster)} {seconds} {command}" for command in commands)
        (answers,) = self._console.ask([line])
        return [answer.split() for answer in answers.split(";")]

    def _brokers(self, cluster: str) -> list[str]:
        return [server for server in self.design.clusters[cluster] if "broker" in _roles(self.design, server)]

    def _addresses(self, cluster: str) -> str:
        return ",".join(f"{server}:9092" for server in self._brokers(cluster))


def _failing_seconds() -> int:
    return min(round(stretched(_FAILING_SECONDS)), 4 * _FAILING_SECONDS)


@contextmanager
def deployed(design: ProvedDesign) -> Iterator[KafkaSite]:
    """Run the servers of a design with their topics. The test starts the MirrorMakers, at most two for each flow."""
    services = {}
    for cluster, servers in design.clusters.items():
        services |= {server: _service(design, cluster, server) for server in servers}
    for link in design.links:
        services |= {worker_of(link, number): MIRROR["mirror"] for number in range(2)}
    with running(services, "KafkaClients.java") as console:
        site = KafkaSite(design, console)
        site.create_topics()
        yield site
