"""Says what stands in for each official image: the host's program, with the image's entry point, paths and user.

Only memory, timeouts and folders differ from the image. An Alpine image gets BusyBox, and another the host's shell.
"""

from __future__ import annotations

import importlib
import re
import shlex
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Literal

from momlint.model.facts.images import PROGRAMS
from tests.brokers import rabbitmq
from tests.brokers.java import JavaProgram, java
from tests.brokers.processes import program
from tests.support.jars import jar_folder

#: The names of the host's servers that have the releases of the trials.
MOSQUITTO_SERVER, NATS_SERVER = (f"{name}-{PROGRAMS[name].tested}" for name in ("mosquitto", "nats-server"))
#: Each JVM lists its classes here, unless they are archived already.
CLASS_LIST = "/tmp/classes.txt"
_BROKERS = Path(__file__).parents[1]
#: The programs of an image that the host has elsewhere, or not at all. ``/usr`` cannot be changed.
_PROGRAMS = "/image/bin"
_PATH = f"{_PROGRAMS}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/bin"
#: BusyBox's ``nc -z HOST PORT``.
_NETCAT = '#!/bin/bash\nexec 3<>"/dev/tcp/${@: -2:1}/${@: -1}"\n'
_JVM_OPTIONS = (
    "-Xmx320m",
    "-XX:ActiveProcessorCount=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-XX:MaxJavaStackTraceDepth=6",
)
_KAFKA_PROGRAMS = {
    "kafka-server-start": "kafka.Kafka",
    "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
}
KAFKA_TOOLS = {
    "kafka-topics": "org.apache.kafka.tools.TopicCommand",
    "kafka-acls": "org.apache.kafka.tools.AclCommand",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-configs": "org.apache.kafka.tools.ConfigCommand",
    "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
    "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
}
#: The line with which the script of a deprecated tool begins.
KAFKA_WARNINGS = {"kafka-broker-api-versions": "echo 'WARNING: this tool is deprecated.' >&2\n"}
#: Passes a command to ``KafkaTools.java``. That JVM ends with the job, so each run has a folder with its start time.
_KAFKA_TOOL = """\
#!/bin/sh
{warning}folder=/tmp/tools-$(cut -d " " -f 22 /proc/1/stat)
if [ ! -d $folder ]; then
  mkdir $folder && mkfifo $folder/request $folder/status
  {java} $folder >&2 &
fi
printf '%s\\n' {main} "$@" >$folder/request
read status <$folder/status
cat $folder/output
exit $status
"""
#: How often a Kafka broker deletes the records that are older than their retention.
RETENTION_CHECK_SECONDS = 5
#: An idle server has fewer threads and polls less often, and a busy machine causes fewer elections.
_KAFKA_MEMORY_AND_TIMEOUTS = f"""\
log.cleaner.dedupe.buffer.size=4000000
log.retention.check.interval.ms={RETENTION_CHECK_SECONDS}000
group.initial.rebalance.delay.ms=0
metadata.max.idle.interval.ms=10000
replica.fetch.wait.max.ms=3000
controller.quorum.fetch.timeout.ms=10000
controller.quorum.election.timeout.ms=4000
controller.quorum.request.timeout.ms=8000
broker.session.timeout.ms=20000
initial.broker.registration.timeout.ms=900000
num.io.threads=2
num.network.threads=1
background.threads=2
group.coordinator.threads=1
"""
#: The image formats its volume at each start, and goes on if that has been done. A first start needs only one JVM here.
_KAFKA_RUN = """\
#!/bin/sh
test -e /var/lib/kafka/data/meta.properties || exec {java} launch
{java} launch 2>&1 | grep -i "already formatted" && exec {java} kafka.Kafka /opt/kafka/config/server.properties
"""
#: How often a flow looks for new topics.
REFRESH_SECONDS = 8
#: A worker of an earlier release also takes over the tasks of a lost one at once. An idle one polls less often.
#: MirrorMaker ignores a setting of its workers unless it starts with an alias.
_MIRROR_TIMEOUTS = """\
emit.heartbeats.interval.seconds=30
{alias}.scheduled.rebalance.max.delay.ms=0
{alias}.session.timeout.ms=20000
{alias}.fetch.max.wait.ms=5000
{alias}.consumer.fetch.max.wait.ms=5000
"""


@dataclass(frozen=True)
class Image:
    """`files` are the image's own. None is a folder, and a text that starts with ``#!`` is a program."""

    entrypoint: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    user: int = 0
    working_dir: str = "/"
    environment: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str | None] = field(default_factory=dict)
    #: The host's folders that the programs need.
    shared: tuple[Path, ...] = ()
    path: str = _PATH
    #: The image's ``sh``. BusyBox brings its own tools. An image without a shell can run only its own files.
    shell: Literal["busybox", "dash"] | None = "busybox"
    #: The folders in which a user who has installed the product finds its usual client.
    client_path: str = ""


@cache
def image_of(reference: str) -> Image:
    """Return the stand-in for an image such as ``nats:2.15.3``. All tags run the same release."""
    images = {
        "eclipse-mosquitto": _mosquitto,
        "nats": _nats,
        "natsio/nats-box": _nats_box,
        "rabbitmq": _rabbitmq,
        "apache/kafka": _kafka,
        "busybox": Image,
    }
    image = images[reference.partition(":")[0]]()
    return replace(image, shell="busybox") if reference.endswith("alpine") else image


@cache
def busybox_tools() -> list[str]:
    """Return the path that each tool of BusyBox has in a container."""
    listing = subprocess.run([program("busybox"), "--list"], capture_output=True, text=True, check=True)
    return [f"{_PROGRAMS}/{name}" for name in listing.stdout.split()]


def with_test_timeouts(name: str, text: str) -> str:
    """Return a written file with the memory and the timeouts of a test."""
    if name.endswith(".conf"):
        # A Mosquitto bridge waits for up to 30 seconds between its attempts.
        return re.sub(r"(?m)^connection .*$", r"\g<0>\nrestart_timeout 2", text)
    if name.endswith(".properties") and "process.roles" in text:
        return _KAFKA_MEMORY_AND_TIMEOUTS + text
    if name.endswith(".properties"):
        aliases = re.findall(r"(?m)^(\S+)\.bootstrap\.servers", text)
        text = re.sub(r"(?<=refresh\.topics\.interval\.seconds = )\d+", str(REFRESH_SECONDS), text)
        return "".join(_MIRROR_TIMEOUTS.format(alias=alias) for alias in aliases) + text
    return text


def _script(*command: str) -> str:
    return f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n'


def _mosquitto() -> Image:
    # Debian's build resolves names in the background, and its bridges fail over differently from the image's.
    server = Path(program(MOSQUITTO_SERVER)).resolve()
    return Image(
        command=(str(server), "-c", "/mosquitto/config/mosquitto.conf"),
        # Mosquitto changes from root to this user when it starts.
        user=1883,
        client_path=str(server.parents[1] / "bin"),
        shared=(server.parents[1],),
        files={
            **dict.fromkeys(["/mosquitto/config", "/mosquitto/data", "/mosquitto/log"]),
            f"{_PROGRAMS}/mosquitto_sub": _script(str(server.parents[1] / "bin" / "mosquitto_sub")),
        },
    )


def _nats() -> Image:
    server = Path(program(NATS_SERVER))
    return Image(
        entrypoint=("/nats-server",),
        command=("--config", "nats-server.conf"),
        environment={"GOMAXPROCS": "1"},
        files={"/nats-server": _script(str(server))},
        shared=(server.parent,),
        shell=None,
        client_path=str(Path(program("nats")).parent),
    )


def _nats_box() -> Image:
    client, jq = Path(program("nats")), Path(program("jq")).resolve()
    return Image(
        working_dir="/root",
        environment={"HOME": "/root"},
        files={
            "/root": None,
            "/etc/passwd": "root:x:0:0:root:/root:/bin/sh\n",
            f"{_PROGRAMS}/nats": _script(str(client)),
            f"{_PROGRAMS}/jq": _script(str(jq)),
            f"{_PROGRAMS}/nc": _NETCAT,
        },
        shared=(client.parent, jq.parents[1]),
    )


def _rabbitmq() -> Image:
    installation = Path(program("rabbitmq-server")).parents[1]
    pika = Path(importlib.import_module("pika").__file__).parent
    flags = "+S 1:1 +SDcpu 1:1 +SDio 2 +sbwt none +sbwtdcpu none +sbwtdio none"
    # By default, `rabbitmqctl` reports a node as down if a busy machine delays the handshake by seven seconds.
    flags += " -kernel net_setuptime 120"
    environment = {
        "HOME": "/var/lib/rabbitmq",
        "LANG": "C.UTF-8",
        "RUNNING_UNDER_SYSTEMD": "true",
        "RABBITMQ_CONFIG_FILE": "/etc/rabbitmq/rabbitmq.conf",
        "RABBITMQ_CONFIG_FILES": "/etc/rabbitmq/conf.d",
        "RABBITMQ_ADVANCED_CONFIG_FILE": "/etc/rabbitmq/advanced.config",
        "RABBITMQ_CONF_ENV_FILE": "/etc/rabbitmq/rabbitmq-env.conf",
        "RABBITMQ_ENABLED_PLUGINS_FILE": "/etc/rabbitmq/enabled_plugins",
        "RABBITMQ_MNESIA_BASE": "/var/lib/rabbitmq/mnesia",
        "RABBITMQ_LOG_BASE": "/var/log/rabbitmq",
        "ERL_ZFLAGS": flags,
    }
    files = {
        "/etc/rabbitmq/conf.d/10-defaults.conf": "loopback_users.guest = false\nlog.console = true\n",
        "/etc/rabbitmq/enabled_plugins": "[rabbitmq_management,rabbitmq_prometheus].\n",
        **dict.fromkeys(["/var/lib/rabbitmq", "/var/log/rabbitmq", "/dev/shm"]),
        f"{_PROGRAMS}/docker-entrypoint.sh": _script(),
        "/client/bin/python3": _script("env", f"PYTHONPATH={pika.parent}", str(Path(sys.executable).resolve())),
    }
    path = f"{rabbitmq.programs()}:{installation}/bin:{_PATH}"
    return Image(
        command=("rabbitmq-server",),
        user=999,
        environment=environment,
        files=files,
        shared=(installation, pika, Path(sys.base_prefix)),
        path=path,
        client_path="/client/bin",
        shell="dash",
    )


@cache
def kafka_program() -> JavaProgram:
    """Return the program that runs Kafka's server and its console producer."""
    return JavaProgram(_BROKERS / "edits" / "KafkaImage.java", "kafka-4")


@cache
def tools_program() -> JavaProgram:
    """Return the program that runs the Kafka tools of a job."""
    return JavaProgram(Path(__file__).with_name("KafkaTools.java"), "kafka-4")


@cache
def mirror_program() -> JavaProgram:
    """Return the program that runs MirrorMaker."""
    return JavaProgram(_BROKERS / "MirrorMakerMain.java", "mirrormaker-4")


def java_command(main: JavaProgram) -> list[str]:
    """Return the command that runs a Java program in a container."""
    return main.command(*_JVM_OPTIONS, class_list=CLASS_LIST)


def _kafka() -> Image:
    kafka, tools = java_command(kafka_program()), shlex.join(java_command(tools_program()))
    files = {
        **dict.fromkeys(["/mnt/shared/config", "/opt/kafka/config", "/var/lib/kafka/data"]),
        **{f"/opt/kafka/bin/{name}.sh": _script(*kafka, main) for name, main in _KAFKA_PROGRAMS.items()},
        **{
            f"/opt/kafka/bin/{name}.sh": _KAFKA_TOOL.format(java=tools, main=main, warning=KAFKA_WARNINGS.get(name, ""))
            for name, main in KAFKA_TOOLS.items()
        },
        "/opt/kafka/bin/connect-mirror-maker.sh": _script(*java_command(mirror_program())),
        "/etc/kafka/docker/run": _KAFKA_RUN.format(java=shlex.join(kafka)),
        f"{_PROGRAMS}/nc": _NETCAT,
    }
    # Debian keeps the JVM's configuration in /etc.
    shared = (jar_folder("kafka-4").parent, java().parents[1], *Path("/etc").glob("java*"))
    return Image(
        command=("/etc/kafka/docker/run",), user=1000, files=files, shared=shared, client_path="/opt/kafka/bin"
    )
