"""Prints the plan of a Mosquitto design. Each broker gets a folder with ``mosquitto.conf`` and ``acl``.

Links and applications have a listener each. That of the links replaces each client id with the login, so that no link
can take the session of another. Applications choose their client ids, so their listener must refuse every link. It
therefore trusts two self-signed certificates, and not the project's authority.

A folder of release 0.11 records no plan, so `plan_of_files` reads it from the files. Unless they were edited, they have
one fixed form.

Each save rewrites the whole database, and the broker serves no client meanwhile. So a broker saves each change only if
the design tolerates ``restarts``.
"""

from __future__ import annotations

import re
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import counted, listed
from momlint.base.progress import counting_in_step
from momlint.base.versions import parse_version
from momlint.deployments.plans.comparison import NEW_FOLDER
from momlint.deployments.plans.mosquitto import items_of, kinds_of, reminders
from momlint.model.facts.images import MOSQUITTO
from momlint.model.facts.settings import MOSQUITTO_SAVE_SECONDS
from momlint.model.facts.streams import UniqueNames
from momlint.model.written_files import COMPOSE_FILE, UNSUBSCRIBING_PREFIX, WAITING_SCRIPT, RecordedPlan
from momlint.plan.design import OPERATOR, Design, Refusal, application_login, image_refusals, server_login
from momlint.plan.mosquitto.bridges import NamedBridge, default_local_id
from momlint.plan.mosquitto.plan import MosquittoPlan, PlannedBroker, mosquitto_plan
from momlint.plan.mosquitto.sessions import DATABASE, OLD_SESSIONS, SESSION, Session, SessionLine, external_host
from momlint.tools.compose.project import (
    AUTHORITY_PATH,
    Certificate,
    Client,
    Condition,
    Mount,
    Port,
    Project,
    Service,
    Trusted,
    published_filters,
    start_order,
)
from momlint.tools.compose.text import rendered
from momlint.tools.folders.target import Numbers, Refused

__all__ = ["plan_of_files", "project"]

CLIENT_PORT, LINK_PORT = 8883, 8884
#: The port without TLS of an external broker whose ``hosts`` state none.
_PLAIN_PORT: Final = 1883
_CONFIG_FOLDER: Final = "/mosquitto/config"
_DATA_FOLDER: Final = "/mosquitto/data"
_IMAGE_VOLUMES: Final = (_DATA_FOLDER, "/mosquitto/log")
#: As root, the image tries to take over the read-only mounts, and logs an error for each file.
_USER: Final = "mosquitto"
_OWNER_FOLDER: Final = Mount("overrides/mosquitto", "/mosquitto/overrides")
_OWNER_FILE: Final = f"{_OWNER_FOLDER.path}/settings.conf"
_BRIDGE_LIST: Final = "bridges.txt"
_OPERATOR: Final = Certificate(OPERATOR, is_self_signed=True)


def project(design: Design, numbers: Numbers) -> Project:
    """Return the services and files of a design. Raises `Refused` and `TooLarge`."""
    plan = mosquitto_plan(design)
    if refusals := plan.refusals or [*image_refusals(design, MOSQUITTO), *_stale_refusals(plan)]:
        raise Refused(refusals)
    own = [broker for broker in plan.brokers if not broker.server.is_external]
    links = sum(len(named.bridge.links) for broker in own for named in broker.bridges)
    result = Project(f"{counted(len(own), 'Mosquitto broker')} and {counted(links, 'link')}")
    result.items, result.kinds = [*items_of(plan)], kinds_of(plan)
    result.notes += reminders(plan.old_sessions)
    if plan.left_out:
        left_out = listed([link.shown_id for link in plan.left_out])
        result.notes.append(f"The files leave out the links that another program makes: {left_out}.")
    result.owner_files[_OWNER_FILE] = rendered("mosquitto/overrides.conf.j2")
    result.settings_file = _OWNER_FILE
    tolerate = design.topology.tolerate
    saves_each_change = bool(tolerate and tolerate.restarts)
    if not saves_each_change and any(broker.is_persistent for broker in own):
        result.notes.append(f"A broker that crashes loses the messages of its last {MOSQUITTO_SAVE_SECONDS} seconds.")
    started_after = start_order(_first_addresses(plan))
    for broker in counting_in_step("broker", own):
        host = broker.server.host
        secrets = _secrets(broker)
        result.files[f"{host}/mosquitto.conf"] = rendered(
            "mosquitto/mosquitto.conf.j2",
            broker=broker,
            bridges=[_printed_bridge(named, plan) for named in broker.bridges],
            secrets=secrets,
            authority=AUTHORITY_PATH,
            saves_each_change=saves_each_change,
            save_seconds=MOSQUITTO_SAVE_SECONDS,
            owner_file=_OWNER_FILE,
        )
        result.files[f"{host}/acl"] = rendered(
            "mosquitto/acl.j2",
            application=secrets.application.login,
            operator=OPERATOR,
            client_grants=plan.client_grants,
            bridges=broker.dialled_by,
            patterns=plan.old_sessions.filters.get(host, ()),
        )
        result.services.append(_service(broker, secrets, numbers, started_after.get(host, {})))
        result.clients.append(_client(secrets.application, numbers.port(host)))
    for broker in plan.brokers:
        if broker.server.is_external and broker.dialled_by:
            result.clients.append(client := Client(_secrets(broker).server))
            why = f"The external `{broker.server.name}` is an address of a bridge that uses TLS"
            result.notes.append(f"{why}, so its listener needs the files in `{client.folder}`.")
    if own:
        result.publish_command = _publish_command(design, plan, numbers)
        result.clients.append(_client(_OPERATOR))
        _add_waiting_job(result, own)
    return result


class _PrintedLine(NamedTuple):
    """The fields of a ``topic`` line."""

    pattern: str
    direction: str
    qos: int
    local_prefix: str
    remote_prefix: str

    def value(self) -> str:
        """Return the line without its key."""
        prefixes = (self.local_prefix, self.remote_prefix) if self.local_prefix or self.remote_prefix else ()
        return " ".join(word or '""' for word in (self.pattern, self.direction, str(self.qos), *prefixes))


class _Secrets(NamedTuple):
    """The certificates of one broker. Its listener for applications admits those in `trusted`."""

    server: Certificate
    application: Certificate
    trusted: Trusted


def _secrets(broker: PlannedBroker) -> _Secrets:
    server = broker.server
    application = Certificate(application_login(server.name), is_self_signed=True)
    hosts = tuple(dict.fromkeys((server.host, *(host for host, _ in server.stated_hosts()))))
    trusted = Trusted("clients.crt", [application, _OPERATOR])
    return _Secrets(Certificate(server_login(server.host), hosts), application, trusted)


def _service(broker: PlannedBroker, secrets: _Secrets, numbers: Numbers, depends_on: dict[str, Condition]) -> Service:
    host = broker.server.host
    of_bridges = (Certificate(named.login) for named in broker.bridges if named.login is not None)
    return Service(
        name=host,
        image=MOSQUITTO.reference(_tag(broker.server.version)),
        user=_USER,
        ports=[Port(numbers.port(host), CLIENT_PORT)],
        mounts=[Mount(host, _CONFIG_FOLDER), _OWNER_FOLDER],
        secrets=[secrets.server, secrets.trusted, *of_bridges],
        data_folder=_DATA_FOLDER if broker.is_persistent else None,
        image_volumes=_IMAGE_VOLUMES,
        # The container has no client's certificate, and the broker logs each connection without one as an error.
        health_check=["sh", "-c", f"netstat -ltn | grep -q ':{CLIENT_PORT} '"],
        depends_on=depends_on,
    )


def _client_options(certificate: Certificate, port: int | None) -> dict[str, str]:
    client = Client(certificate)
    address = {} if port is None else {"-h": "127.0.0.1", "-p": str(port)}
    files = {"--cafile": client.authority_file, "--cert": client.certificate_file, "--key": client.certificate_file}
    return address | files


def _client(certificate: Certificate, port: int | None = None) -> Client:
    """Return a login with the files that Mosquitto's clients read from the folder in ``XDG_CONFIG_HOME``."""
    options = "".join(f"{option} {value}\n" for option, value in _client_options(certificate, port).items())
    return Client(certificate, dict.fromkeys(("mosquitto_pub", "mosquitto_sub"), options))


def _publish_command(design: Design, plan: MosquittoPlan, numbers: Numbers) -> str:
    """Return a command that publishes to the first required topic, or else to a topic of its own."""
    own = (broker for broker in plan.brokers if not broker.server.is_external)
    required = ((plan.brokers[number], filter_) for number, filter_ in published_filters(design.topology))
    usable = (pair for pair in required if not (pair[0].server.is_external or pair[1].startswith("$SYS")))
    broker, filter_ = next(usable, (next(own), "#"))
    options = _client_options(_secrets(broker).application, numbers.port(broker.server.host))
    topic = "/".join("test" if level in ("+", "#") else level for level in filter_.split("/"))
    words = [word for option in options.items() for word in option]
    return shlex.join(["mosquitto_pub", *words, "-q", "1", "-t", topic, "-m", "hello"])


def _add_waiting_job(project: Project, brokers: Sequence[PlannedBroker]) -> None:
    project.files[WAITING_SCRIPT] = rendered(
        "mosquitto/wait-for-links.sh.j2", certificate=_OPERATOR.path, authority=AUTHORITY_PATH, bridges=_BRIDGE_LIST
    )
    project.files[_BRIDGE_LIST] = "".join(
        " ".join([broker.server.host, *(named.name for named in broker.bridges if named.login is not None)]) + "\n"
        for broker in brokers
    )
    names = UniqueNames()
    for service in project.services:
        names.take(service.name)
    job = Service(
        name=names.take("wait-for-links"),
        image=MOSQUITTO.reference(),
        comment="Ends once the brokers answer and their bridges have connected.",
        working_dir="/setup",
        user=_USER,
        command=["sh", f"/setup/{WAITING_SCRIPT}"],
        mounts=[Mount(path, f"/setup/{path}") for path in (WAITING_SCRIPT, _BRIDGE_LIST)],
        secrets=[_OPERATOR],
        image_volumes=_IMAGE_VOLUMES,
        depends_on=dict.fromkeys((broker.server.host for broker in brokers), "service_healthy"),
        runs_once=True,
    )
    project.services.append(job)


def _tag(release: str | None) -> str:
    """Return the image's tag for a release. From 2.1, a tag also names its base image."""
    version = parse_version(release or "", "the topology file")
    if version.numbers in ((), (2,), (2, 0)):
        return MOSQUITTO.release
    return ".".join(map(str, version.numbers)) + ("-alpine" if version.at_least(2, 1) else "")


def _printed_bridge(named: NamedBridge, plan: MosquittoPlan) -> dict[str, object]:
    bridge = named.bridge
    remotes = [plan.brokers[remote].server for remote in bridge.remotes]
    external_port = _PLAIN_PORT if named.login is None else CLIENT_PORT
    lines = _merged_lines(named)
    return {
        "named": named,
        "addresses": [server.addresses(external_port if server.is_external else LINK_PORT)[0] for server in remotes],
        "certificate": named.login and Certificate(named.login).path,
        "topics": [line.value() for line in lines],
        "keeps_subscriptions": _keeps_subscriptions(lines),
        "cancellations": [
            _PrintedLine(stale, "out", 0, UNSUBSCRIBING_PREFIX, "").value() for stale in named.stale_filters
        ],
        "has_own_local_id": named.local_id != default_local_id(named.name),
        "has_local_backlog": any(line.qos and line.direction != "in" for line in lines),
    }


def _keeps_subscriptions(lines: Sequence[_PrintedLine]) -> bool:
    """Return whether a bridge must not unsubscribe from the remote filter of each outgoing line."""
    remote_filters: dict[str, set[str]] = defaultdict(set)
    for line in lines:
        remote_filters[line.direction].add(line.remote_prefix + line.pattern)
    return bool(remote_filters["out"] & (remote_filters["in"] | remote_filters["both"]))


def _stale_refusals(plan: MosquittoPlan) -> Iterator[Refusal]:
    """Yield a refusal for each bridge that must cancel one subscription and keep another."""
    for named in (named for broker in plan.brokers for named in broker.bridges):
        if named.stale_filters and _keeps_subscriptions(_merged_lines(named)):
            reason = (
                f"this bridge sends and receives under one filter, "
                f"so it cannot cancel its earlier subscription to {listed(named.stale_filters)}"
            )
            advice = "keep that filter, or give each direction a link with its own `connection`"
            yield Refusal(named.bridge.links[0].place, reason, advice)


def _merged_lines(named: NamedBridge) -> list[_PrintedLine]:
    """Return the lines of a bridge. Two without prefixes that differ only in their direction become one."""
    merged: dict[_PrintedLine, _PrintedLine] = {}
    for line in named.bridge.lines:
        qos = int(line.link.shown_id in named.with_qos)
        printed = _PrintedLine(line.pattern, line.direction, qos, line.local_prefix, line.remote_prefix)
        # The order of the lines with prefixes decides which of them renames a topic.
        key = printed if line.local_prefix or line.remote_prefix else printed._replace(direction="both")
        merged[key] = printed if merged.get(key, printed) == printed else key
    return [*merged.values()]


def _first_addresses(plan: MosquittoPlan) -> Iterator[tuple[str, str]]:
    """Yield the host of each bridge with a standby, and the host in the project that it tries first."""
    for broker in plan.brokers:
        for named in broker.bridges:
            first = plan.brokers[named.bridge.remotes[0]].server
            if len(named.bridge.remotes) > 1 and not first.is_external:
                yield broker.server.host, first.host


def plan_of_files(design: Design, files: Mapping[str, str], numbers: Numbers) -> RecordedPlan:
    """Return the items of the unedited `files` of a folder. Raises `Refused` if one is missing."""
    configs = {}
    for host in re.findall(r"\./([^/:]+):/mosquitto/config", files[COMPOSE_FILE]):
        path = f"{host}/mosquitto.conf"
        if path not in files:
            reason = f"only the unedited `{path}` of the last run has the names of that broker's sessions"
            advice = f"restore that file, and keep your edits for `overrides/mosquitto`; or {NEW_FOLDER}"
            raise Refused([Refusal(design.topology.place, reason, advice)])
        configs[host] = files[path].split("\nconnection ")
    databases = {
        host: {"limit": _setting(general, "max_queued_messages")}
        for host, (general, *_) in configs.items()
        if _setting(general, "persistence")
    }
    folder = _Folder(files, {host: host in databases for host in configs})
    sessions = [
        session
        for host, (_, *blocks) in configs.items()
        for block in blocks
        for session in folder.sessions(host, block)
    ]
    return {
        DATABASE: databases,
        SESSION: {session.name: session.values() for session in sessions},
        OLD_SESSIONS: {host: {"design": ""} for host in databases},
    }


class _Folder:
    """The files of a folder. `persistent` says for each of its brokers whether it saves its sessions."""

    def __init__(self, files: Mapping[str, str], persistent: Mapping[str, bool]) -> None:
        self._persistent = persistent
        self._denials = {
            section.partition("\n")[0]: tuple(_settings(section, "topic deny"))
            for host in persistent
            for section in files.get(f"{host}/acl", "").split("\nuser ")[1:]
        }

    def sessions(self, host: str, block: str) -> Iterator[Session]:
        """Yield the sessions of the bridge whose text follows the word ``connection``."""
        name = block.partition("\n")[0]
        addresses = _setting(block, "address") or _setting(block, "addresses") or ""
        remotes = tuple(map(self._host, addresses.split(" ")))
        for sender, is_local in ((host, True), *((remote, False) for remote in remotes)):
            clean = (is_local and _setting(block, "local_cleansession")) or _setting(block, "cleansession")
            is_saved = self._persistent.get(sender, True) and clean != "true"
            lines = tuple(_lines(block, "out" if is_local else "in"))
            yield Session(
                host=sender,
                client_id=default_local_id(name) if is_local else name,
                link=name,
                is_local=is_local,
                receivers=remotes if is_local else (host,),
                lines=lines,
                denials=self._denials.get(name, ()),
                is_saved=is_saved,
                subscriptions=tuple(sorted({line.filter for line in lines if is_saved})),
            )

    def _host(self, address: str) -> str:
        host = address.rpartition(":")[0]
        return host if host in self._persistent else external_host(address)


def _lines(block: str, direction: str) -> Iterator[SessionLine]:
    for value in _settings(block, "topic"):
        pattern, stated, qos, *prefixes = ("" if word == '""' else word for word in value.split(" "))
        if stated in (direction, "both"):
            local, remote = prefixes or ("", "")
            strip, add = (local, remote) if direction == "out" else (remote, local)
            yield SessionLine(int(qos), strip + pattern, strip, add)


def _settings(text: str, key: str) -> list[str]:
    return re.findall(rf"(?m)^{key} (.*)$", text)


def _setting(text: str, key: str) -> str | None:
    return next(iter(_settings(text, key)), None)
