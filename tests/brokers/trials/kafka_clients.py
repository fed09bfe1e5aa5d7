"""The Kafka clients of a trial. They are Kafka's own Java clients, in ``KafkaTrialClients.java``."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from itertools import count, permutations
from pathlib import Path

from momlint.plan.design import OPERATOR, application_login, link_login
from tests.brokers.java import JavaProgram
from tests.brokers.trials.clients import Attempt, Batch, Clients, Reader, Receipt
from tests.brokers.trials.credentials import Credentials
from tests.brokers.trials.images import (
    CLASS_LIST,
    REFRESH_SECONDS,
    RETENTION_CHECK_SECONDS,
    java_command,
    kafka_program,
    mirror_program,
    tools_program,
)
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import Promises, outage_seconds, subscribed
from tests.brokers.trials.running_project import CLIENTS, RunningProject
from tests.support.timing import HANG_SECONDS

_PRODUCER_TIMEOUTS = {
    "max.block.ms": 3000,
    "request.timeout.ms": 10_000,
    "delivery.timeout.ms": 30_000,
    "retry.backoff.ms": 500,
}
_CONSUMER_TIMEOUTS = {"metadata.max.age.ms": 3000, "session.timeout.ms": 20_000, "fetch.max.wait.ms": 2000}
_ADMIN_TIMEOUTS = {"request.timeout.ms": 10_000, "default.api.timeout.ms": 10_000}
_WORKER_PORT = 8083
#: An internal topic of a flow has the name of the cluster at its other end.
_FLOW_STATE = re.compile(r"mm2-(?P<kind>[a-z-]+)\.(?P<other>.+?)\.internal")
#: An old record expires this long after it is written, if its topic keeps records for just ``max_outage``.
_SPARE_SECONDS = 3600
#: A record may have 1 MiB, and the producer of a MirrorMaker task buffers 32 MiB.
_FILLER_BYTES, _FLOOD_BYTES = 900_000, 40_000_000


def _subscription(glob: str) -> str:
    """Return the name of a topic, or Java's regular expression for a filter with wildcards."""
    if not re.search(r"[*?]", glob):
        return glob
    return r"\Q" + glob.replace("*", r"\E.*\Q").replace("?", r"\E.\Q") + r"\E"


class KafkaClients(Clients):
    """Plain producers, and a consumer group for each subscriber."""

    patience_seconds = 240.0

    def __init__(self, promises: Promises, project: RunningProject) -> None:
        super().__init__(promises, project)
        self._program = JavaProgram(Path(__file__).with_name("KafkaTrialClients.java"), "kafka-4")
        self._names: dict[Reader, str] = {}
        self._open: set[Reader] = set()
        #: The new groups of durable entries that start at the latest record. They subscribe by finding that record.
        self._without_offsets: set[str] = set()
        self._has_received = False
        self._failures = 0
        self._topic_counts: list[str] = []
        self._counted_at = 0.0
        self._own_topics = (f"own{number}" for number in count())
        command = java_command(self._program) if isinstance(project, Project) else self._program.command()
        with project.log_path(CLIENTS).open("w") as log:
            streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            self._process = project.start_on_host(command, **streams)

    def services(self, server: str) -> list[str]:
        """Return the services of a server. A broker without members has one for each replica."""
        numbered = re.compile(rf"{re.escape(server)}-\d+", re.IGNORECASE)
        return super().services(server) or list(filter(numbered.fullmatch, self.project.services))

    def failing_services(self, servers: Collection[str]) -> list[str]:
        """Add one worker of each flow at the clusters of these servers. The verdict assumes only that another runs."""
        services = super().failing_services(servers)
        for flow in permutations(self.promises.brokers, 2):
            if any(server in servers for cluster in flow for server in self.promises.servers[cluster]):
                workers = self._workers(*flow)
                if len(workers) > 1:
                    services.append(workers[self._failures % len(workers)])
        self._failures += 1
        return services

    def link_sides(self, first: str, second: str) -> list[tuple[list[str], list[str]]]:
        """Separate the workers of each flow from its source."""
        sides = []
        for source, target in ((first, second), (second, first)):
            sides.append((self._workers(source, target), self.services_of(source)))
        return [(workers, servers) for workers, servers in sides if workers]

    def subscribe(self, readers: Collection[Reader]) -> bool:
        for reader in self._open.difference(readers):
            self._ask("close", self._names[reader])
        durable = {subscribed(entry) for entry in self.promises.entries if entry.durable}
        for reader in set(readers) - self._open:
            is_new = reader not in self._names
            name = self._names.setdefault(reader, f"reader-{len(self._names)}")
            listed = self.promises.client_settings("consumer", reader.filter, reader.broker)
            settings = {**listed, **_CONSUMER_TIMEOUTS, "group.id": name}
            if reader.filter is None:
                settings["auto.offset.reset"] = "earliest"
            elif is_new and reader.filter in durable and "auto.offset.reset" not in settings:
                self._without_offsets.add(name)
            self._start_reader(reader, settings)
        self._open = set(readers)
        # Probes show when the other readers work. Nothing would show that a wildcard has missed a leak.
        wildcards = {self._names[reader] for reader in readers if reader.filter is None}
        waiting = self._ask("waiting")
        self._without_offsets.intersection_update(waiting)
        return not self._without_offsets and wildcards.isdisjoint(waiting)

    def publish(self, batch: Batch, seconds: float) -> list[str]:
        listed = self.promises.client_settings("producer", batch.filter, batch.broker)
        settings = self._settings(batch.broker, {**listed, **self._producer_options(batch)})
        age = self._age_seconds(batch)
        return self._ask("publish", settings, str(round(seconds)), str(age), batch.topic, *batch.texts)

    def receive(self) -> list[Receipt]:
        readers = {name: reader for reader, name in self._names.items()}
        words = self._ask("receive")
        self._has_received |= bool(words)
        return [Receipt(readers[words[first]], *words[first + 1 : first + 3]) for first in range(0, len(words), 3)]

    def is_settled(self) -> bool:
        """Also wait until the flows create no more mirrors. A second path or a leak may need one."""
        topic_counts = []
        for broker in self.promises.brokers:
            brokers, *topic_count = self._ask("replicas", self._settings(broker, _ADMIN_TIMEOUTS, OPERATOR.name))
            if brokers != str(len(self._brokers_of(broker))):
                self.project.pause(2)
                return False
            topic_counts += topic_count
        if topic_counts != self._topic_counts:
            self._topic_counts, self._counted_at = topic_counts, self.project.now()
        if self.promises.links and self.project.now() < self._counted_at + 2 * REFRESH_SECONDS:
            self.project.pause(REFRESH_SECONDS / 2)
            return False
        return True

    def attempts(self) -> Iterator[Attempt]:
        for cluster in self.promises.brokers:
            yield from self._handshakes(cluster)
            yield from self._attempts_of_applications(cluster)
        for source, target in permutations(self.promises.brokers, 2):
            if self._workers(source, target):
                yield from self._attempts_of_flow(source, target)

    def attempts_of_removed(self, link: Credentials, topics: Sequence[str]) -> Iterator[Attempt]:
        """Also read the state of the flows. At its target, a flow could read only that."""
        for cluster in self.promises.brokers:
            for topic in (name for name in self._existing_topics(cluster) if name in topics or name.startswith("mm2-")):
                yield self._attempt(cluster, link.certificate.stem, "read", topic)

    def old_logins(self) -> Iterator[Attempt]:
        for cluster in self.promises.brokers:
            settings = self._settings(cluster, {**_ADMIN_TIMEOUTS, "security.protocol": "PLAINTEXT"})
            yield Attempt(f"a client without TLS lists the topics of {cluster}", partial(self._lists_topics, settings))

    def _lists_topics(self, settings: str) -> bool:
        names = self._ask("topics", settings)
        self._ask("disconnect")
        return bool(names)

    def disconnect(self) -> None:
        super().disconnect()
        self._ask("disconnect")

    def _handshakes(self, cluster: str) -> Iterator[Attempt]:
        """Yield the attempts at each listener of each server."""
        login = application_login(cluster).name
        for server in self.services_of(cluster):
            (settings,) = (path for path in self.project.mounted_files(server) if path.suffix == ".properties")
            listeners = re.search(r"(?m)^listeners=(.*)", settings.read_text())[1]
            for port in re.findall(r":(\d+)", listeners):
                yield from self.handshakes(server, int(port), login, self.application(cluster))

    def _attempts_of_applications(self, cluster: str) -> Iterator[Attempt]:
        attempt = partial(self._attempt, cluster, application_login(cluster).name)
        yield Attempt(f"an application uses its own topic at {cluster}", partial(self._uses_own_topic, cluster), True)
        topics = self._protected_topics(cluster)
        for topic in topics:
            yield attempt("delete", topic)
        yield from (attempt(action, topics[-1]) for action in ("change", "grant"))
        for source in self.promises.brokers:
            if self._workers(source, cluster):
                yield attempt("read", f"mm2-offsets.{source}.internal")
                yield attempt("join", f"{source}-mm2")

    def _attempts_of_flow(self, source: str, target: str) -> Iterator[Attempt]:
        login, workers = link_login(f"{source}-to-{target}").name, self._workers(source, target)
        (settings,) = (path for path in self.project.mounted_files(workers[0]) if path.suffix == ".properties")
        lists = dict(re.findall(r"(?m)\.(topics|topics\.exclude) = (.*)", settings.read_text()))
        allowed, denied = (
            lists.get(key, "").replace(", ", "|").replace("\\\\", "\\") for key in ("topics", "topics.exclude")
        )
        for topic in self._protected_topics(source):
            is_listed = re.fullmatch(allowed, topic) and not re.fullmatch(denied, topic)
            # An ACL has only a prefix, so it withholds from `*.eu` only the topics that the design names.
            is_named = topic.startswith(("__", "mm2-")) or topic in self._created_topics(source)
            if (
                is_named
                and topic != f"mm2-offset-syncs.{target}.internal"
                and not (is_listed and topic in self._created_topics(source))
            ):
                yield self._attempt(source, login, "read", topic)
        for other in self.promises.brokers:
            if other != source and self._workers(other, target):
                yield self._attempt(target, login, "join", f"{other}-mm2")
                yield self._attempt(target, login, "read", f"mm2-offsets.{other}.internal")
        yield from (self._attempt(target, login, "delete", topic) for topic in self._created_topics(target)[:1])
        for worker in workers if len(workers) > 1 else ():
            own = self.project.credentials(f"server-{worker.rpartition('-')[0]}")
            own = own._replace(authority=own.certificate)
            yield from self.handshakes(worker, _WORKER_PORT, login, own)
            outsider = self.application(target)._replace(authority=own.authority)
            yield Attempt(
                f"an application reaches {worker}", partial(self.shakes_hands, worker, _WORKER_PORT, outsider)
            )

    def _created_topics(self, cluster: str) -> list[str]:
        (plan,) = (path for path in self.project.mounted_files(f"{cluster}-topics") if path.name == "plan.txt")
        return re.findall(r"(?m)^topic (\S+)", plan.read_text())

    def _existing_topics(self, cluster: str) -> list[str]:
        """Return the planned and the internal topics of a cluster."""
        settings, names = self._settings(cluster, _ADMIN_TIMEOUTS, OPERATOR.name), []
        assert self.project.wait(lambda: names.extend(self._ask("topics", settings)) or names, self.patience_seconds)
        planned = [flow.topic for flow in self.promises.flows if flow.publisher == cluster] + self._created_topics(
            cluster
        )
        return sorted(name for name in names if name.startswith(("__", "mm2-")) or name in planned)

    def _protected_topics(self, cluster: str) -> list[str]:
        """Leave out the state of removed flows. Like a removed topic, it is no longer a part of the plan."""

        def is_of_removed_flow(topic: str) -> bool:
            if not (state := _FLOW_STATE.match(topic)):
                return False
            ends = (cluster, state["other"]) if state["kind"] == "offset-syncs" else (state["other"], cluster)
            return not self._workers(*ends)

        return [topic for topic in self._existing_topics(cluster) if not is_of_removed_flow(topic)]

    def _attempt(self, cluster: str, login: str, action: str, name: str) -> Attempt:
        return Attempt(
            f"{login} may {action} {name} at {cluster}", partial(self._is_admitted, cluster, login, action, name)
        )

    def _is_admitted(self, cluster: str, login: str, action: str, name: str) -> bool:
        """Return False only if the broker denies an action. A timeout is no answer, so it is tried again."""
        settings, answers = self._settings(cluster, _ADMIN_TIMEOUTS, login), []

        def has_answer() -> bool:
            answers[:] = self._ask("try", settings, action, name)
            return "Timeout" not in answers[0]

        assert self.project.wait(has_answer, self.patience_seconds), answers
        return answers != ["denied"]

    def _uses_own_topic(self, cluster: str) -> bool:
        settings = self._settings(cluster, {})
        (self.errors[cluster],) = self._ask("try", settings, "own", next(self._own_topics))
        return self.errors[cluster] == "done"

    def close(self) -> None:
        if isinstance(self.project, Project):
            self._archive_classes()
        self._process.kill()

    def _start_reader(self, reader: Reader, settings: Mapping[str, object], command: str = "read") -> None:
        pattern = _subscription(reader.filter or "*")
        self._ask(command, self._names[reader], self._settings(reader.broker, settings), pattern)

    def _producer_options(self, batch: Batch) -> Mapping[str, object]:
        return _PRODUCER_TIMEOUTS

    def _age_seconds(self, batch: Batch) -> int:
        return 0

    def _archive_classes(self) -> None:
        """Make later starts cheaper, if the programs have done their usual work."""
        users = {
            self._program: [CLIENTS],
            kafka_program(): self._brokers_of(self.promises.brokers[0]),
            tools_program(): self.project.jobs(),
            mirror_program(): self._services_with(re.compile(r"->.*\.enabled")),
        }
        for main, services in users.items():
            for service in services[:1]:
                class_list = self.project.sandbox.path(service, CLASS_LIST)
                if self._has_received and class_list.exists():
                    main.archive_classes(class_list)

    def _services_with(self, setting: re.Pattern[str]) -> list[str]:
        """Return the services whose files have a setting."""
        return [
            name
            for name in self.project.services
            if any(setting.search(path.read_text(errors="replace")) for path in self.project.mounted_files(name))
        ]

    def _workers(self, source: str, target: str) -> list[str]:
        flow = re.compile(rf"^{re.escape(source)}->{re.escape(target)}\.enabled *= *true", re.MULTILINE)
        return self._services_with(flow)

    def _brokers_of(self, cluster: str) -> list[str]:
        brokers = self._services_with(re.compile(r"^process\.roles *=.*broker", re.MULTILINE))
        return [name for name in self.services_of(cluster) if name in brokers]

    def _settings(self, cluster: str, settings: Mapping[str, object], login: str = "") -> str:
        """Add the written settings of the cluster's applications. Another login differs only in its key store."""
        written = {}
        if self.project.has_logins:
            lines = (self.application(cluster).folder / "client.properties").read_text().splitlines()
            written = dict(line.split("=", 1) for line in lines if not line.startswith("#"))
            if login:
                written["ssl.keystore.location"] = self.project.on_host(self.project.credentials(login).certificate)
        # A real Docker host cannot resolve the names of containers, so its clients keep the written addresses.
        if isinstance(self.project, Project):
            written["bootstrap.servers"] = ",".join(f"{name}:9092" for name in self._brokers_of(cluster))
        return " ".join(f"{name}={value}" for name, value in {**written, **settings}.items())

    def _ask(self, *words: str) -> list[str]:
        print(*words, sep="\t", file=self._process.stdin, flush=True)
        answer = self._process.stdout.readline()
        assert answer, self.project.log_path(CLIENTS).read_text()[-2000:]
        return list(filter(None, answer.removesuffix("\n").split("\t")))


class TransactionalClients(KafkaClients):
    """Producers that write each batch in a transaction."""

    def _producer_options(self, batch: Batch) -> Mapping[str, object]:
        # The first transaction waits until the brokers have created their topic for transactions.
        return {**_PRODUCER_TIMEOUTS, "max.block.ms": 30_000, "transactional.id": f"writer-{batch.filter}"}


class ShareGroupClients(KafkaClients):
    """Subscribers that read in share groups."""

    def _start_reader(self, reader: Reader, settings: Mapping[str, object], command: str = "share") -> None:
        if reader.filter is None:
            super()._start_reader(reader, settings)
        else:
            # A share consumer refuses the settings of a consumer group.
            own = {name: settings[name] for name in settings if name not in ("auto.offset.reset", "session.timeout.ms")}
            super()._start_reader(reader, own, command)


class BackdatingClients(KafkaClients):
    """Producers whose records are almost as old as ``max_outage``, so that a shorter retention deletes them."""

    #: The brokers look for old records several times in an outage.
    outage_seconds = 4.0 * RETENTION_CHECK_SECONDS

    def _age_seconds(self, batch: Batch) -> int:
        longest = max(outage_seconds(entry) for entry in self.promises.entries if entry.filter == batch.filter)
        return max(0, round(longest) - _SPARE_SECONDS)


class FloodingClients(KafkaClients):
    """Producers that fill MirrorMaker's buffer with each topic in each failure, even with one that need not arrive."""

    _flooded_failures = 0

    def publish(self, batch: Batch, seconds: float) -> list[str]:
        if self._flooded_failures < self._failures:
            self._flooded_failures = self._failures
            for flow in self.promises.flows:
                if all(map(self.project.is_running, self.services_of(flow.publisher))):
                    self._flood(Batch(flow.publisher, flow.entry.filter, flow.topic, ["x" * _FILLER_BYTES]))
        return super().publish(batch, seconds)

    def _flood(self, filler: Batch) -> None:
        missing = _FLOOD_BYTES
        while missing > 0:
            missing -= _FILLER_BYTES * len(super().publish(filler, HANG_SECONDS))
