"""Applies each folder of a `History` to running brokers that hold messages, and tries the new promises.

    outcome = run_series(history)

README.md lists the stages.
"""

from __future__ import annotations

import logging
import random
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import ExitStack
from typing import NamedTuple

from momlint.model.topology.resolved import Topic
from tests.brokers.trials.change_history import Deployment, History
from tests.brokers.trials.clients import Clients, Reader
from tests.brokers.trials.credentials import Credentials
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import Flow, Promises, subscribed
from tests.brokers.trials.running_project import Applied
from tests.brokers.trials.trial import PRODUCTS, BrokenPromiseError, Fault, Route, Trial

#: The messages of each flow that wait at each place.
_WAITING_MESSAGES = 3
_log = logging.getLogger(__name__)


class Start(NamedTuple):
    """A start after a change. All its `waiting` messages have arrived.

    `exempt` counts the other waiting messages, whose routes are gone. `repeats` counts the further copies of all
    messages. `interruptions` counts the kills of jobs.
    """

    description: str
    applied: Applied
    waiting: int
    exempt: int
    repeats: int
    interruptions: int


class Outcome(NamedTuple):
    """The first broken promise of a series, and the starts before it."""

    fault: Fault | None
    starts: list[Start]


class _Waiting(NamedTuple):
    """An acknowledged message that a subscriber has not read."""

    flow: Flow
    subscriber: str
    text: str


class _Copy(NamedTuple):
    reader: Reader
    topic: str
    text: str


class ChangeTrial(Trial):
    """A trial whose design changes. Its subscribers keep their sessions, consumers and groups."""

    def __init__(self, promises: Promises, clients: Clients) -> None:
        super().__init__(promises, clients)
        self._change = ""
        self._received: Counter[_Copy] = Counter()
        #: The readers that have got each text.
        self._readers_of: dict[str, set[Reader]] = defaultdict(set)

    def start_first(self, after_up: Callable[[], object] = lambda: None) -> None:
        """Start the first folder. One of release 0.11 promises nothing until its links have connected.

        `after_up` runs before any client has connected.
        """
        self._begin("start")
        self._up(awaits_jobs=not self._project.has_logins)
        after_up()
        if self._project.has_logins:
            self._try_first_messages()
        else:
            self._settle()
            self._try_routes()

    def try_change(self, deployment: Deployment, *, interrupts: bool) -> Start:
        """Leave messages waiting, start a changed folder, and count the messages. `interrupts` kills its jobs."""
        self._change = f" [{deployment.folder.name}: {deployment.description}]"
        old, had_logins = self._promises, self._project.has_logins
        self._begin("waiting messages")
        waiting, sides = self._leave_messages()
        earlier_copies = self._received.copy()

        self._begin("change")
        self._clients.disconnect()
        links = {name: self._project.link_logins([name]) for name in self._project.services}
        applied = self._project.apply(deployment.folder)
        _log.info("%s", applied)
        for first, second in sides:
            self._project.network.join(first, second)
        self._change_promises(deployment.designs[-1])
        interruptions = self._project.interruptions.total()
        self._up(interrupts=interrupts)
        if not had_logins:
            self._try_attempts(self._clients.old_logins())
        self._try_first_messages()

        self._begin("count")
        owed = [own for own in waiting if is_kept(own.flow, own.subscriber, [old, *deployment.designs])]
        self._collect_waiting(owed)
        repeats, of_arrived = self._repeats(earlier_copies)
        # A killed service cannot save what it has passed on, so its successor rightly sends that again.
        if set(applied.killed).issubset(self._project.jobs()):
            self._refuse_repeats(of_arrived, [old, *deployment.designs])
        self._try_removed_links({login: links[name][login] for name in applied.removed for login in links[name]}, old)
        interruptions = self._project.interruptions.total() - interruptions
        exempt = len(waiting) - len(owed)
        return Start(deployment.description, applied, len(owed), exempt, repeats.total(), interruptions)

    def try_interruption(self, stage: str, interrupt: Callable[[], object]) -> None:
        """Leave messages waiting, and call a function that stops some services and starts them. No message is lost."""
        self._begin(f"waiting messages before {stage}")
        waiting, sides = self._leave_messages()
        self._pause(self._clients.unsaved_seconds)
        self._begin(stage)
        self._clients.disconnect()
        interrupt()
        for first, second in sides:
            self._project.network.join(first, second)
        self._collect_waiting(waiting)
        self._settle()
        self._try_routes()
        _log.info("%d waiting messages have arrived", len(waiting))

    def try_second_start(self, deployment: Deployment) -> None:
        """Start the running folder again. Only its jobs may run, and they may break no route and repeat nothing."""
        self._begin("second start")
        self._subscribe()
        self._deliver(self._routes())
        earlier_copies, launches = self._received.copy(), self._project.launches.copy()
        self._project.apply(deployment.folder)
        self._up()
        if restarted := (self._project.launches - launches).keys() - self._project.jobs():
            raise BrokenPromiseError("restarted", ", ".join(sorted(restarted)))
        self._deliver(self._routes())
        _, of_arrived = self._repeats(earlier_copies)
        self._refuse_repeats(of_arrived, [self._promises])

    def _begin(self, stage: str) -> None:
        super()._begin(stage + self._change)

    def _leave_messages(self) -> tuple[list[_Waiting], list[tuple[list[str], list[str]]]]:
        """Publish while the subscribers are away, and then behind each link. Return the messages and the cuts.

        The links that are farthest from the publishers are cut first, so that messages wait at every hop.
        """
        promises = self._promises
        self._subscribe()
        self._rest()
        self._clients.subscribe([])
        stored = [route for route in self._routes() if promises.is_stored(self._entry(route), route.subscriber)]
        sent = self._publish(stored, _WAITING_MESSAGES)
        layers = defaultdict(list)
        for link in promises.links:
            if held := self._held_by([link]):
                layers[max(promises.hops(self._flows[route.flow].publisher, link) for route in held)].append(link)
        sides = []
        for _, links in sorted(layers.items(), reverse=True):
            self._rest()
            self._cut(links)
            sides += [own for link in links for own in self._clients.link_sides(*link)]
            sent += self._publish(self._held_by(links), _WAITING_MESSAGES)
        self._rest()
        return [_Waiting(self._flows[route.flow], route.subscriber, text) for route, text in sent], sides

    def _try_removed_links(self, logins: Mapping[str, Credentials], old: Promises) -> None:
        """Try the logins of the removed services, unless another service has them now."""
        topics = sorted({topic for flow in old.flows for topic in (flow.topic, old.example(subscribed(flow.entry)))})
        for login in sorted(logins.keys() - self._project.link_logins(self._project.services).keys()):
            self._begin("removed links")
            self._try_attempts(self._clients.attempts_of_removed(logins[login], topics))

    def _held_by(self, links: Collection[tuple[str, str]]) -> list[Route]:
        crosses = self._promises.crosses
        return [own for own in self._durable_routes() if any(crosses(self._flows[own.flow], link) for link in links)]

    def _entry(self, route: Route) -> Topic:
        return self._flows[route.flow].entry

    def _change_promises(self, promises: Promises) -> None:
        """Follow a new design. An earlier message stays forbidden only where both designs forbid it."""
        self._follow(promises)
        self._clients.promises = promises
        for text, message in self._sent.items():
            if message.forbidden:
                self._sent[text] = message._replace(forbidden=message.forbidden & promises.forbidden(message.flow))

    def _collect_waiting(self, owed: Sequence[_Waiting]) -> None:
        """Wait for the messages, for as long as more of them arrive."""
        self._subscribe()
        if self._clients.has_own_sessions:
            earlier = {Reader(own.subscriber, subscribed(own.flow.entry), self._generation) for own in owed}
            self._open_readers({*self._homes, *earlier})

        def missing() -> list[_Waiting]:
            return [own for own in owed if not self._has_arrived(own)]

        while count := len(missing()):
            if not self._wait(lambda: len(missing()) < count):
                routes = Counter(f"{own.flow.topic} from {own.flow.publisher} to {own.subscriber}" for own in missing())
                first = missing()[0].text
                detail = f"{count} of {len(owed)} waiting messages are missing, such as {first}: {dict(routes)}"
                raise BrokenPromiseError("stranded", detail)
        self._subscribe()
        self._rest()

    def _has_arrived(self, waiting: _Waiting) -> bool:
        """Return whether the subscriber has got a message. If its filter has changed, either filter will do."""
        filters = {subscribed(waiting.flow.entry)}
        current = set(map(subscribed, self._promises.entries_of(waiting.flow, waiting.subscriber)))
        if filters.isdisjoint(current):
            filters |= current
        readers = self._readers_of[waiting.text]
        return any(reader.broker == waiting.subscriber and reader.filter in filters for reader in readers)

    def _repeats(self, earlier: Counter[_Copy]) -> tuple[Counter[_Copy], list[_Copy]]:
        """Count the further copies since `earlier`. Also return those of the messages that had arrived by then.

        A reader with a new filter may read a stored message as often as another reader at its broker did.
        """
        stored: Counter[tuple[str, str, str]] = Counter()
        for (reader, topic, text), count in earlier.items():
            stored[reader.broker, topic, text] = max(stored[reader.broker, topic, text], count)
        repeats, of_arrived = Counter(), []
        for copy, count in self._received.items():
            expected = earlier[copy] or stored[copy.reader.broker, copy.topic, copy.text]
            if count > max(1, expected):
                repeats[copy] = count - max(1, expected)
                of_arrived += [copy] if expected else []
        return repeats, of_arrived

    def _refuse_repeats(self, copies: Iterable[_Copy], designs: Sequence[Promises]) -> None:
        """Fail if a subscriber gets a message again that it had acknowledged, on a route with one path."""
        repeated: Counter[str] = Counter()
        for copy in copies:
            flow, subscriber = self._sent[copy.text].flow, copy.reader.broker
            if is_kept(flow, subscriber, designs) and all(design.has_one_path(flow) for design in designs):
                repeated[f"{flow.topic} from {flow.publisher} to {subscriber}"] += 1
        if repeated:
            raise BrokenPromiseError("repeated", f"these messages had arrived before the start: {dict(repeated)}")

    def _record(self, reader: Reader, topic: str, text: str) -> None:
        super()._record(reader, topic, text)
        if reader.filter:
            self._received[_Copy(reader, topic, text)] += 1
            self._readers_of[text].add(reader)


def is_kept(flow: Flow, subscriber: str, designs: Iterable[Promises]) -> bool:
    """Return whether each design stores a route as well as the flow's entry does, and under the same name."""

    def keeps(design: Promises, entry: Topic) -> bool:
        is_stored = entry.durable if flow.entry.durable else design.is_stored(entry, subscriber)
        return is_stored and design.have_same_arrival(entry, flow.entry)

    return all(any(keeps(design, entry) for entry in design.entries_of(flow, subscriber)) for design in designs)


def run_series(history: History, *, seed: int = 0, most: int | None = None, interrupts: bool = False) -> Outcome:
    """Start each deployment of a history in turn. Its folder gets the logs of the services.

    `most` limits the failures, and the links with an outage, after each change. `seed` chooses among alike ones.
    With `interrupts`, each job of a change is killed several times before it ends.
    """
    first, *later = history.deployments
    draw, starts = random.Random(seed), []
    with ExitStack() as stack:
        promises = first.designs[-1]
        clients = PRODUCTS[promises.product](promises, Project(first.folder, history.folder, stack))
        stack.callback(clients.close)
        trial = ChangeTrial(promises, clients)
        try:
            trial.start_first()
            for deployment in later:
                starts.append(trial.try_change(deployment, interrupts=interrupts))
                _log.info("%s", starts[-1])
                trial.try_faults(draw, most)
            trial.try_second_start(history.deployments[-1])
            trial.try_late_subscribers()
            trial.try_refusals()
        except BrokenPromiseError as broken:
            return Outcome(trial.fault_of(broken), starts)
    return Outcome(None, starts)
