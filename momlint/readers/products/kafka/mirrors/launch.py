"""Reads the flows that a MirrorMaker container or a Kafka Connect worker runs."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.kafka import MIRRORMAKER, is_connector
from momlint.readers.products.kafka.mirrors import legacy
from momlint.readers.products.kafka.mirrors.connect_api import apply_requests
from momlint.readers.products.kafka.mirrors.connectors import Worker, add_connectors
from momlint.readers.products.kafka.mirrors.flows import MirrorFlows
from momlint.readers.products.kafka.mirrors.reader import read
from momlint.readers.products.script_launch import LaunchSignature, ScriptLaunch
from momlint.source.origin import Sourced

_PROGRAM: Final = r"(?:\bconnect-mirror-maker(?:\.sh)?|\bconnect\.mirror\.MirrorMaker)(?![\w.])"
#: Captures the properties file in a command such as ``connect-mirror-maker.sh -daemon /etc/mm2/mm2.properties``.
_PROPERTIES_ARGUMENT: Final = _PROGRAM + r"""["']?\s+(?:-daemon\s+)?["']?([^\s"';&|-][^\s"';&|]*)"""
_WORKER: Final = r"\bconnect-(?:distributed|standalone)\b"
_WORKER_SERVERS: Final = ("CONNECT_BOOTSTRAP_SERVERS", "KAFKA_CONNECT_BOOTSTRAP_SERVERS")
_WORKER_VARIABLE: Final = re.compile(r"(?:KAFKA_)?CONNECT_(\w+)")
_STOCK_IMAGE: Final = re.compile(
    r"(?:[^/]*\.[^/]*/)?(?:(?:apache|bitnami|bitnamilegacy|strimzi)/kafka|confluentinc/cp-kafka)"
)
_SIGNATURE: Final = LaunchSignature(
    image=r"mirror-?maker|(?:^|-)mm2(?:$|-)",
    server=f"{_PROGRAM}|{legacy.PROGRAM}",
    client=r"\bkafka-(?:server-start|topics|console)",
    config=r"(?:mm2|connect-mirror-maker)\.properties",
    folder=r"/(?:etc|opt)/(?:mm2|mirror-?maker2?)",
)


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the flows that a container runs in MirrorMaker 1, in MirrorMaker 2 or as a Connect worker.

    Return None if it runs no flows, or if it is a worker whose connectors are in files.
    """
    startup = ScriptLaunch(MIRRORMAKER, _SIGNATURE, container, context)
    if startup.search(legacy.PROGRAM) or startup.variable(f"{legacy.STRIMZI}include"):
        if other := startup.search(_PROGRAM):
            startup.gap(other, phrase("both-mirror-makers"))
        return legacy.read_legacy(startup)
    if not startup.search(_SIGNATURE.server):
        # No command starts MirrorMaker, so the rest of the container must show what it runs.
        if _is_configured_by_api(startup):
            return _worker(startup)
        if not _implies_mirror_maker(startup):
            return None
    properties_path = startup.search(_PROPERTIES_ARGUMENT)
    for other in _distinct_starts(startup)[1:]:
        startup.gap(
            other, phrase("several-mirror-makers"), "to check the others, pass their properties files as arguments"
        )
    file = startup.config(properties_path, startup.standard_paths())
    if file is None:
        if properties_path is None:
            startup.gap(container.service, phrase("properties-missing"))
        default_broker = startup.stock()
        return startup.finish(default_broker, has_config=False)
    broker = read(file, startup.context)
    if properties_path is not None and _STOCK_IMAGE.fullmatch(container.repository) and not may_change_files(container):
        # A broker is known to start only if it has a prerequisite, so record this one although it is met.
        subject = f"the command loads `{properties_path.value}`"
        broker.prerequisites.append(Prerequisite(broker.at(properties_path), subject, is_met=True))
    targets = startup.search(r"--clusters[ =]([^\n;&|]+)")
    if targets is not None:
        _keep_targets(broker, targets)
    return startup.finish(broker, has_config=True)


def _keep_targets(broker: BrokerBuilder, targets: Sourced) -> None:
    """Apply ``--clusters``. The process runs only the flows and the workers that write to these clusters."""
    aliases = [word.strip("\"'") for word in targets.value.split()]
    if not broker.is_unknown(targets.value, broker.at(targets), "`--clusters` option"):
        broker.routes[:] = [route for route in broker.routes if route.remote.key in aliases]
    if isinstance(broker.settings, MirrorFlows):
        broker.settings.idle_workers = [idle for idle in broker.settings.idle_workers if idle.target in aliases]


def _is_configured_by_api(startup: ScriptLaunch) -> bool:
    """Return whether a container is a Connect worker that gets its connectors from API calls.

    This holds if there are such calls, or if the packaging states the product but provides no properties file.
    """
    container = startup.container
    return bool(container.requests or (container.product and not startup.standard_paths()))


def _implies_mirror_maker(startup: ScriptLaunch) -> bool:
    """Return whether the image or the files of a container show that it runs MirrorMaker 2, and not a worker.

    The connector files of a worker are read as standalone files.
    """
    is_worker = startup.search(_WORKER) or startup.variable(*_WORKER_SERVERS)
    if is_worker or not startup.runs_product():
        return False
    if startup.standard_paths():
        return True
    return not any(is_connector(file.data) for file in startup.candidates())


def _distinct_starts(startup: ScriptLaunch) -> list[Sourced]:
    """Return the commands that start MirrorMaker 2. Commands with the same program and arguments count once."""
    by_text = {
        match[0]: command for command in startup.commands if (match := re.search(f"{_PROGRAM}.+", command.value))
    }
    return [*by_text.values()]


def _worker(startup: ScriptLaunch) -> BrokerBuilder | None:
    """Read the connectors that API calls create. Return None if the calls replicate nothing."""
    broker = startup.stock()
    # A worker's nodes are the clusters that its connectors name. It keeps the default node only if there are none.
    broker.shares_nodes = True
    default_node = broker.nodes.pop()
    connectors = apply_requests(broker, startup.container.requests)
    add_connectors(broker, connectors, startup.context, _worker_settings(startup))
    broker.settings_as(MirrorFlows).are_requested = True
    if startup.container.requests and not broker.nodes and not broker.problems:
        return None
    broker.nodes = broker.nodes or [default_node]
    return broker


def _worker_settings(startup: ScriptLaunch) -> Worker:
    """Return the settings that a worker's image makes from variables such as ``CONNECT_GROUP_ID``."""
    container, settings = startup.container, {}
    for name, variable in container.environment.items():
        if match := _WORKER_VARIABLE.fullmatch(name):
            settings[match[1].lower().replace("_", ".")] = variable
    servers = startup.variable(*_WORKER_SERVERS, "BOOTSTRAP_SERVERS")
    is_complete = servers is not None and container.is_environment_known and bool(container.platform)
    return Worker(servers, settings, is_complete)
