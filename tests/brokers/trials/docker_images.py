"""Gives a Docker engine the images of a project: the official ones if it can, and otherwise stand-ins.

A stand-in has the host's programs, with the entry point, the paths, the users and the volumes of the official
Dockerfile. Its other tools are those of BusyBox.
"""

from __future__ import annotations

import io
import logging
import os
import re
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

from tests.brokers import rabbitmq
from tests.brokers.java import java
from tests.brokers.processes import program
from tests.brokers.trials.docker_engine import Engine
from tests.brokers.trials.images import KAFKA_TOOLS, KAFKA_WARNINGS, MOSQUITTO_SERVER, NATS_SERVER
from tests.support.jars import jar_folder

_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#: Every user may write to these folders.
_OPEN_FOLDERS = ("/tmp", "/var/lib/rabbitmq")
#: Alpine's ``getent`` gives up at the first key that it cannot find. That of glibc goes on.
_ALPINE_GETENT = """\
#!/bin/sh
database=$1
shift
for key; do {getent} "$database" "$key" || exit 2; done
"""
#: Debian's BusyBox lacks the option of ``nc -z HOST PORT``.
_ALPINE_NETCAT = '#!/bin/sh\nexec busybox nc "$2" "$3" -e true\n'
_MOSQUITTO_ENTRY = """\
#!/bin/sh
if [ "$(id -u)" -eq 0 ]; then chown -R 1883:1883 /mosquitto; fi
exec "$@"
"""
_NATS_ENTRY = """\
#!/bin/sh
case $1 in -*) set -- nats-server "$@" ;; esac
exec "$@"
"""
_RABBITMQ_ENTRY = """\
#!/bin/bash
case $UID:$1 in
  0:rabbitmq*) chown -R 999 /var/lib/rabbitmq; exec {setpriv} --reuid 999 --regid 999 --clear-groups "$@" ;;
esac
exec "$@"
"""
#: An earlier JDK than the image's does not know all its options. It creates an archive of classes only on request.
_KAFKA_RUN_CLASS = """\
#!/bin/sh
options=${{KAFKA_JVM_PERFORMANCE_OPTS:--XX:+UseG1GC}}
archive=$(echo "$options" | sed -n 's/.*+AutoCreateSharedArchive -XX:SharedArchiveFile=\\([^ ]*\\).*/\\1/p')
if [ -n "$archive" ] && [ ! -e "$archive" ]; then
  options=$(echo "$options" | sed 's/-XX:+AutoCreateSharedArchive -XX:SharedArchiveFile/-XX:ArchiveClassesAtExit/')
fi
exec {java} -XX:+IgnoreUnrecognizedVMOptions ${{KAFKA_HEAP_OPTS:--Xmx256M}} \\
  $options ${{KAFKA_JMX_OPTS:--Dcom.sun.management.jmxremote=true}} \\
  "-Dlog4j2.configurationFile=/opt/kafka/config/${{LOG_FILE:-tools-log4j2}}.yaml" -cp "{jars}/*" "$@"
"""
#: The image shortens the start of a server with archives of its classes. Here the server omits the second compiler,
#: and does not verify its classes.
_KAFKA_SERVER_OPTIONS = (
    "export KAFKA_JVM_PERFORMANCE_OPTS='-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=5 -XX:+UseSerialGC"
    " -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote'"
)
_KAFKA_RUN = f"""\
#!/bin/sh
{_KAFKA_SERVER_OPTIONS}
said=$(/opt/kafka/bin/kafka-run-class.sh kafka.docker.KafkaDockerWrapper setup \\
  -D /etc/kafka/docker -M /mnt/shared/config -F /opt/kafka/config 2>&1) ||
  echo "$said" | grep -i "already formatted" || {{ echo "$said"; exit 1; }}
LOG_FILE=log4j2 exec /opt/kafka/bin/kafka-run-class.sh kafka.Kafka /opt/kafka/config/server.properties
"""
_KAFKA_MIRROR = f"""\
#!/bin/sh
{_KAFKA_SERVER_OPTIONS}
LOG_FILE=connect-log4j2 exec /opt/kafka/bin/kafka-run-class.sh org.apache.kafka.connect.mirror.MirrorMaker "$@"
"""
_KAFKA_LOGGING = """\
Configuration:
  Appenders: {{Console: {{name: OUT, target: {target}, PatternLayout: {{pattern: "[%d] %p %m (%c)%n"}}}}}}
  Loggers: {{Root: {{level: {level}, AppenderRef: [{{ref: OUT}}]}}, Logger: [{{name: kafka, level: {level}}}]}}
"""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _StandIn:
    """`instructions` are those of a Dockerfile. `files` is as in `Image`."""

    instructions: Sequence[str] = ()
    files: Mapping[str, str | None] = field(default_factory=dict)
    #: The host's files and folders. They keep their paths, and bring their shared libraries.
    copied: Sequence[Path] = ()
    #: The host's program behind each path.
    programs: Mapping[str, str] = field(default_factory=dict)
    #: The name and the id of the user who owns `files`.
    user: tuple[str, int] = ("root", 0)


def provide_image(engine: Engine, reference: str, stack: ExitStack) -> None:
    """Make sure that an engine has an image. A stand-in has the official name, so it goes when `stack` closes."""
    if engine.attempt("image", "inspect", reference).returncode == 0:
        return
    # The own engine has no route out.
    if engine.process_id is None and engine.attempt("pull", reference).returncode == 0:
        return
    assert not os.environ.get("MOMLINT_TEST_OFFICIAL_IMAGES"), f"the engine cannot pull {reference}"
    _log.info("a stand-in for %s", reference)
    stand_in = _stand_in(reference)
    changes = [f"--change={line}" for line in (f"ENV PATH={_PATH}", *stand_in.instructions)]
    with tempfile.TemporaryFile() as file:
        with tarfile.open(fileobj=file, mode="w") as archive:
            _pack(stand_in, archive)
        file.seek(0)
        engine.docker("import", *changes, "-", reference, stdin=file)
    stack.callback(engine.docker, "image", "rm", "--force", reference)


def _stand_in(reference: str) -> _StandIn:
    recipes = {
        "busybox": _StandIn,
        "eclipse-mosquitto": _mosquitto,
        "nats": _nats_alpine if reference.endswith("-alpine") else _nats,
        "natsio/nats-box": _nats_box,
        "rabbitmq": _rabbitmq,
        "apache/kafka": _kafka,
    }
    return recipes[reference.partition(":")[0]]()


def _pack(stand_in: _StandIn, archive: tarfile.TarFile) -> None:
    """Write the files of a stand-in to an archive. Its own take the place of the host's."""
    busybox = program("busybox")
    tools = subprocess.run([busybox, "--list-full"], capture_output=True, text=True, check=True).stdout.split()
    programs = {f"/{tool}": busybox for tool in tools} | dict(stand_in.programs)
    links = {Path(path): Path(target).resolve() for path, target in programs.items()}
    of_host = {*links.values(), *stand_in.copied}
    folders = set(filter(Path.is_dir, of_host))
    files = {*of_host, *_libraries(of_host)} - folders
    users = dict([("root", 0), stand_in.user])
    own = {Path(path): text for path, text in stand_in.files.items()} | {
        Path("/tmp"): None,
        Path("/etc/passwd"): "".join(f"{name}:x:{id_}:{id_}::/root:/bin/sh\n" for name, id_ in users.items()),
        Path("/etc/group"): "".join(f"{name}:x:{id_}:\n" for name, id_ in users.items()),
    }
    # Docker would create a missing parent with a mode that hides it from other users.
    parents = {parent for path in (*files, *folders, *links, *own) for parent in path.parents[:-1]}
    own = {parent: None for parent in parents if folders.isdisjoint(parent.parents)} | own

    def unless_replaced(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        is_replaced = Path("/", entry.name) in own and not entry.isdir()
        return None if is_replaced or entry.name.endswith(("/jmods", "/src.zip")) else entry

    for path in sorted(folders):
        archive.add(path, filter=unless_replaced)
    for path in sorted(own.keys() - folders):
        entry, content = tarfile.TarInfo(str(path).lstrip("/")), (own[path] or "").encode()
        entry.type = tarfile.DIRTYPE if own[path] is None else tarfile.REGTYPE
        entry.size, entry.mode = len(content), 0o1777 if str(path) in _OPEN_FOLDERS else 0o755
        entry.uid = entry.gid = stand_in.user[1] if str(path) in stand_in.files else 0
        archive.addfile(entry, io.BytesIO(content))
    for path in sorted(files):
        archive.add(path.resolve(), str(path))
    for path in sorted(links.keys() - files):
        entry = tarfile.TarInfo(str(path).lstrip("/"))
        entry.type, entry.linkname = tarfile.SYMTYPE, str(links[path])
        archive.addfile(entry)


def _libraries(paths: set[Path]) -> Iterator[Path]:
    """Yield the shared libraries of some programs, and of the programs and libraries in some folders."""
    binaries = [path for path in paths if path.is_file()]
    for folder in filter(Path.is_dir, paths):
        binaries += (*folder.rglob("*.so"), *folder.glob("**/bin/*"))
    # ldd fails for a script or a static program, and goes on.
    listing = subprocess.run(["ldd", *binaries], capture_output=True, text=True, check=False).stdout
    for found in re.findall(r"(/\S+) \(0x", listing):
        library = Path(os.path.normpath(found))
        if paths.isdisjoint(library.parents):
            yield library


def _mosquitto() -> _StandIn:
    server = Path(program(MOSQUITTO_SERVER)).resolve()
    client = server.parents[1] / "bin" / "mosquitto_sub"
    folders = dict.fromkeys(["/mosquitto", "/mosquitto/config", "/mosquitto/data", "/mosquitto/log"])
    return _StandIn(
        instructions=[
            'ENTRYPOINT ["/docker-entrypoint.sh"]',
            'CMD ["/usr/sbin/mosquitto", "-c", "/mosquitto/config/mosquitto.conf"]',
            'VOLUME ["/mosquitto/data", "/mosquitto/log"]',
        ],
        files={**folders, "/docker-entrypoint.sh": _MOSQUITTO_ENTRY},
        programs={
            "/usr/sbin/mosquitto": str(server),
            "/usr/bin/mosquitto_sub": str(client),
        },
        user=("mosquitto", 1883),
    )


def _nats() -> _StandIn:
    return _StandIn(['ENTRYPOINT ["/nats-server"]'], programs={"/nats-server": program(NATS_SERVER)})


def _nats_alpine() -> _StandIn:
    return _StandIn(
        instructions=['ENTRYPOINT ["docker-entrypoint.sh"]'],
        files={"/usr/local/bin/docker-entrypoint.sh": _NATS_ENTRY},
        programs={"/usr/local/bin/nats-server": program(NATS_SERVER)},
    )


def _nats_box() -> _StandIn:
    programs = {"/usr/local/bin/nats": program("nats"), "/usr/local/bin/jq": program("jq")}
    return _StandIn(["WORKDIR /root"], {"/root": None, "/usr/local/bin/nc": _ALPINE_NETCAT}, programs=programs)


def _rabbitmq() -> _StandIn:
    tools, erlang = rabbitmq.programs(), Path(program("erl")).resolve().parent
    folders = dict.fromkeys(["/var/lib/rabbitmq", "/var/log/rabbitmq", "/etc/rabbitmq", "/etc/rabbitmq/conf.d"])
    return _StandIn(
        instructions=[
            'ENTRYPOINT ["docker-entrypoint.sh"]',
            'CMD ["rabbitmq-server"]',
            f"ENV PATH={tools}:{erlang}:{_PATH} HOME=/var/lib/rabbitmq LANG=C.UTF-8 RUNNING_UNDER_SYSTEMD=true",
            # An idle scheduler must not spin, because other trials need the processor.
            'ENV ERL_ZFLAGS="+sbwt none +sbwtdcpu none +sbwtdio none"',
            "VOLUME /var/lib/rabbitmq",
        ],
        files={
            **folders,
            f"{tools}/rabbitmq-defaults": re.sub(r"(?m)^SYS_PREFIX=.*", "", (tools / "rabbitmq-defaults").read_text()),
            "/etc/rabbitmq/conf.d/10-defaults.conf": "loopback_users.guest = false\nlog.console = true\n",
            "/usr/local/bin/docker-entrypoint.sh": _RABBITMQ_ENTRY.format(setpriv="/usr/local/bin/setpriv"),
        },
        copied=[tools.parent, erlang.parent],
        programs={f"/usr/local/bin/{name}": program(name) for name in ("getent", "setpriv", "df")}
        | {"/bin/bash": program("bash")},
        user=("rabbitmq", 999),
    )


def _kafka() -> _StandIn:
    jars = jar_folder("kafka-image")
    files: dict[str, str | None] = {
        **dict.fromkeys(["/mnt/shared/config", "/opt/kafka/config", "/var/lib/kafka/data", "/etc/kafka/secrets"]),
        "/etc/kafka/docker/run": _KAFKA_RUN,
        "/etc/kafka/docker/log4j2.yaml": _KAFKA_LOGGING.format(target="SYSTEM_OUT", level="INFO"),
        "/opt/kafka/config/connect-log4j2.yaml": _KAFKA_LOGGING.format(target="SYSTEM_OUT", level="INFO"),
        "/opt/kafka/config/tools-log4j2.yaml": _KAFKA_LOGGING.format(target="SYSTEM_ERR", level="WARN"),
        "/opt/kafka/bin/kafka-run-class.sh": _KAFKA_RUN_CLASS.format(java=java(), jars=jars),
        "/opt/kafka/bin/connect-mirror-maker.sh": _KAFKA_MIRROR,
        "/usr/local/bin/nc": _ALPINE_NETCAT,
        "/usr/local/bin/getent": _ALPINE_GETENT.format(getent="/usr/local/lib/getent"),
    }
    for name, main in KAFKA_TOOLS.items():
        command = f'exec /opt/kafka/bin/kafka-run-class.sh {main} "$@"'
        files[f"/opt/kafka/bin/{name}.sh"] = f"#!/bin/sh\n{KAFKA_WARNINGS.get(name, '')}{command}\n"
    return _StandIn(
        instructions=[
            "USER appuser",
            'CMD ["/etc/kafka/docker/run"]',
            'VOLUME ["/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"]',
        ],
        files=files,
        # Debian keeps the JVM's configuration in /etc.
        copied=[jars, java().parents[1], *Path("/etc").glob("java*")],
        programs={"/usr/local/lib/getent": program("getent")},
        user=("appuser", 1000),
    )
