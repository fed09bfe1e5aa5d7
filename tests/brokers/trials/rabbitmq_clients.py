"""The AMQP 0-9-1 clients of a trial. They look up their queue in the definitions."""

from __future__ import annotations

import json
import re
import struct
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import partial
from typing import Any, NamedTuple

from tests.brokers import amqp091
from tests.brokers.trials.clients import Attempt, Batch, Reader, SocketClients, Stream
from tests.brokers.trials.credentials import Credentials
from tests.support.timing import HANG_SECONDS

_CONSUME, _GET, _DELIVER, _ACK, _DECLARE = (60, 20), (60, 70), (60, 60), (60, 80), (50, 10)
_DELETE = {"exchange": (40, 20), "queue": (50, 40)}
_BIND = {"exchange": (40, 30), "queue": (50, 20)}
_NO_TICKET, _NO_ARGUMENTS, _EXCLUSIVE = b"\0\0", b"\0\0\0\0", b"\4"
_ACCESS_REFUSED = 403
_DEFAULT_EXCHANGE = "amq.default"
_INTER_NODE_PORT = 25672
#: The users of release 0.11, and their password.
_OLD_USERS, _OLD_PASSWORD = ("app", "admin", "link"), "change-me"
#: AMQP, the management API and the metrics, all without TLS.
_PLAIN_PORTS = (5672, 15672, 15692)
#: Succeeds if each quorum queue has some number of replicas, and all of them are online. Each call starts an Erlang
#: VM, so the node itself tries several times.
_HAS_REPLICAS = """
    IsWhole = fun(Queue) ->
        [{online, Online}, {members, Members}] = rabbit_amqqueue:info(Queue, [online, members]),
        {resource, _, _, Name} = amqqueue:get_name(Queue),
        IsPlanned = lists:member(unicode:characters_to_list(Name), %s),
        length(Online) >= length(Members) andalso (not IsPlanned orelse length(Online) >= %d)
    end,
    Try = fun(_) -> lists:all(IsWhole, rabbit_amqqueue:list_by_type(quorum)) orelse ok =/= timer:sleep(1000) end,
    true = lists:any(Try, lists:seq(1, 10)).
"""


class _Federation(NamedTuple):
    """A link that reads an `exchange` at its upstream, and declares a `queue` there."""

    login: str
    exchange: str
    queue: str


def _exchange_and_key(topic: str) -> tuple[str, str]:
    exchange, key = re.fullmatch(r"((?:amq\.)?[^.]+)\.?(.*)", topic).groups()
    return exchange, key


def _parameters(definitions: dict[str, Any], component: str) -> dict[str, Any]:
    return {own["name"]: own["value"] for own in definitions.get("parameters", ()) if own["component"] == component}


def _shovelled_queues(definitions: dict[str, Any]) -> list[str]:
    return sorted({value["src-queue"] for value in _parameters(definitions, "shovel").values() if "src-queue" in value})


def _is_bound(definitions: dict[str, Any], queue: str) -> bool:
    return any(own["destination"] == queue for own in definitions.get("bindings", ()))


def _federated_exchanges(definitions: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the name of each federated exchange with each of its upstreams."""
    upstreams, sets = (_parameters(definitions, f"federation-upstream{suffix}") for suffix in ("", "-set"))
    for policy in (own for own in definitions.get("policies", ()) if own["apply-to"] == "exchanges"):
        members = sets.get(policy["definition"].get("federation-upstream-set"))
        for name in [own["upstream"] for own in members] if members else [policy["definition"]["federation-upstream"]]:
            yield policy["pattern"][1:-1].replace("\\", ""), upstreams[name]


class _AmqpConnection(amqp091.Client):
    def __init__(self, stream: Stream, definitions: dict[str, Any], settings: dict[str, str]) -> None:
        self._stream, self._socket = stream, stream.socket
        self._definitions = definitions
        self._published = 0
        self._is_persistent = settings.get("delivery_mode") == "2"
        if stream.credentials is None:
            self._log_in("/", "app", _OLD_PASSWORD)
        else:
            self._log_in("/", "", "", "EXTERNAL")

    def is_admitted(self, method: tuple[int, int], *names: str, flags: bytes = b"\0") -> bool:
        """Call a method, and return False only if the broker refuses it for lack of a permission."""
        try:
            self._call(method, _NO_TICKET + b"".join(map(amqp091.short, names)) + flags)
        except ConnectionError as error:
            return error.args[0] != _ACCESS_REFUSED
        return True

    def uses_own_objects(self) -> bool:
        """Send a request through a new exchange to a temporary queue, and a reply through the default exchange."""
        exchange, requests, replies = (f"own-{self._socket.getsockname()[1]}-{part}" for part in "xqr")
        self.declare("exchange", exchange)
        for queue in (requests, replies):
            self._call(_DECLARE, _NO_TICKET + amqp091.short(queue) + _EXCLUSIVE + _NO_ARGUMENTS)
        self.bind(requests, exchange, "#")
        super().publish(exchange, "any.key", "request")
        super().publish("", replies, "reply")
        texts = self.drain(requests), self.drain(replies)
        return texts == (["request"], ["reply"]) and self.is_admitted(_DELETE["exchange"], exchange)

    def subscribe(self, reader: Reader) -> None:
        queue = self._queue_of(reader.filter) if reader.filter else self._queue_of_everything()
        self._call(_CONSUME, _NO_TICKET + amqp091.short(queue) + amqp091.short("") + b"\0" + _NO_ARGUMENTS)

    def publish(self, batch: Batch) -> Iterator[str]:
        exchange, key = _exchange_and_key(batch.topic)
        for text in batch.texts:
            self.send("" if exchange == _DEFAULT_EXCHANGE else exchange, key, text, is_persistent=self._is_persistent)
        unconfirmed = dict(enumerate(batch.texts, self._published + 1))
        self._published += len(batch.texts)
        while unconfirmed:
            frame = self._frame()
            if struct.unpack(">HH", frame[:4]) != _ACK:
                raise ConnectionError(f"the broker refuses a message: {frame!r}")
            last, is_multiple = struct.unpack(">Q?", frame[4:])
            for number in list(unconfirmed):
                if number == last or (is_multiple and number < last):
                    yield unconfirmed.pop(number)

    def receive(self) -> Iterator[tuple[str, str]]:
        while self._stream.has_data():
            frame = self._frame()
            if struct.unpack(">HH", frame[:4]) != _DELIVER:
                raise ConnectionError(f"the consumer has ended: {frame!r}")
            tag_start = 5 + frame[4]
            names = frame[tag_start + 9 :]
            exchange, key = names[1 : 1 + names[0]].decode(), names[2 + names[0] :].decode()
            self._frame()
            yield ".".join(filter(None, [exchange or _DEFAULT_EXCHANGE, key])), self._frame().decode()
            self._send(_ACK, frame[tag_start : tag_start + 8] + b"\0")

    def _reply(self) -> tuple[int, int]:
        try:
            return super()._reply()
        except amqp091.ClosedError as error:
            raise ConnectionError(*error.args) from error

    def _queue_of(self, pattern: str) -> str:
        """Return the queue that is bound to a filter, and that no shovel reads."""
        exchange, key = _exchange_and_key(pattern)
        if exchange == _DEFAULT_EXCHANGE:
            return key
        shovelled = _shovelled_queues(self._definitions)
        for binding in self._definitions.get("bindings", ()):
            is_bound = (binding["source"], binding["routing_key"], binding["destination_type"]) == (
                exchange,
                key,
                "queue",
            )
            if is_bound and binding["destination"] not in shovelled:
                return binding["destination"]
        raise ConnectionError(f"no queue is bound to {pattern}")

    def _queue_of_everything(self) -> str:
        queue = f"everything-{self._socket.getsockname()[1]}"
        self._call(_DECLARE, _NO_TICKET + amqp091.short(queue) + _EXCLUSIVE + _NO_ARGUMENTS)
        # An internal exchange is part of a link. A binding there would keep messages from its alternate exchange.
        public = [own["name"] for own in self._definitions.get("exchanges", ()) if not own.get("internal")]
        for exchange in ["amq.topic", *public]:
            self.bind(queue, exchange, "#")
        return queue


class RabbitClients(SocketClients):
    port, plain_port = 5671, 5672
    uses_tls = True
    patience_seconds = 150.0

    def log_in(self, stream: Stream, broker: str, settings: dict[str, str], reader: Reader | None) -> _AmqpConnection:
        return _AmqpConnection(stream, self._definitions(self.services_of(broker)[0]), settings)

    def is_settled(self) -> bool:
        clusters = [broker for broker in self.promises.brokers if len(self.promises.servers[broker]) > 1]
        return super().is_settled() and all(map(self._has_all_members, clusters))

    def _has_all_members(self, cluster: str) -> bool:
        """Return whether all replicas are online, and each planned quorum queue has the fewest that an entry states.

        The queue of a removed link keeps its messages, and the replicas that it had.
        """
        nodes = self.services_of(cluster)
        stated = [entry.replicas for entry in self.promises.entries if entry.replicas]
        needed = min(len(nodes), *stated or [1])
        planned = [queue["name"] for queue in self._definitions(nodes[0]).get("queues", ())]
        planned += (link.queue for link in self._federations_from(cluster))
        return self._controls(nodes[0], "eval", _HAS_REPLICAS % (json.dumps(planned, ensure_ascii=False), needed))

    def _controls(self, node: str, *arguments: str) -> bool:
        """Run ``rabbitmqctl``, and return whether it succeeds."""
        with self.project.log_path("rabbitmqctl").open("a") as log:
            process = self.project.run(node, ["rabbitmqctl", *arguments], stdout=log, stderr=log)
        return process.wait(HANG_SECONDS) == 0

    def old_logins(self) -> Iterator[Attempt]:
        yield from super().old_logins()
        for broker in self.promises.brokers:
            node = self.services_of(broker)[0]
            yield Attempt(f"{node} lists its users", partial(self._controls, node, "list_users"), is_allowed=True)
            for user in _OLD_USERS:
                logs_in = partial(self._controls, node, "authenticate_user", user, _OLD_PASSWORD)
                yield Attempt(f"{user} has its old password at {broker}", logs_in)

    def attempts(self) -> Iterator[Attempt]:
        yield from super().attempts()
        for broker in self.promises.brokers:
            for node in self.services_of(broker):
                yield from self._attempts_at_other_ports(broker, node)
            yield from self._attempts_of_applications(broker)
            yield from self._attempts_of_links(broker)

    def attempts_of_removed(self, link: Credentials, topics: Sequence[str]) -> Iterator[Attempt]:
        for broker in self.promises.brokers:
            logs_in = partial(self.logs_in, self.services_of(broker)[0], broker, link)
            yield Attempt(f"{link.certificate.stem} logs in at {broker}", logs_in)

    def _attempts_at_other_ports(self, broker: str, node: str) -> Iterator[Attempt]:
        for port in _PLAIN_PORTS:
            yield Attempt(f"a client connects to port {port} of {node}", partial(self._connects, node, port))
        own = self.application(broker)
        yield from self.handshakes(node, _INTER_NODE_PORT, own.certificate.stem, own)

    def _attempts_of_applications(self, broker: str) -> Iterator[Attempt]:
        definitions, login = self._definitions(self.services_of(broker)[0]), self.application(broker).certificate.stem
        attempt = partial(self._attempt, broker, login)
        uses_own = partial(self._with_connection, broker, login, _AmqpConnection.uses_own_objects)
        yield Attempt(f"{login} sends a request and a reply on its own topic", uses_own, is_allowed=True)
        exchanges, federations = definitions.get("exchanges", ()), self._federations_from(broker)
        of_links = [("queue", name) for name in _shovelled_queues(definitions) if _is_bound(definitions, name)]
        of_links += (("exchange", own["name"]) for own in exchanges if own["internal"])
        of_links += (("queue", link.queue) for link in federations)
        planned = [(kind, own["name"]) for kind in _DELETE for own in definitions.get(f"{kind}s", ())]
        for kind, name in dict.fromkeys([*planned, *of_links]):
            yield attempt(f"deletes the {kind} {name}", _DELETE[kind], name)
        for kind, name in of_links:
            for source in ["amq.topic", *(own["name"] for own in exchanges if not own["internal"])][-3:]:
                description = f"binds {source} to the {kind} {name}"
                yield attempt(description, _BIND[kind], name, source, "#", flags=b"\0" + _NO_ARGUMENTS)
            if kind == "queue":
                yield attempt(f"reads the queue {name}", _GET, name)

    def _attempts_of_links(self, broker: str) -> Iterator[Attempt]:
        definitions, federations = self._definitions(self.services_of(broker)[0]), self._federations_from(broker)
        queues = [own["name"] for own in definitions.get("queues", ())] + [link.queue for link in federations]
        exchanges = ["amq.topic", *(own["name"] for own in definitions.get("exchanges", ()))]
        for login in (user["name"] for user in definitions["users"] if user["name"].startswith("link-")):
            attempt = partial(self._attempt, broker, login)
            own = [link for link in federations if link.login == login]
            # A permission cannot tell the exchange that a link reads from a queue of the same name.
            readable = {name for link in own for name in (link.exchange, link.queue)}
            for queue in (name for name in queues if name not in readable):
                yield attempt(f"reads the queue {queue}", _GET, queue)
            for link in own[:1]:
                for source in (name for name in exchanges if name not in readable):
                    description = f"binds {source} to its queue"
                    yield attempt(description, _BIND["queue"], link.queue, source, "#", flags=b"\0" + _NO_ARGUMENTS)

    def _attempt(self, broker: str, login: str, what: str, method: tuple[int, int], *names: str, **flags) -> Attempt:
        call = partial(self._with_connection, broker, login, lambda own: own.is_admitted(method, *names, **flags))
        return Attempt(f"{login} {what} at {broker}", call)

    def _with_connection(self, broker: str, login: str, action: Callable[[_AmqpConnection], bool]) -> bool:
        """Return the result of an action. A failed login is no refusal of that action, so it is tried again."""
        node, connections = self.services_of(broker)[0], []

        def has_logged_in() -> bool:
            try:
                stream = self.dial(node, self.project.credentials(login))
                connections.append((stream, self.log_in(stream, broker, {}, None)))
            except OSError as error:
                self.errors[login] = repr(error)
            return bool(connections)

        assert self.project.wait(has_logged_in, self.patience_seconds), self.errors
        stream, connection = connections[0]
        with closing(stream):
            stream.socket.settimeout(HANG_SECONDS)
            return action(connection)

    def _connects(self, node: str, port: int) -> bool:
        self.dial(node, None, port).close()
        return True

    def _federations_from(self, upstream: str) -> list[_Federation]:
        """Return the federation links that may connect to a broker, as the other brokers' definitions state them."""
        links, nodes = [], self.services_of(upstream)
        for broker in self.promises.brokers:
            node = self.services_of(broker)[0]
            (conf,) = (path for path in self.project.mounted_files(node) if "cluster_name" in path.read_text())
            cluster = re.search(r"cluster_name = (.*)", conf.read_text())[1]
            for local, value in _federated_exchanges(self._definitions(node)):
                uris, remote = json.dumps(value["uri"]), value.get("exchange", local)
                if any(f"//{name}?" in uris for name in nodes):
                    queue = f"federation: {remote} -> {cluster}" + ("" if remote == local else f":{local}")
                    links.append(_Federation(re.search(r"certfile=[^&]*/([^/&]*)\.pem", uris)[1], remote, queue))
        return links

    def _definitions(self, node: str) -> dict[str, Any]:
        texts = [path.read_text() for path in self.project.mounted_files(node) if path.suffix == ".json"]
        return json.loads(texts[0]) if texts else {}
