"""The NATS clients of a trial. A subscriber pulls from the streams that the verdict lists, or else uses core NATS."""

from __future__ import annotations

import itertools
import json
import re
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from functools import partial
from typing import Any, NamedTuple

from tests.brokers.trials.clients import Attempt, Batch, Reader, SocketClients, Stream
from tests.brokers.trials.credentials import Credentials
from tests.brokers.trials.promises import Promises

_PULL_MESSAGES, _PULL_SECONDS = 500, 2
_ROUTE_PORT, _GATEWAY_PORT, _LEAF_PORT = 6222, 7222, 7422
#: No design has this subject, or a stream for it.
_UNDECLARED = "undeclared.by-the-design"
_inbox_numbers = itertools.count()


class _Consumer(NamedTuple):
    """A pull consumer. A `conditional` one is for a link that has moved, and may repeat what another has read."""

    api: str
    stream: str
    name: str
    filter: str
    conditional: bool


class _Message(NamedTuple):
    subject: str
    subscription: str
    reply: str
    status: str
    body: str


def _covers(wide: str, narrow: str) -> bool:
    """Return whether one filter matches all subjects of another."""
    pattern = re.escape(wide).replace(r"\*", r"[^.>]+").replace(">", ".+")
    return re.fullmatch(pattern, narrow) is not None


def _consumers(promises: Promises, reader: Reader) -> list[_Consumer]:
    """Return the consumers that the verdict lists for the stored subjects of a reader."""
    settings = list(promises.settings_at("consumer", reader.broker))
    streams = [setting for setting in settings if setting["name"] == "stream"]
    stored = {name for setting in streams for name in setting["where"]["names"] if _covers(reader.filter, name)}
    consumers = []
    for name in sorted(stored):
        if any(other != name and _covers(other, name) for other in stored):
            continue
        own = [setting for setting in settings if name in setting["where"]["names"]]
        for stream in own:
            if stream["name"] == "stream":
                conditions = (None, f"the stream `{stream['value']}`")
                applying = [setting for setting in own if setting.get("only_with") in conditions]
                domains = [setting["value"] for setting in applying if setting["name"] == "domain"]
                filters = [setting["value"] for setting in applying if setting["name"] == "filter_subject"]
                for subject in filters or [name]:
                    label = f"{reader.broker} {reader.generation} {reader.filter} {subject}".encode().hex()
                    api = ".".join(["$JS", *domains[:1], "API"])
                    consumers.append(_Consumer(api, stream["value"], label, subject, "only_with" in stream))
    return consumers


def _start_tls(stream: Stream, *, after_info: bool = True) -> None:
    """Shake hands. A server first sends its INFO to clients and leaf nodes, and not to routes and gateways."""
    if after_info:
        stream.read_line()
    stream.start_tls(stream.credentials.context(), stream.host)


def _exchange(stream: Stream, commands: str) -> list[str]:
    """Send a server's commands, and return the lines up to the answer to a ping."""
    stream.socket.sendall(f"{commands}\r\nPING\r\n".encode())
    lines = [stream.read_line()]
    while lines[-1] != "PONG":
        if lines[-1].startswith("-ERR"):
            raise ConnectionError(lines[-1])
        lines.append(stream.read_line())
    return lines


class _NatsConnection:
    def __init__(self, stream: Stream, promises: Promises, settings: dict[str, str], inbox_prefix: str) -> None:
        self._stream, self._promises, self._settings = stream, promises, settings
        self._inbox = f"{inbox_prefix}.trial{next(_inbox_numbers)}"
        self._requests = itertools.count()
        self._arrived: list[_Message] = []
        self._consumers: list[_Consumer] = []
        #: The time at which the pull request of each consumer ends, and the messages that it can still bring.
        self._pulls: dict[_Consumer, tuple[float, int]] = {}
        self._uncreated: set[_Consumer] = set()
        self._seen: set[object] = set()
        options = json.dumps(
            {"verbose": False, "pedantic": False, "headers": True, "no_responders": True, "protocol": 1}
        )
        if stream.credentials is not None:
            _start_tls(stream)
        self._send(f"CONNECT {options}\r\nSUB {self._inbox}.reply.* reply")
        self._flush()

    def subscribe(self, reader: Reader) -> None:
        self._consumers = _consumers(self._promises, reader) if reader.filter else []
        if not any(consumer.filter == reader.filter for consumer in self._consumers):
            self._send(f"SUB {reader.filter or '>'} core")
        for number in range(len(self._consumers)):
            self._send(f"SUB {self._inbox}.pull{number} {number}")
        self._uncreated = set(self._consumers)
        self._flush()

    def publish(self, batch: Batch) -> Iterator[str]:
        for text in batch.texts:
            if "PubAck" not in self._settings:
                self._publish(batch.topic, "", text)
                self._flush()
                yield text
            elif "seq" in (answer := self.request(batch.topic, text)) and "error" not in answer:
                yield text
            else:
                raise ConnectionError(f"{batch.topic}: {answer}")

    def receive(self) -> Iterator[tuple[str, str]]:
        self._pull()
        while self._arrived or self._stream.has_data():
            if not self._arrived:
                self._read()
            elif self._is_new(message := self._arrived.pop(0)):
                yield message.subject, message.body

    def request(self, subject: str, body: str) -> dict[str, Any]:
        """Return JetStream's answer to a request."""
        reply = f"{self._inbox}.reply.{next(self._requests)}"
        self._publish(subject, reply, body)
        while True:
            for message in self._arrived:
                if (message.subject, message.subscription) == (reply, "reply"):
                    self._arrived.remove(message)
                    return json.loads(message.body) if message.body else {"error": message.status}
            self._read()

    def answers_itself(self, subject: str) -> bool:
        """Send a request to a subscription of this client, and return whether its reply arrives."""
        self._send(f"SUB {subject} core")
        self._publish(subject, f"{self._inbox}.reply.own", "request")
        self._flush()
        for request in [message for message in self._arrived if message.subject == subject]:
            self._publish(request.reply, "", "reply")
        self._flush()
        return any(message.body == "reply" for message in self._arrived)

    def _pull(self) -> None:
        """Renew each pull request that has ended. Create its consumer first, without waiting for the answer."""
        for number, consumer in enumerate(self._consumers):
            ends_at, room = self._pulls.get(consumer, (0.0, 0))
            if room > 0 and time.monotonic() < ends_at:
                continue
            names = f"{consumer.stream}.{consumer.name}"
            if consumer in self._uncreated:
                config = {"durable_name": consumer.name, "filter_subject": consumer.filter, "ack_policy": "explicit"}
                subject = f"{consumer.api}.CONSUMER.CREATE.{names}.{consumer.filter}"
                request = {"stream_name": consumer.stream, "config": config}
            else:
                subject = f"{consumer.api}.CONSUMER.MSG.NEXT.{names}"
                request = {"batch": _PULL_MESSAGES, "expires": _PULL_SECONDS * 10**9}
            self._publish(subject, f"{self._inbox}.pull{number}", json.dumps(request))
            self._pulls[consumer] = time.monotonic() + _PULL_SECONDS, _PULL_MESSAGES

    def _is_new(self, message: _Message) -> bool:
        """Handle a message. Return whether it is for the application, and is not JetStream's second attempt."""
        if message.subscription == "core":
            return not any(_covers(consumer.filter, message.subject) for consumer in self._consumers)
        if message.subscription == "reply":
            return False
        consumer = self._consumers[int(message.subscription)]
        if not message.reply:
            if '"created"' in message.body:
                self._uncreated.discard(consumer)
                self._pulls.pop(consumer, None)
            elif message.status == "503":
                self._uncreated.add(consumer)
            return False
        self._publish(message.reply, "", "+ACK")
        ends_at, room = self._pulls.get(consumer, (0.0, 0))
        self._pulls[consumer] = ends_at, room - 1
        tokens = message.reply.split(".")
        identity: object = consumer, tokens[5] if len(tokens) == 9 else tokens[7]
        if any(other.conditional for other in self._consumers):
            identity = message.body
        is_new = identity not in self._seen
        self._seen.add(identity)
        return is_new

    def _publish(self, subject: str, reply: str, body: str) -> None:
        self._send(f"PUB {subject} {reply} {len(body.encode())}\r\n{body}")

    def _send(self, command: str) -> None:
        self._stream.socket.sendall(f"{command}\r\n".encode())

    def _flush(self) -> None:
        self._send("PING")
        while self._read() != "PONG":
            pass

    def _read(self) -> str:
        """Read one operation, and return its name. Keep a message."""
        operation, *words = self._stream.read_line().split()
        if operation == "PING":
            self._send("PONG")
        elif operation == "-ERR":
            raise ConnectionError(" ".join(words))
        elif operation in ("MSG", "HMSG"):
            data = self._stream.read(int(words.pop()) + 2)[:-2]
            header_size = int(words.pop()) if operation == "HMSG" else 0
            subject, subscription, reply, *_ = (*words, "")
            status, body = data[:header_size][9:12].decode(), data[header_size:].decode(errors="replace")
            self._arrived.append(_Message(subject, subscription, reply, status, body))
        return operation


class NatsClients(SocketClients):
    port = plain_port = 4222
    patience_seconds = 150.0
    outage_seconds = 15.0

    def log_in(self, stream: Stream, broker: str, settings: dict[str, str], reader: Reader | None) -> _NatsConnection:
        listed = self.promises.settings_at("consumer" if reader else "producer", broker)
        prefixes = [setting["value"] for setting in listed if setting["name"] == "inbox_prefix"]
        return _NatsConnection(stream, self.promises, settings, prefixes[0] if prefixes else "_INBOX")

    def application(self, broker: str) -> Credentials:
        """Return the login that the broker's file names. Brokers with routes between them share one."""
        return self.project.credentials(
            re.search(r'"CN=(app-[^"]+)"', self._configuration(self.services_of(broker)[0]))[1]
        )

    def attempts(self) -> Iterator[Attempt]:
        servers = {service: broker for broker in self.promises.brokers for service in self.services_of(broker)}
        streams = [
            path.stem
            for job in self.project.jobs()
            for path in self.project.mounted_files(job)
            if path.suffix == ".json"
        ]
        domains = {
            domain for service in servers for domain in re.findall(r'domain: "(.*)"', self._configuration(service))
        }
        for broker in self.promises.brokers:
            service = self.services_of(broker)[-1]
            yield from self._attempts_to_log_in(broker)
            yield from self._attempts_of_application(service, broker, streams, sorted(domains))
            yield from self._attempts_of_servers(service, broker)

    def attempts_of_removed(self, link: Credentials, topics: Sequence[str]) -> Iterator[Attempt]:
        for service in (name for broker in self.promises.brokers for name in self.services_of(broker)):
            yield Attempt(f"{link.certificate.stem} joins {service}", partial(self._joins, service, link, _LEAF_PORT))

    def _attempts_to_log_in(self, broker: str) -> Iterator[Attempt]:
        own = self.application(broker)
        others = {
            "no certificate": self.project.anonymous(),
            "another project's": self.project.stranger(own.certificate.stem),
        }
        for service in self.services_of(broker):
            for shown, credentials in others.items():
                yield Attempt(
                    f"a client with {shown} logs in at {service}", partial(self.logs_in, service, broker, credentials)
                )

    def _attempts_of_application(
        self, service: str, broker: str, streams: list[str], domains: list[str]
    ) -> Iterator[Attempt]:
        who, configuration = f"an application at {service}", self._configuration(service)
        yield Attempt(
            f"{who} gets a reply on an undeclared subject", partial(self._gets_reply, service, broker), is_allowed=True
        )
        own_api = ["$JS.API", *(f"$JS.{domain}.API" for domain in re.findall(r'domain: "(.*)"', configuration))]
        asks = partial(self._asks, service, broker)
        if "\njetstream {" in configuration:
            for api in own_api:
                definition = json.dumps({"name": "OWN", "subjects": [f"own.{_UNDECLARED}"], "storage": "memory"})
                creates = partial(asks, f"{api}.STREAM.CREATE.OWN", definition)
                yield Attempt(f"{who} creates a stream through {api}", creates, is_allowed=True)
                yield Attempt(
                    f"{who} deletes that stream", partial(asks, f"{api}.STREAM.DELETE.OWN", ""), is_allowed=True
                )
        for stream in dict.fromkeys(streams[:1] + streams[-1:]):
            for api in ("$JS.API", *(f"$JS.{domain}.API" for domain in domains)):
                for request in ("DELETE", "PURGE"):
                    subject = f"{api}.STREAM.{request}.{stream}"
                    yield Attempt(f"{who} requests {subject}", partial(asks, subject, ""))

    def _attempts_of_servers(self, service: str, broker: str) -> Iterator[Attempt]:
        """Yield the attempts at the ports for routes, gateways and leaf nodes, and those of the links' logins."""
        configuration, own = self._configuration(service), self.application(broker)
        links = re.findall(r'"CN=(link-[^"]+)"(.*?)\n    \}', configuration, re.DOTALL)[:1]
        for port in (_ROUTE_PORT, _GATEWAY_PORT, _LEAF_PORT):
            if f"port: {port}" not in configuration:
                continue
            real = links[0][0] if port == _LEAF_PORT else re.search(r"/(server-.*)\.pem", configuration)[1]
            peers = {
                "a peer without a certificate": self.project.anonymous(),
                f"another project's {real}": self.project.stranger(real),
                "an application": own,
            }
            for who, credentials in peers.items():
                yield Attempt(f"{who} joins {service} at {port}", partial(self._joins, service, credentials, port))
        for login, rights in links:
            link = self.project.credentials(login)
            yield Attempt(f"{login} logs in as a client at {service}", partial(self.logs_in, service, broker, link))
            if re.search(r'subscribe \{\s*(?:allow|deny: \[">"\])', rights):
                reads = partial(self._leaf_reads, service, broker, link)
                yield Attempt(f"{login} reads a subject outside its link at {service}", reads)

    def _gets_reply(self, service: str, broker: str) -> bool:
        with closing(self.dial(service, self.application(broker))) as stream:
            return self.log_in(stream, broker, {}, None).answers_itself(_UNDECLARED)

    def _asks(self, service: str, broker: str, subject: str, body: str) -> bool:
        with closing(self.dial(service, self.application(broker))) as stream:
            return "error" not in self.log_in(stream, broker, {}, None).request(subject, body)

    def _join(self, stream: Stream, port: int) -> None:
        """Log in as a route, a gateway or a leaf node."""
        _start_tls(stream, after_info=port == _LEAF_PORT)
        configuration, options = self._configuration(stream.host), {"name": "newcomer", "tls_required": True}
        if port == _ROUTE_PORT:
            options["cluster"] = re.search(r'name: "(.*)"\n  port: 6222', configuration)[1]
        elif port == _GATEWAY_PORT:
            options["gateway"] = re.search(r'\{name: "(.*?)", urls', configuration)[1]
        _exchange(stream, f"CONNECT {json.dumps(options)}")

    def _joins(self, service: str, credentials: Credentials, port: int) -> bool:
        with closing(self.dial(service, credentials, port)) as stream:
            self._join(stream, port)
        return True

    def _leaf_reads(self, service: str, broker: str, link: Credentials) -> bool:
        """Return whether a leaf node gets an undeclared subject that an application publishes at its hub."""
        with (
            closing(self.dial(service, link, _LEAF_PORT)) as leaf,
            closing(self.dial(service, self.application(broker))) as own,
        ):
            self._join(leaf, _LEAF_PORT)
            _exchange(leaf, f"LS+ {_UNDECLARED}")
            list(self.log_in(own, broker, {}, None).publish(Batch(broker, _UNDECLARED, _UNDECLARED, ["undeclared"])))
            return any(line.startswith(f"LMSG {_UNDECLARED}") for line in _exchange(leaf, "PONG"))

    def _configuration(self, service: str) -> str:
        return "".join(path.read_text() for path in self.project.mounted_files(service) if path.suffix == ".conf")

    def is_settled(self) -> bool:
        if not super().is_settled():
            return False
        clusters = [broker for broker in self.promises.brokers if len(self.promises.servers[broker]) > 1]
        try:
            return all(self._is_current(name, broker) for broker in clusters for name in self.services_of(broker))
        except OSError:
            return False

    def _is_current(self, service: str, broker: str) -> bool:
        """Return whether the replicas of the streams and consumers that a server knows are up to date."""
        if "\njetstream {" not in self._configuration(service):
            return True
        with closing(self.dial_as_application(service, broker)) as connection:
            client = _NatsConnection(connection, self.promises, {}, "_INBOX")
            answer = client.request("$JS.API.STREAM.LIST", "")
            if "error" in answer or answer.get("missing"):
                return False
            groups = []
            for stream in answer["streams"] or ():
                consumers = client.request(f"$JS.API.CONSUMER.LIST.{stream['config']['name']}", "")
                groups += [own.get("cluster", {}) for own in (stream, *(consumers.get("consumers") or ()))]
        return all(replica["current"] for group in groups for replica in group.get("replicas", ()))
