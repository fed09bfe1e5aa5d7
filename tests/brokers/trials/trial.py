"""Tries each promise of a proved design on the brokers that its written files start.

    faults = run_trial(Path("topology.yaml"), folder)

README.md lists the stages.
Every wait is for a condition. A promise counts as broken only after the product's patience on the `UnloadedClock`.
"""

from __future__ import annotations

import io
import itertools
import logging
import random
import re
import signal
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import ExitStack, redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from typing import NamedTuple

from momlint.cli import main
from tests.brokers.trials.clients import ANSWER_SECONDS, Attempt, Batch, Clients, Reader
from tests.brokers.trials.kafka_clients import KafkaClients
from tests.brokers.trials.mosquitto_clients import MosquittoClients
from tests.brokers.trials.nats_clients import NatsClients
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import (
    Failure,
    Flow,
    NotProvedError,
    Promises,
    backlog,
    kind_of,
    outage_seconds,
    subscribed,
)
from tests.brokers.trials.rabbitmq_clients import RabbitClients
from tests.brokers.trials.running_project import RunningProject

PRODUCTS = {"mosquitto": MosquittoClients, "nats": NatsClients, "rabbitmq": RabbitClients, "kafka": KafkaClients}
#: The messages of each flow in one round.
_MESSAGES = 5
#: A busy machine can break a connection, and so lose or repeat a message. A fault must show in this many rounds.
_ROUNDS = 3
#: How long a message may take after a later one has arrived, which may have taken another path.
_OVERTAKING_SECONDS = 10.0
#: How long the brokers get for work whose end no event shows. It exceeds the interval of the `UnloadedClock`.
_REST_SECONDS = 3.0
#: The most messages of one flow in an outage, and the most that a publisher sends before the subscribers read.
_LONGEST_BACKLOG, _CHUNK = 30_000, 200
#: A message without an answer may still take a place in a backlog, so its publisher waits for long.
_FILL_ANSWER_SECONDS = 120.0
_TEXT = re.compile(r"trial-\d+")
_log = logging.getLogger(__name__)


class Fault(NamedTuple):
    """A broken promise: no start, undelivered, lossy, duplicated, leaked, not durable, admitted or refused."""

    stage: str
    kind: str
    detail: str


class BrokenPromiseError(Exception):
    """The arguments are the kind and the detail of a `Fault`."""


class Route(NamedTuple):
    """A flow, by its position among the promises' flows, and the usual broker of one of its subscribers."""

    flow: int
    subscriber: str


class _Message(NamedTuple):
    """A message of a flow. `broker` is where it was published, and no copy may reach those in `forbidden`."""

    flow: Flow
    broker: str
    forbidden: set[str]


class Trial:
    """The clients of a running design, and what they have sent and received."""

    def __init__(self, promises: Promises, clients: Clients) -> None:
        self.stage = "start"
        self._clients, self._project = clients, clients.project
        self._follow(promises)
        self._failure = Failure()
        self._generation = 0
        self._numbers = itertools.count()
        self._sent: dict[str, _Message] = {}
        #: The copies of each text that the subscribers of a filter have got, by their usual broker and that filter.
        self._copies: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        #: The usual brokers of the subscribers that each reader stands for.
        self._homes: dict[Reader, set[str]] = {}
        #: The durable messages that have not arrived yet.
        self._owed: list[tuple[Route, str]] = []
        #: The number of received messages that no client of the trial has sent.
        self._foreign_messages = 0

    def start(self) -> None:
        """Start the project, and try normal operation with early and with late subscribers."""
        self._begin("start")
        self._up()
        self._try_first_messages()
        self.try_late_subscribers()

    def try_late_subscribers(self) -> None:
        """Deliver to new subscribers."""
        self._begin("late subscribers")
        self._generation += 1
        self._try_routes()

    def try_refusals(self) -> None:
        """Make each attempt of the product's clients. None may leave a route broken."""
        self._begin("refusals")
        self._try_attempts(self._clients.attempts())
        self._subscribe()
        self._probe(self._routes())

    def try_command(self, line: str) -> None:
        """Run the command that ``render`` prints. A subscriber must get its message."""
        self._begin("printed command")
        self._subscribe()
        earlier = self._foreign_messages
        result = self._project.run_on_host(line)
        if result.returncode or not self._wait(lambda: self._foreign_messages > earlier):
            raise BrokenPromiseError("undelivered", f"{line}: exit code {result.returncode}: {result.stdout}")

    def try_faults(self, draw: random.Random, most: int | None, *, every: bool = False, restarts: bool = False) -> None:
        """Try the tolerated failures, and an outage of each kind of link. `run_trial` describes the arguments."""
        promises = self._promises
        failures = promises.failures(draw, every=every)
        links = draw.sample(promises.links, len(promises.links))
        durable = [flow for flow in promises.flows if flow.entry.durable]
        held = {kind_of(*link): link for link in links if any(promises.crosses(flow, link) for flow in durable)}
        for failure in failures[:most]:
            self.try_failure(failure)
        for link in list(held.values())[:most]:
            self.try_outages(link, restarts=restarts)

    def fault_of(self, broken: BrokenPromiseError) -> Fault:
        """Return a broken promise with its stage, and with the errors of the clients."""
        kind, detail = broken.args
        return Fault(self.stage, kind, f"{detail} {self._clients.errors or ''}".strip())

    def try_failure(self, failure: Failure) -> None:
        """Kill servers and cut links, move the clients, deliver, and repair the failure."""
        self._try_standbys(failure)
        self._begin(f"without {failure}")
        services = self._clients.failing_services(failure.servers)
        self._project.kill(services)
        self._cut(failure.links)
        self._failure = failure
        self._subscribe()
        waiting = [route for route in self._routes() if self._promises.waits_in_failures(self._flows[route.flow].entry)]
        self._owed += self._publish(waiting, _MESSAGES)
        self._try_routes()
        self._collect_owed()
        self._begin(f"after {failure}")
        self._project.start(services)
        self._join(failure.links)
        self._failure = Failure()
        if not self._wait(self._clients.is_settled):
            raise BrokenPromiseError(
                "no start", f"a server, a replica or a link is missing: {self._project.last_lines()}"
            )
        self._move_links_back()
        self._try_routes()

    def try_outages(self, link: tuple[str, str], *, restarts: bool) -> None:
        """Cut a link while both its ends run. Do so for each ``max_outage``, and for the entries without one."""
        held = [route for route in self._durable_routes() if self._promises.crosses(self._flows[route.flow], link)]
        for seconds in sorted({outage_seconds(self._flows[route.flow].entry) for route in held}):
            self._begin(f"outage of {'--'.join(link)}")
            self._subscribe()
            self._cut([link])
            if seconds:
                self._fill(held, seconds)
            else:
                self._owed += self._publish(held, _MESSAGES)
            self._pause(self._clients.outage_seconds, lambda: not self._unpaid())
            if restarts:
                self._restart(link)
            if not seconds:
                # A backlog may arrive before its subscribers have reconnected.
                self._clients.subscribe([])
            self._join([link])
            self._settle()
            self._move_links_back()
            self._subscribe()
            self._collect_owed()
            self._deliver(self._routes())

    def _follow(self, promises: Promises) -> None:
        self._promises, self._flows = promises, promises.flows
        self._forbidden = [promises.forbidden(flow) for flow in self._flows]

    def _up(self, *, awaits_jobs: bool = False, interrupts: bool = False) -> None:
        if not self._project.up(2 * self._clients.patience_seconds, awaits_jobs=awaits_jobs, interrupts=interrupts):
            raise BrokenPromiseError("no start", str(self._project.last_lines()))

    def _try_first_messages(self) -> None:
        """Publish as soon as the start has returned. The promises begin then, so no probe may come earlier."""
        self._subscribe()
        self._owed += self._publish(self._durable_routes(), _MESSAGES)
        self._try_routes()
        self._collect_owed()
        self._settle()

    def _try_attempts(self, attempts: Iterable[Attempt]) -> None:
        for attempt in attempts:
            _log.info("%s", attempt.description)
            if not attempt.is_allowed and _succeeds(attempt):
                raise BrokenPromiseError("admitted", attempt.description)
            if attempt.is_allowed and not self._wait(partial(_succeeds, attempt)):
                raise BrokenPromiseError("refused", attempt.description)

    def _try_standbys(self, failure: Failure) -> None:
        """Move only the subscribers. Their failover target must get the durable messages before anything fails."""
        routes = [
            route
            for route in self._durable_routes()
            if self._promises.requires(self._flows[route.flow], route.subscriber, failure)
            and self._promises.has_copy_at_standby(route.subscriber, failure)
        ]
        if routes:
            self._begin(f"standby for {failure}")
            self._subscribe(failure=failure)
            self._deliver(routes)

    def _begin(self, stage: str) -> None:
        self.stage = stage
        _log.info("%s", stage)

    def _routes(self) -> list[Route]:
        """Return the routes that must deliver now."""
        return [
            Route(number, subscriber)
            for number, flow in enumerate(self._flows)
            for subscriber in self._promises.names(flow.entry.subscribers)
            if self._promises.requires(flow, subscriber, self._failure)
        ]

    def _durable_routes(self) -> list[Route]:
        return [route for route in self._routes() if self._flows[route.flow].entry.durable]

    def _try_routes(self) -> None:
        """Deliver without wildcard subscribers first, because their interest can hide a fault."""
        self._subscribe()
        self._deliver(self._routes())
        banned = [number for number, brokers in enumerate(self._forbidden) if brokers]
        if banned:
            self._subscribe(watched={broker for brokers in self._forbidden for broker in brokers})
            # No event shows that the interest of a wildcard has spread, or that a leak will not come.
            for _ in range(2):
                self._pause(0.5)
                for number in banned:
                    self._send(number, 1)
                self._probe(self._routes())
            self._pause(0.5)
            # No design declares these subscribers, so they leave before the next stage. README.md has the reasons.
            self._subscribe()
            self._rest()

    def _subscribe(self, watched: Collection[str] = (), failure: Failure | None = None) -> None:
        """Move the subscribers to their working brokers, and put a wildcard subscriber at each `watched` broker."""
        failure = failure or self._failure
        self._homes = defaultdict(set)
        for entry in self._promises.entries:
            for home in self._promises.names(entry.subscribers):
                if broker := self._promises.location(home, "subscribers", failure):
                    self._homes[Reader(broker, subscribed(entry), self._generation)].add(home)
        needed = set()
        for route in self._routes():
            broker = self._promises.location(route.subscriber, "subscribers", failure)
            if broker:
                needed.add(Reader(broker, subscribed(self._flows[route.flow].entry), self._generation))
        needed.update(Reader(broker, None) for broker in watched if self._promises.is_up(broker, failure))
        self._open_readers(needed)

    def _open_readers(self, readers: Collection[Reader]) -> None:
        if not self._wait(lambda: self._clients.subscribe(sorted(readers, key=str))):
            kind = "no start" if self.stage == "start" else "undelivered"
            raise BrokenPromiseError(kind, f"a client cannot subscribe: {self._project.last_lines()}")

    def _deliver(self, routes: Sequence[Route]) -> None:
        """Wait until the routes work. Then require a round in which each message arrives, and only once."""
        self._probe(routes)
        for _ in range(_ROUNDS):
            counts = self._round(routes)
            lossy = [route for route in routes if 0 in counts[route]]
            doubled = [route for route in routes if max(counts[route]) > 1 and self._has_one_path(route)]
            if not lossy and not doubled:
                return
            _log.info("copies of each message: %s", counts)
        raise BrokenPromiseError("lossy" if lossy else "duplicated", self._describe(lossy or doubled))

    def _round(self, routes: Sequence[Route]) -> dict[Route, list[int]]:
        """Publish some messages for each route, and count the copies of each that arrive."""
        sent = self._publish(routes, _MESSAGES)
        # Later messages show that the earlier ones have had their time.
        self._probe(routes)
        self._wait(lambda: all(self._count(route, text) for route, text in sent), _OVERTAKING_SECONDS)
        self._rest()
        counts = defaultdict(list)
        for route, text in sent:
            counts[route].append(self._count(route, text))
        return counts

    def _has_one_path(self, route: Route) -> bool:
        return not self._flows[route.flow].entry.allows_duplicates

    def _probe(self, routes: Iterable[Route]) -> None:
        """Send messages until each route has delivered one of them."""
        waiting, probes = list(routes), defaultdict(list)
        deadline, pause = self._project.now() + self._clients.patience_seconds, 0.5

        def have_arrived() -> bool:
            waiting[:] = [
                route for route in waiting if not any(self._count(route, text) for text in probes[route.flow])
            ]
            return not waiting

        while waiting:
            if self._project.now() > deadline:
                raise BrokenPromiseError("undelivered", self._describe(waiting))
            for number in {route.flow for route in waiting}:
                probes[number] += self._send(number, 1)
            self._pause(pause, have_arrived)
            pause = min(2 * pause, 4)

    def _send(self, number: int, count: int, seconds: float = ANSWER_SECONDS) -> list[str]:
        """Publish new messages of a flow, and return those that its broker has accepted."""
        flow = self._flows[number]
        broker = self._promises.location(flow.publisher, "publishers", self._failure)
        if broker is None:
            return []
        texts = [f"trial-{next(self._numbers)}" for _ in range(count)]
        self._sent.update(dict.fromkeys(texts, _Message(flow, broker, self._forbidden[number])))
        return self._clients.publish(Batch(broker, flow.entry.filter, flow.topic, texts), seconds)

    def _send_until_accepted(self, number: int, count: int, seconds: float = ANSWER_SECONDS) -> list[str]:
        """Publish until the broker accepts a message. Return nothing if it refuses for the product's patience."""
        texts: list[str] = []
        self._wait(lambda: texts.extend(self._send(number, count, seconds)) or texts)
        return texts

    def _publish(self, routes: Sequence[Route], count: int) -> list[tuple[Route, str]]:
        """Publish up to `count` messages of each flow. Return each route with each accepted message of its flow."""
        sent = []
        for number in sorted({route.flow for route in routes}):
            own = [route for route in routes if route.flow == number]
            texts = self._send_until_accepted(number, count)
            if not texts:
                raise BrokenPromiseError("undelivered", f"no write succeeds: {self._describe(own)}")
            sent += itertools.product(own, texts)
        return sent

    def _fill(self, routes: Sequence[Route], seconds: float) -> None:
        """Publish what each publisher sends in an outage. The entries that promise to survive it must lose nothing."""
        # Overlapping entries share their publishers, whose messages count once.
        flows: dict[tuple[str, str], int] = {}
        for number in sorted({route.flow for route in routes}):
            if not self._promises.is_overlap(self._flows[number].entry):
                flows.setdefault((self._flows[number].entry.filter, self._flows[number].publisher), number)
        for number in flows.values():
            entry = self._flows[number].entry
            amount = min(backlog(entry, seconds), _LONGEST_BACKLOG) if entry.rate else _MESSAGES
            promised = [route for route in routes if route.flow == number and outage_seconds(entry) >= seconds]
            accepted = 0
            while accepted < amount:
                texts = self._send_until_accepted(number, min(_CHUNK, amount - accepted), _FILL_ANSWER_SECONDS)
                if not texts and promised:
                    raise BrokenPromiseError("not durable", f"refused after {accepted}: {self._describe(promised)}")
                if not texts:
                    break
                accepted += len(texts)
                self._owed += itertools.product(promised, texts)

    def _unpaid(self) -> list[tuple[Route, str]]:
        self._owed = [(route, text) for route, text in self._owed if not self._count(route, text)]
        return self._owed

    def _collect_owed(self) -> None:
        """Wait for the durable messages, for as long as more of them arrive."""
        while missing := len(self._unpaid()):
            # A broker sends only a few messages before it waits for their acknowledgements.
            self._receive(linger_seconds=0.2)
            if not self._wait(lambda: len(self._unpaid()) < missing):
                routes = dict.fromkeys(route for route, _ in self._owed)
                raise BrokenPromiseError("not durable", f"{missing} messages are missing: {self._describe(routes)}")

    def _restart(self, brokers: Iterable[str]) -> None:
        """Recreate one server of each broker in turn, after an orderly stop."""
        for broker in brokers:
            services = self._clients.services_of(broker)[:1]
            self._project.kill(services, signal.SIGTERM)
            self._project.start(services)

    def _move_links_back(self) -> None:
        """Keep each link with ``returns: true`` from its standby, until it has connected to its usual end."""
        for fixed, usual, standby in self._promises.moved_back():
            self._cut([(fixed, standby)])
            self._wait(partial(self._clients.are_connected, fixed, usual))
            self._join([(fixed, standby)])

    def _settle(self) -> None:
        """Wait for all replicas and links. If one stays missing, a failure will show it."""
        self._wait(self._clients.is_settled)

    def _cut(self, links: Iterable[tuple[str, str]]) -> None:
        for link in links:
            for sides in self._clients.link_sides(*link):
                self._project.network.cut(*sides)

    def _join(self, links: Iterable[tuple[str, str]]) -> None:
        for link in links:
            for sides in self._clients.link_sides(*link):
                self._project.network.join(*sides)

    def _wait(self, is_done: Callable[[], object], seconds: float | None = None) -> bool:
        return self._project.wait(lambda: self._receive() or is_done(), seconds or self._clients.patience_seconds)

    def _rest(self) -> None:
        """Let the brokers deliver further copies, take acknowledgements, and withdraw subscriptions from links."""
        self._wait(lambda: False, _REST_SECONDS)

    def _pause(self, seconds: float, is_done: Callable[[], object] = lambda: False) -> None:
        self._project.pause(seconds, lambda: self._receive() or is_done())

    def _receive(self, linger_seconds: float = 0.0) -> None:
        """Count the messages that arrive, until none has come for `linger_seconds`."""
        received_at = time.monotonic()
        while True:
            receipts = self._clients.receive()
            for reader, topic, body in receipts:
                self._foreign_messages += not _TEXT.search(body)
                for text in _TEXT.findall(body):
                    self._record(reader, topic, text)
            if receipts:
                received_at = time.monotonic()
            elif time.monotonic() >= received_at + linger_seconds:
                return
            else:
                time.sleep(0.002)

    def _record(self, reader: Reader, topic: str, text: str) -> None:
        message = self._sent[text]
        flow = message.flow
        if reader.broker in message.forbidden and reader.broker != message.broker:
            raise BrokenPromiseError("leaked", f"{flow.topic} from {message.broker} is at {reader.broker} as {topic}")
        # Without `arrives_as`, only a copy that has kept its name counts.
        if reader.filter == subscribed(flow.entry) and (flow.entry.arrives_as or topic == flow.topic):
            for home in self._homes.get(reader, ()):
                self._copies[home, reader.filter][text] += 1

    def _count(self, route: Route, text: str) -> int:
        return self._copies[route.subscriber, subscribed(self._flows[route.flow].entry)][text]

    def _describe(self, routes: Iterable[Route]) -> str:
        flows = ((self._flows[route.flow], route.subscriber) for route in routes)
        return "; ".join(f"{flow.topic} from {flow.publisher} to {subscriber}" for flow, subscriber in flows)


def _succeeds(attempt: Attempt) -> bool:
    try:
        return attempt.succeeds()
    except OSError as error:
        _log.info("%r", error)
        return False


def run_render(design: Path, folder: Path, *options: str) -> tuple[int, str]:
    """Run ``momlint render --to compose``, and return its exit code and its output."""
    output = io.StringIO()
    with redirect_stdout(output), redirect_stderr(output):
        status = main(["render", str(design), "--to", "compose", "-o", str(folder), *options])
    return status, output.getvalue()


def write_files(design: Path, folder: Path) -> str:
    """Write the files of a design, and return the printed command that publishes. Raises `NotProvedError`."""
    status, output = run_render(design, folder)
    if status:
        raise NotProvedError(output)
    return output.partition("To try one")[2].partition("\n")[2].partition("\n")[0].strip()


def run_trial(
    design: Path,
    folder: Path,
    *,
    written: Path | None = None,
    command: str = "",
    seed: int = 0,
    most: int | None = None,
    every: bool = False,
    restarts: bool = False,
    client_kind: Callable[[Promises, RunningProject], Clients] | None = None,
    project_kind: Callable[[Path, Path, ExitStack], RunningProject] = Project,
) -> Fault | None:
    """Return the first promise that a design breaks. `folder` gets its files and the logs of its services.

    `written` is a folder that has the files already. `seed` chooses among alike servers and links, unless `every` of
    them is to fail. `most` limits the number of failures, and that of the links with an outage. With `restarts`, both
    ends of a link restart during its outage. `client_kind` replaces the product's usual clients. `command` is
    the printed one, if it publishes to a topic with a subscriber. `project_kind` runs the containers.
    """
    promises = Promises(design)
    if written is None:
        written = folder / "written"
        write_files(design, written)
    with ExitStack() as stack:
        clients = (client_kind or PRODUCTS[promises.product])(promises, project_kind(written, folder, stack))
        stack.callback(clients.close)
        trial = Trial(promises, clients)
        try:
            trial.start()
            trial.try_refusals()
            if command:
                trial.try_command(command)
            trial.try_faults(random.Random(seed), most, every=every, restarts=restarts)
        except BrokenPromiseError as broken:
            return trial.fault_of(broken)
    return None
