"""Edit a working Artemis deployment at random, and observe it with embedded brokers.

One JVM runs all brokers, in a network namespace that has only loopback. Each container has an address of its own
there. The brokers keep their messages in memory. The test's client works inside the JVM and has every permission, so
edits of acceptors and security settings affect only links.

Edits leave the Compose file unchanged, and the image's start script does not run. The published run uses ``--patience
1.5``: a message is lost if it has not arrived after the brokers were idle for 1.5 seconds.
"""

from __future__ import annotations

import random
import re
import select
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.brokers.edits.artemis_deployments import BASES, BROKERS, TOPIC
from tests.brokers.edits.artemis_edits import edit
from tests.brokers.edits.records import Delivery, Deployment, Observation
from tests.brokers.java import JavaProgram
from tests.support.timing import HANG_SECONDS

#: The host names that resolve. A chain needs a third broker.
HOSTS = (*BROKERS, "far")
_ADDRESSES = {name: f"127.0.1.{number}" for number, name in enumerate(HOSTS, 1)}
#: A message is lost if it has not arrived after the brokers were idle for this long.
_IDLE_MILLISECONDS = 1000
#: Matches a warning or an error, except those that every deployment causes.
_NOTABLE = re.compile(r"(?m)^(?:WARN|ERROR) (?!AMQ222(?:018|269|165|166)|.*hardware address).{0,300}")
#: The log lines that show a failed condition.
_FAILURES = {
    "login": r"AMQ222216|AMQ224058.*AMQ229031|AMQ229099",
    "permission": "permission refused",
    "connect": r"AMQ222080|AMQ224091|AMQ219007|AMQ214016|AMQ214033|AMQ111001|AMQ111002|AMQ224096|AMQ224104",
}


def unedited() -> list[Deployment]:
    """Return the working deployments."""
    return [
        Deployment(-number, name, "no edit", base.files(base.cores()))
        for number, (name, base) in enumerate(BASES.items(), 1)
    ]


def deployment(seed: int) -> Deployment:
    """Return a working deployment after one random edit. Most edits go to `edge`, which has the link."""
    chance = random.Random(seed)
    name, base = list(BASES.items())[seed % len(BASES)]
    while True:
        cores = base.cores()
        (broker,) = chance.choices(BROKERS, (1, 2))
        description = edit(cores[broker], chance)
        if base.files(cores) != base.files(base.cores()):
            return Deployment(seed, name, f"{broker}: {description}", base.files(cores))


def observe(deployments: Iterable[Deployment], patience: float = 1.0) -> Iterator[Observation]:
    """Run the brokers of each deployment, and yield what arrives."""
    with running() as driver:
        for edited in deployments:
            yield driver.observe(edited, patience)


@contextmanager
def running() -> Iterator[_Driver]:
    """Run the JVM for the duration of the block."""
    with ExitStack() as cleanup:
        yield _Driver(cleanup)


class _Driver:
    """The JVM that runs ``ArtemisDriver.java``."""

    def __init__(self, cleanup: ExitStack) -> None:
        self._folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        hosts, log = self._folder / "hosts", self._folder / "log"
        names = {"localhost": "127.0.0.1", **_ADDRESSES}
        hosts.write_text("".join(f"{address} {name}\n" for name, address in names.items()))
        java = JavaProgram(Path(__file__).with_name("ArtemisDriver.java"), "artemis").command(
            f"-Djdk.net.hosts.file={hosts}",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-Dorg.slf4j.simpleLogger.showThreadName=false",
            "-Dorg.slf4j.simpleLogger.showLogName=false",
        )
        command = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *java]
        with log.open("w") as errors:
            process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, cwd=self._folder
            )
        self._process = cleanup.enter_context(process)
        cleanup.callback(process.kill)
        self._log = cleanup.enter_context(log.open())

    def observe(self, edited: Deployment, patience: float) -> Observation:
        """Start the brokers of a deployment, try its route, and stop them."""
        base = BASES[edited.base]
        if any(re.search(r'"own">tcp://(?:localhost|0\.0\.0\.0)', text) for text in edited.files.values()):
            return Observation((), {}, skipped="an announced address means another host in each container")
        started = {name: self._start(name, edited.files[f"{name}/broker.xml"]) for name in BROKERS}
        answer, failed = "lost", ["start"]
        if all(started.values()):
            wait = str(round(_IDLE_MILLISECONDS * patience))
            answer, failed = self._ask("probe", base.publisher, base.subscriber, TOPIC, wait), []
        log = self._log.read()
        self._ask("stop")
        self._log.read()  # Stopping breaks the links, which is no fault.
        failed += [condition for condition, pattern in _FAILURES.items() if re.search(pattern, log)]
        lines = dict.fromkeys(_NOTABLE.findall(log))
        delivery = Delivery(
            TOPIC, base.publisher, base.subscriber, answer == "arrived", is_locked_out=answer == "locked out"
        )
        return Observation((delivery,), started, tuple(failed), tuple(lines)[:10])

    def delivered(self, files: Mapping[str, str], routes: Mapping[str, tuple[str, str]]) -> set[str]:
        """Start some brokers, and return the addresses that lead from their publisher to their only subscriber."""
        for name, text in files.items():
            assert self._start(name, text), self._log.read()
        wait = str(3 * _IDLE_MILLISECONDS)
        arrived = {address for address, ends in routes.items() if self._ask("probe", *ends, address, wait) == "arrived"}
        self._ask("stop")
        return arrived

    def _start(self, name: str, text: str) -> bool:
        file = Path(tempfile.mkdtemp(dir=self._folder)) / "broker.xml"
        file.write_text("\n".join(_in_container(name, line) for line in text.splitlines()))
        return self._ask("start", name, str(file), f"{name}-user", f"{name}-secret") == "started"

    def _ask(self, *fields: str) -> str:
        assert self._process.stdout is not None
        print(*fields, sep="\t", file=self._process.stdin, flush=True)
        ready, _, _ = select.select([self._process.stdout], [], [], HANG_SECONDS)
        answer = self._process.stdout.readline().strip() if ready else ""
        assert answer, f"no answer to {fields}: {self._log.read()[-3000:]}"
        return answer


def _in_container(name: str, line: str) -> str:
    """Replace the hosts whose meaning depends on the container."""
    own = _ADDRESSES[name]
    hosts = {"0.0.0.0": own, "localhost": own}
    if "<acceptor " in line:
        # No other container reaches its loopback, and it cannot bind the address of another container.
        hosts |= {other: "unassigned" for other in BROKERS if other != name}
        hosts["localhost"] = own.replace("127.0.1.", "127.0.2.")
    return re.sub(r"(?<=://)[\w.]+", lambda host: hosts.get(host[0], host[0]), line)
