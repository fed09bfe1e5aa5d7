"""Prints the plan of a Kafka design for the image ``apache/kafka``.

Each cluster gets a folder with the ``server.properties`` of its servers, and the plan of its topics and ACLs. A job
applies it once all brokers are up. Each flow has its own file in ``mirrors/``, and its workers start last.

A folder of release 0.11 records no plan, so `plan_of_files` reads it from the files. Those brokers have no ACLs.

A worker saves its offsets once a minute, and when it stops. If it cannot reach its source, it is killed first, and the
next worker copies the records since the last saved offset again. A changed filter gets a new ``config.storage.topic``,
because the workers would first run their old filter. The job does not delete the old ``mm2-configs`` topics.
"""

from __future__ import annotations

import base64
import hashlib
import math
import re
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.regex import expression_in
from momlint.base.regex.automata import share_a_name
from momlint.base.versions import parse_version
from momlint.deployments.plans import kafka
from momlint.deployments.plans.comparison import NEW_FOLDER, Item
from momlint.deployments.plans.kafka import cluster_values, flow_values, server_values, topic_values
from momlint.model.bridged.requirements import MirroredNames
from momlint.model.facts import settings as facts
from momlint.model.facts.images import KAFKA
from momlint.model.facts.kafka_topics import RETENTION
from momlint.model.topology.covering import as_expression
from momlint.model.written_files import KAFKA_JOB, RecordedPlan, Values
from momlint.plan.design import OPERATOR, Design, Refusal, application_login, server_login
from momlint.plan.kafka import records
from momlint.plan.kafka.plan import Acl, flow_login, planned_acls
from momlint.plan.kafka.records import History, PlannedCluster, PlannedFlow, PlannedServer, changed_values, item_name
from momlint.plan.kafka.topics import (
    DEFAULT_MILLISECONDS,
    Needs,
    Retention,
    TopicKey,
    existing_topics,
    planned_retentions,
    removed_keys,
    with_copied_retentions,
)
from momlint.tools.compose.project import (
    AUTHORITY_PATH,
    OWNER_FOLDER,
    Certificate,
    Client,
    Condition,
    KeyStore,
    Mount,
    Port,
    Project,
    Service,
    published_filters,
)
from momlint.tools.compose.text import rendered
from momlint.tools.folders.kafka import config_refusals, external_addresses, kept_voters, written_plan
from momlint.tools.folders.target import Numbers, Refused

__all__ = ["plan_of_files", "project"]

_RELEASE: Final = parse_version(KAFKA.release, "").numbers
#: The first release with an official image, and the first that has the settings of share groups.
_FIRST_IMAGE: Final = (3, 7, 0)
_SHARE_GROUPS_SINCE: Final = (4, 0, 0)
#: The first releases that have Log4j 2, and whose console producer has ``--command-config``.
_LOG4J_2_SINCE: Final = (4, 0, 0)
_COMMAND_CONFIG_SINCE: Final = (4, 2, 0)
_BROKER_PORT: Final = 9092
_CONTROLLER_PORT: Final = 9093
#: A server reads its settings from the first folder, and its user may write to the second.
_CONFIG_FOLDER: Final = "/mnt/shared/config"
_DATA_FOLDER: Final = "/var/lib/kafka/data"
_IMAGE_VOLUMES: Final = (_CONFIG_FOLDER, _DATA_FOLDER, "/etc/kafka/secrets")
_SERVER_FILE: Final = f"{_CONFIG_FOLDER}/server.properties"
_WORKER_LOGGING: Final = "/opt/kafka/config/connect-log4j2.yaml"
_JOB_PROGRAM: Final = Mount(KAFKA_JOB, f"/etc/kafka/{KAFKA_JOB}")
_PLAN_FILE: Final = "/etc/kafka/plan.txt"
_MIRROR_FILE: Final = "/etc/kafka/mm2.properties"
_WORKER_SCRIPT: Final = Mount("run-worker.sh", "/etc/kafka/run-worker.sh")
_JOB_SETTINGS: Final = Mount("operator.properties", "/etc/kafka/operator.properties")
_CLIENT_FILE: Final = "client.properties"
#: The image turns variables into settings, and they replace those of the file.
_HEAP_FILE: Final = "heap.env"
_BROKER_OVERRIDES: Final = f"{OWNER_FOLDER}/brokers.env"
_WORKER_OVERRIDES: Final = f"{OWNER_FOLDER}/mirrors.env"
_HEAP_MB: Final = 320
#: What a JVM with that heap takes in all.
_MEMORY_GB: Final = 0.5
_STORE_PASSWORD: Final = "KEY_STORE_PASSWORD"

_SERVER_MOUNT: Final = re.compile(r"(?m)\./([^/\s]+)/([^/\s]+)\.properties:/mnt/shared/config/")
_SETTING: Final = re.compile(r"(?m)^([^#\s=]+) ?= ?(.*)$")
_CREATION: Final = re.compile(
    r"(?m)^create --topic (\S+) --replication-factor (\d+) --config min\.insync\.replicas=(\d+)"
    r"(?: --config retention\.ms=(-?\d+))?$"
)


def project(design: Design, numbers: Numbers) -> Project:
    """Return the services and files of a design. Raises `Refused` and `TooLarge`."""
    plan = written_plan(design, _refusals)
    clusters, flows, summary = plan.clusters, plan.flows, plan.summary
    history, mirrors = History(design.earlier), MirroredNames(design.net)
    printer = _Printer(Project(summary, kinds=kafka.KINDS, settings_file=_BROKER_OVERRIDES), numbers, clusters)
    acls, existing = planned_acls(clusters, flows, mirrors), existing_topics(clusters, flows)
    retentions = planned_retentions(plan.all_clusters, flows, mirrors, history)
    for cluster in clusters:
        printer.add_cluster(cluster)
        printer.add_plan(cluster, acls[cluster.name], existing[cluster.name], retentions, history)
    for flow in flows:
        printer.add_flow(flow)
    printer.add_clients(design, clusters)
    printer.project.notes += (*plan.notes(), _memory_note(printer.project))
    return printer.project


class _Printer:
    """Adds services and files to `project`."""

    def __init__(self, project: Project, numbers: Numbers, clusters: Sequence[PlannedCluster]) -> None:
        self.project = project
        self._numbers = numbers
        self._service_names = {server.host.lower() for cluster in clusters for server in cluster.servers}
        #: What a client of each written cluster waits for, by the cluster's name.
        self._readiness: dict[str, dict[str, Condition]] = {}
        project.files[_HEAP_FILE] = rendered("kafka/heap.env.j2", megabytes=_HEAP_MB, owner_file=_BROKER_OVERRIDES)

    def add_cluster(self, cluster: PlannedCluster) -> None:
        """Add the servers of a cluster, and the job that applies its plan."""
        if _BROKER_OVERRIDES not in self.project.owner_files:
            self.project.owner_files[_BROKER_OVERRIDES] = rendered("kafka/overrides.env.j2", is_broker=True)
            self.project.files[_JOB_SETTINGS.path] = _client_settings(Certificate(OPERATOR).path, AUTHORITY_PATH)
            self.project.files[_JOB_PROGRAM.path] = rendered("kafka/apply-plan.sh.j2")
        node_ids = {server.name: self._numbers.node_id(cluster.name, server.name) for server in cluster.servers}
        controllers = [server for server in cluster.servers if server.is_controller]
        voters = [f"{node_ids[server.name]}@{server.host}:{_CONTROLLER_PORT}" for server in controllers]
        for server in cluster.servers:
            self._add_server(cluster, server, node_ids[server.name], voters)
        self._readiness[cluster.name] = {server.host: "service_healthy" for server in cluster.brokers}
        self._add_job(cluster)
        self.project.items += kafka.server_items(cluster)
        if kept := kept_voters(cluster, NEW_FOLDER):
            self.project.notes.append(kept.note)
            self.project.quorum_refusals[cluster.name] = kept.refusal

    def _add_server(self, cluster: PlannedCluster, server: PlannedServer, node_id: int, voters: Sequence[str]) -> None:
        release = _release(server)
        port = self._numbers.port(server.host) if server.is_broker else None
        values = changed_values(cluster.values)
        if release < _SHARE_GROUPS_SINCE:
            values = [value for value in values if value.setting not in facts.KAFKA_SHARE_GROUPS]
        path = f"{cluster.name}/{server.host}.properties"
        certificate = Certificate(server_login(server.host), [server.host])
        self.project.files[path] = rendered(
            "kafka/server.properties.j2",
            cluster=cluster,
            server=server,
            node_id=node_id,
            voters=voters,
            broker_port=_BROKER_PORT,
            controller_port=_CONTROLLER_PORT,
            published_port=port,
            data_folder=_DATA_FOLDER,
            values=values,
            owner_file=_BROKER_OVERRIDES,
            certificate=certificate.path,
            authority=AUTHORITY_PATH,
            super_users=[OPERATOR, *(server_login(each.host) for each in cluster.servers)],
            text=_property_text,
        )
        logging_file = self._add_logging(release)
        service = Service(
            server.host,
            _image(release),
            comment=_location(server),
            environment={"CLUSTER_ID": _cluster_id(cluster.name)},
            env_files=[_HEAP_FILE, _BROKER_OVERRIDES],
            secrets=[certificate],
            ports=[] if port is None else [Port(port, port)],
            mounts=[Mount(path, _SERVER_FILE), Mount(logging_file, f"{_CONFIG_FOLDER}/{logging_file}")],
            data_folder=_DATA_FOLDER,
            image_volumes=_IMAGE_VOLUMES,
            # A broker opens its port once the controller lets it hold replicas.
            health_check=["nc", "-z", "localhost", str(_BROKER_PORT if server.is_broker else _CONTROLLER_PORT)],
        )
        self.project.services.append(service)

    def _add_logging(self, release: tuple[int, ...]) -> str:
        """Add the logging settings of a release, and return their file. The image's own keep every hour's log."""
        path = "log4j2.yaml" if release >= _LOG4J_2_SINCE else "log4j.properties"
        if path not in self.project.files:
            self.project.files[path] = rendered(f"kafka/{path}.j2", owner_file=_BROKER_OVERRIDES)
        return path

    def _add_job(self, cluster: PlannedCluster) -> None:
        service = Service(
            self._free_name(f"{cluster.name}-topics"),
            _image(_release(cluster.servers[0])),
            comment=f"Brings the topics and ACLs of {cluster.name} to its plan, and ends.",
            command=["sh", _JOB_PROGRAM.target, _PLAN_FILE, _JOB_SETTINGS.target],
            secrets=[Certificate(OPERATOR)],
            mounts=[_JOB_PROGRAM, Mount(_plan_path(cluster), _PLAN_FILE), _JOB_SETTINGS],
            image_volumes=_IMAGE_VOLUMES,
            depends_on=self._readiness[cluster.name],
            runs_once=True,
        )
        self.project.services.append(service)
        self._readiness[cluster.name] = {service.name: "service_completed_successfully"}

    def add_plan(
        self,
        cluster: PlannedCluster,
        acls: Sequence[Acl],
        existing: Mapping[Needs, str],
        retentions: Mapping[TopicKey, Retention],
        history: History,
    ) -> None:
        """Add the data of a cluster's job, and its items."""
        reasons = {acl.line: acl.reason for acl in acls}
        by_reason: dict[str, list[str]] = defaultdict(list)
        for line, reason in reasons.items():
            by_reason[reason].append(line)
            self.project.items.append(Item(kafka.ACL, item_name(cluster.name, line), {}, cluster.place))
        topics = []
        for name, topic in cluster.topics.items():
            if not topic.is_wildcard:
                retention = retentions[cluster.name, name]
                settings = {key: value.text for key, value in sorted(topic.config.items()) if key != RETENTION}
                removed = removed_keys(topic, retention, history.topics[cluster.name].get(name))
                topics.append((topic, retention, settings, removed))
        self.project.files[_plan_path(cluster)] = rendered(
            "kafka/plan.txt.j2",
            cluster=cluster,
            addresses=_addresses(cluster),
            topics=topics,
            existing=existing,
            acls=by_reason,
            revoked=[line for line in history.acls[cluster.name] if line not in reasons],
        )
        self.project.items += kafka.topic_items(cluster, retentions, history.topics[cluster.name])

    def add_flow(self, flow: PlannedFlow) -> None:
        """Add the file and the workers of a flow."""
        if _WORKER_OVERRIDES not in self.project.owner_files:
            self.project.owner_files[_WORKER_OVERRIDES] = rendered("kafka/overrides.env.j2", is_broker=False)
            self.project.files[_WORKER_SCRIPT.path] = rendered("kafka/run-worker.sh.j2")
        name = self._free_name(f"mirror-{flow.source.name}-to-{flow.target.name}")
        path = f"mirrors/{name.removeprefix('mirror-')}.properties"
        workers = (
            [self._free_name(f"{name}-{number + 1}") for number in range(flow.workers)] if flow.workers > 1 else []
        )
        certificate = Certificate(flow_login(flow))
        # The workers trust only each other, so their certificate needs no authority.
        key_store = KeyStore(Certificate(server_login(name), workers, is_self_signed=True), _STORE_PASSWORD)
        settings = rendered(
            "kafka/mm2.properties.j2",
            flow=flow,
            addresses=_addresses,
            values=changed_values(flow.values),
            storage=[topic.replicas for topic in facts.MIRROR_STORAGE],
            owner_file=_WORKER_OVERRIDES,
            certificate=certificate.path,
            authority=AUTHORITY_PATH,
            key_store=key_store,
            text=_property_text,
        )
        self.project.files[path] = settings + _config_topic_setting(flow, settings)
        self.project.items.append(kafka.flow_item(flow))
        waits_for = self._readiness.get(flow.source.name, {}) | self._readiness.get(flow.target.name, {})
        comment = f"The flow {flow.name}."
        if workers:
            comment += f" Run its workers near {flow.target.name}, in places that do not fail together."
        secrets: list[Certificate | KeyStore] = (
            [] if flow.source.is_external and flow.target.is_external else [certificate]
        )
        hosts = " ".join(address.rpartition(":")[0].strip("[]") for address in _addresses(flow.source))
        for worker in workers or [name]:
            service = Service(
                worker,
                _image(_RELEASE),
                comment=comment,
                entrypoint=["sh", _WORKER_SCRIPT.target],
                # Without `--clusters`, a worker also needs the source to start.
                command=["/opt/kafka/bin/connect-mirror-maker.sh", _MIRROR_FILE, "--clusters", flow.target.name],
                environment={"SOURCE_HOSTS": hosts, **({"WORKER_HOST": worker} if workers else {})},
                env_files=[_HEAP_FILE, _WORKER_OVERRIDES],
                secrets=[*secrets, key_store.certificate, key_store] if workers else secrets,
                random_variables={_STORE_PASSWORD: name} if workers else {},
                mounts=[Mount(path, _MIRROR_FILE), _WORKER_SCRIPT, Mount(self._add_logging(_RELEASE), _WORKER_LOGGING)],
                image_volumes=_IMAGE_VOLUMES,
                depends_on=waits_for,
            )
            self.project.services.append(service)

    def add_clients(self, design: Design, clusters: Sequence[PlannedCluster]) -> None:
        """Add the applications of each cluster and the operator, and a command that publishes a record."""
        servers = {
            cluster.name: ",".join(f"127.0.0.1:{self._numbers.port(server.host)}" for server in cluster.brokers)
            for cluster in clusters
        }
        applications = {name: _client(Certificate(application_login(name)), servers[name]) for name in servers}
        self.project.clients += (*applications.values(), _client(Certificate(OPERATOR), ""))
        releases = {cluster.name: _release(cluster.servers[0]) for cluster in clusters}
        for name, topic in _published_examples(design):
            if name in applications:
                words = ["--bootstrap-server", servers[name].partition(",")[0], "--sync", "--topic", topic]
                option = "--command-config" if releases[name] >= _COMMAND_CONFIG_SINCE else "--producer.config"
                words += option, f"{applications[name].folder}/{_CLIENT_FILE}"
                self.project.publish_command = f"echo hello | kafka-console-producer.sh {shlex.join(words)}"
                return

    def _free_name(self, wanted: str) -> str:
        """Return a name that no other service has."""
        name, number = wanted, 1
        while name.lower() in self._service_names:
            number += 1
            name = f"{wanted}-{number}"
        self._service_names.add(name.lower())
        return name


def _plan_path(cluster: PlannedCluster) -> str:
    return f"{cluster.name}/plan.txt"


def _config_topic_setting(flow: PlannedFlow, settings: str) -> str:
    """Return the lines that give the workers a topic for their tasks, whose name follows from their `settings`."""
    digest = hashlib.sha256(re.sub(r"(?m)^#.*\n", "", settings).encode()).hexdigest()[:8]
    return rendered("kafka/config-topic.properties.j2", flow=flow, digest=digest)


def _client(certificate: Certificate, servers: str) -> Client:
    paths = Client(certificate)
    return Client(certificate, {_CLIENT_FILE: _client_settings(paths.certificate_file, paths.authority_file, servers)})


def _client_settings(certificate: str, authority: str, servers: str = "") -> str:
    return rendered("kafka/client.properties.j2", certificate=certificate, authority=authority, servers=servers)


def _published_examples(design: Design) -> Iterator[tuple[str, str]]:
    """Yield a cluster and a topic for each publisher of each entry."""
    topology = design.topology
    for broker, filter_ in published_filters(topology):
        if expression_in(filter_) is None:
            yield topology.brokers[broker].id, filter_.replace("*", "test").replace("?", "x")


def _memory_note(project: Project) -> str:
    gigabytes = math.ceil(_MEMORY_GB * sum(not service.runs_once for service in project.services))
    return f"Each container has a Java heap of {_HEAP_MB} MB. Together they need about {gigabytes} GB of memory."


def _addresses(cluster: PlannedCluster) -> list[str]:
    if cluster.is_external:
        return external_addresses(cluster)
    return [f"{server.host}:{_BROKER_PORT}" for server in cluster.brokers]


def _location(server: PlannedServer) -> str:
    """Return the comment that says where the design runs a server."""
    entry = server.written.entry
    labels = {} if entry is None else {"site": entry.site, "zone": entry.zone}
    stated = [f"{key} {value}" for key, value in labels.items() if value]
    return f"In {', '.join(stated)}." if stated else ""


def _cluster_id(name: str) -> str:
    """Return a UUID in Kafka's 22 characters. Base32 avoids a leading `-`, and the last one holds only two bits."""
    return base64.b32encode(hashlib.sha256(name.encode()).digest()).decode()[:21] + "A"


def _release(server: PlannedServer) -> tuple[int, ...]:
    """Return the three numbers of a server's image tag. It is empty if its ``version`` has none."""
    if server.written.version is None:
        return _RELEASE
    numbers = parse_version(server.written.version, "").numbers
    if not numbers:
        return ()
    return _RELEASE if numbers == _RELEASE[: len(numbers)] else (*numbers, 0, 0)[:3]


def _image(release: Sequence[int]) -> str:
    return KAFKA.reference(".".join(map(str, release)))


def _refusals(clusters: Sequence[PlannedCluster]) -> Iterator[Refusal]:
    """Yield the versions and the settings of topics that the image does not have."""
    for cluster in clusters:
        server = cluster.servers[0]
        if _release(server) < _FIRST_IMAGE:
            reason = f"`{KAFKA.repository}` has no image for the version `{server.written.version}`"
            yield Refusal(server.written.place.below("version"), reason, "state 3.7.0 or later, or remove `version`")
    for cluster in clusters:
        release = _release(cluster.servers[0])
        yield from config_refusals(cluster, release, f"`{_image(release)}`", f"`{KAFKA.repository}`")


def _property_text(text: object) -> str:
    """Return a value of a properties file. Java reads such a file as Latin-1, and drops a value's leading spaces."""
    return re.sub(r"[^!-~ ]|^ ", _escape, str(text).replace("\\", "\\\\"))


def _escape(character: re.Match[str]) -> str:
    units = character[0].encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
    return "".join(f"\\u{unit}" for unit in units)


def plan_of_files(design: Design, files: Mapping[str, str], _numbers: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused`."""
    settings: dict[str, dict[str, dict[str, str]]] = defaultdict(dict)
    for cluster, host in _SERVER_MOUNT.findall(files["compose.yaml"]):
        settings[cluster][host] = dict(_SETTING.findall(files.get(f"{cluster}/{host}.properties", "")))
    clusters, servers = {}, {}
    for cluster, by_host in settings.items():
        clusters[cluster] = _cluster(design, cluster, by_host)
        for host, own in by_host.items():
            # Only a broker publishes a port.
            is_broker = re.search(rf"(?m):\d+\"\n +volumes:\n.*/{re.escape(host)}\.properties:", files["compose.yaml"])
            servers[host] = server_values(cluster, own.get("broker.rack"), is_broker=is_broker is not None)
    flows = dict(_flows(files))
    is_durable = any(topic.durable for topic in design.topology.topics)
    return {
        records.CLUSTER: clusters,
        records.SERVER: servers,
        records.TOPIC: _topics(files, clusters, flows),
        records.FLOW: {
            name: flow_values((), keeps_names=_keeps_names(flow), is_durable=is_durable) for name, flow in flows.items()
        },
    }


def _cluster(design: Design, name: str, by_host: Mapping[str, Mapping[str, str]]) -> Values:
    """Return the values of a cluster. The file of any server has its voters."""
    shared = next(filter(None, by_host.values()), {})
    if not shared and len(by_host) > 1:
        reason = f"only an unedited file of a server of `{name}` has its controllers"
        raise Refused([Refusal(design.topology.place, reason, f"restore one of those files, or {NEW_FOLDER}")])
    voters = re.findall(r"@([^:]+):", shared["controller.quorum.voters"]) if shared else [*by_host]
    return cluster_values(voters, int(shared.get(facts.KAFKA_BROKER_RETENTION.name, DEFAULT_MILLISECONDS)))


def _flows(files: Mapping[str, str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the name and the settings of each flow."""
    for path, text in files.items():
        settings = dict(_SETTING.findall(text)) if path.endswith(".properties") else {}
        if "clusters" in settings:
            yield settings["clusters"].replace(", ", "->"), settings


def _keeps_names(settings: Mapping[str, str]) -> bool:
    return "replication.policy.class" in settings


def _topics(
    files: Mapping[str, str], clusters: Mapping[str, Values], flows: Mapping[str, Mapping[str, str]]
) -> dict[str, Values]:
    """Return the named topics. Each has one partition."""
    replication: dict[TopicKey, tuple[int, int]] = {}
    own: dict[TopicKey, Retention] = {}
    names: dict[str, list[str]] = defaultdict(list)
    for cluster, values in clusters.items():
        for word, replicas, minimum, retention in _CREATION.findall(files.get(f"{cluster}/create-topics.sh", "")):
            (name,) = shlex.split(word)
            names[cluster].append(name)
            replication[cluster, name] = int(replicas), int(minimum)
            own[cluster, name] = Retention(int(retention or values["retention"]), "design" if retention else "brokers")
    sources: dict[TopicKey, list[TopicKey]] = defaultdict(list)
    for flow, settings in flows.items():
        source, target = flow.split("->")
        prefix = "" if _keeps_names(settings) else f"{source}."
        if f"{flow}.{facts.MIRROR_SYNC_CONFIGS.name}" in settings:
            continue
        allowed, denied = (settings.get(f"{flow}.{key}", "") for key in ("topics", "topics.exclude"))
        for name in names[source]:
            if (target, prefix + name) in own and _is_listed(name, allowed) and not _is_listed(name, denied):
                sources[target, prefix + name].append((source, name))
    return {
        records.item_name(*key): topic_values(1, *replication[key], retention)
        for key, retention in with_copied_retentions(own, sources).items()
    }


def _is_listed(name: str, expressions: str) -> bool:
    return bool(expressions) and share_a_name(expressions.replace(", ", "|").replace("\\\\", "\\"), as_expression(name))
