"""Edit the settings of a Spring Boot service, and observe whether its message reaches the topic or queue ``orders``."""

from __future__ import annotations

import shlex
import shutil
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path

from tests.brokers.edits.client_brokers import Brokers
from tests.brokers.edits.client_container import CLIENT, run_client
from tests.brokers.edits.client_edits import edited
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.edits.records import Delivery, Deployment, Observation
from tests.brokers.java import JavaProgram

_ADDED_VARIABLES = (
    "SPRING_PROFILES_ACTIVE=prod",
    "SPRING_KAFKA_BOOTSTRAP_SERVERS=localhost:29092",
    "SPRING_KAFKA_PRODUCER_BOOTSTRAPSERVERS=kafka:29092",
    "SPRING_KAFKA_SECURITY_PROTOCOL=SSL",
    "SPRING_RABBITMQ_ADDRESSES=localhost:5672",
    "SPRING_RABBITMQ_PORT=15672",
    "TZ=Europe/London",
)
_CLASS_LIST = "/tmp/classes.txt"
#: The container's ``java`` replaces ``-jar app.jar`` with a class path, so that all edits share one class archive.
_JAVA = """\
#!/bin/bash
options=()
while (($#)); do
  if [[ $1 == -jar && $2 == app.jar ]]; then
    exec {java} "${{options[@]}}" -cp {class_path}:/src/src/main/resources {main} "${{@:3}}"
  fi
  options+=("$1")
  shift
done
exec {java} "${{options[@]}}"
"""


def deployment(seed: int) -> Deployment:
    """Return the edited deployment of a seed."""
    return edited("spring", seed, _ADDED_VARIABLES)


def observe(deployments: Iterable[Deployment], _patience: float = 1.0) -> Iterator[Observation]:
    """Start the brokers, and run the application with the settings of each deployment."""
    application = JavaProgram(Path(__file__).with_name("SpringTill.java"), "spring")
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        brokers = Brokers(Path(folder).resolve(), stack)
        for current in deployments:
            output = _run(application, brokers.sandbox, current.files)
            brokers.assert_running()
            results = [line for line in output if line.startswith("result: ")]
            delivery = Delivery("orders", CLIENT, "broker", "result: arrived in orders" in results)
            if delivery.has_arrived:
                application.archive_classes(brokers.sandbox.path(CLIENT, _CLASS_LIST))
            yield Observation((delivery,), {CLIENT: "started" in output}, log=tuple(results or output[:6]))


def _run(application: JavaProgram, sandbox: Sandbox, files: Mapping[str, str]) -> list[str]:
    *java, _, class_path, main = application.command(class_list=_CLASS_LIST)
    launcher = _JAVA.format(java=shlex.join(java), class_path=shlex.quote(class_path), main=main)
    module = {name.replace(CLIENT, "/src", 1): text for name, text in files.items() if name.startswith(f"{CLIENT}/")}
    sandbox.write(CLIENT, {**module, "/app": None, "/launcher/java": launcher})
    sandbox.path(CLIENT, "/launcher/java").chmod(0o755)
    output = run_client(sandbox, files, {"PATH": "/launcher:/usr/bin:/bin"})
    shutil.rmtree(sandbox.path(CLIENT, "/src"))
    return output
