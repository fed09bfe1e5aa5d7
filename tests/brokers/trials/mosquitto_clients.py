"""The MQTT 3.1.1 clients of a trial. The numbers are those of the specification."""

from __future__ import annotations

import itertools
import re
import struct
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from functools import partial

from momlint.model.facts.settings import MOSQUITTO_SAVE_SECONDS
from tests.brokers.trials.clients import ANSWER_SECONDS, Attempt, Batch, Reader, SocketClients, Stream
from tests.brokers.trials.credentials import Credentials
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.running_project import RunningProject

_CONNECT, _CONNACK, _PUBLISH, _PUBACK, _SUBSCRIBE, _SUBACK, _PINGREQ, _PINGRESP = 1, 2, 3, 4, 8, 9, 12, 13
_UNSUBSCRIBE, _UNSUBACK = 10, 11
_LINK_PORT = 8884
#: No design has this topic.
_UNDECLARED = "undeclared/by-the-design"
#: Mosquitto 2.0 before 2.0.12 refuses a client without a keep-alive.
_KEEP_ALIVE_SECONDS = 65535


def _text(text: str) -> bytes:
    return struct.pack(">H", len(text.encode())) + text.encode()


def _packet(kind: int, body: bytes, flags: int = 0) -> bytes:
    header, size = [kind << 4 | flags], len(body)
    while size > 127:
        header.append(size & 127 | 128)
        size >>= 7
    return bytes([*header, size]) + body


class _MqttConnection:
    def __init__(self, stream: Stream, settings: dict[str, str], client_id: str) -> None:
        self._stream = stream
        self._qos = min(1, int(settings.get("qos", 0)))
        #: The topic, the text and the packet identifier of each message that the application has not got yet.
        self._arrived: list[tuple[str, str, bytes]] = []
        flags = 0 if settings.get("clean_session") == "false" else 2
        header = _text("MQTT") + struct.pack(">BBH", 4, flags, _KEEP_ALIVE_SECONDS)
        stream.socket.sendall(_packet(_CONNECT, header + _text(client_id)))
        if self._await(_CONNACK)[1]:
            raise ConnectionRefusedError("the broker refuses the login")

    def subscribe(self, reader: Reader) -> None:
        body = b"\0\1" + _text(reader.filter or "#") + bytes([self._qos])
        self._stream.socket.sendall(_packet(_SUBSCRIBE, body, flags=2))
        self._await(_SUBACK)

    def unsubscribe(self, filter_: str) -> None:
        self._stream.socket.sendall(_packet(_UNSUBSCRIBE, b"\0\1" + _text(filter_), flags=2))
        self._await(_UNSUBACK)

    def ping(self) -> None:
        """Wait for an answer, and so for the messages that the broker has sent before it."""
        self._stream.socket.sendall(_packet(_PINGREQ, b""))
        self._await(_PINGRESP)

    def has_got(self, topic: str) -> bool:
        """Return whether a message has arrived. Acknowledge none, so that the session keeps them."""
        self.ping()
        return any(arrived == topic for arrived, _, _ in self._arrived)

    def publish(self, batch: Batch) -> Iterator[str]:
        packets = b""
        for number, text in enumerate(batch.texts, 1):
            if self._qos:
                packets += _packet(_PUBLISH, _text(batch.topic) + number.to_bytes(2) + text.encode(), flags=2)
            else:
                packets += _packet(_PUBLISH, _text(batch.topic) + text.encode()) + _packet(_PINGREQ, b"")
        self._stream.socket.sendall(packets)
        for text in batch.texts:
            self._await(_PUBACK if self._qos else _PINGRESP)
            yield text

    def receive(self) -> Iterator[tuple[str, str]]:
        while self._arrived or self._stream.has_data():
            if self._arrived:
                topic, text, identifier = self._arrived.pop(0)
                yield topic, text
                if identifier:
                    self._stream.socket.sendall(_packet(_PUBACK, identifier))
            else:
                self._read()

    def _await(self, kind: int) -> bytes:
        while (packet := self._read())[0] != kind:
            pass
        return packet[1]

    def _read(self) -> tuple[int, bytes]:
        """Return the kind and the body of the next packet. Keep a message."""
        (header,), size, shift = self._stream.read(1), 0, 0
        while (byte := self._stream.read(1)[0]) > 127:
            size |= (byte & 127) << shift
            shift += 7
        body = self._stream.read(size | byte << shift)
        if header >> 4 == _PUBLISH:
            topic_end = 2 + int.from_bytes(body[:2])
            text_start = topic_end + 2 if header & 6 else topic_end
            self._arrived.append((body[2:topic_end].decode(), body[text_start:].decode(), body[topic_end:text_start]))
        return header >> 4, body


class MosquittoClients(SocketClients):
    port, plain_port = 8883, 1883
    uses_tls = True
    patience_seconds = 45.0
    outage_seconds = 6.0
    has_own_sessions = True
    unsaved_seconds = MOSQUITTO_SAVE_SECONDS + 2

    def __init__(self, promises: Promises, project: RunningProject) -> None:
        super().__init__(promises, project)
        #: A subscriber keeps its settings, and so its session, after the design has lost its filter.
        self._settings: dict[Reader, dict[str, str]] = {}

    def log_in(self, stream: Stream, broker: str, settings: dict[str, str], reader: Reader | None) -> _MqttConnection:
        client_id = f"reader {reader.generation} of {reader.filter}" if reader else ""
        if reader:
            settings = self._settings[reader] = self._settings.get(reader, {}) | settings
        return _MqttConnection(stream, settings, client_id.encode().hex())

    def attempts(self) -> Iterator[Attempt]:
        yield from super().attempts()
        # One bridge for each broker that is dialled.
        dialling = {
            host: (service, bridge)
            for service in self._brokers()
            for bridge in self._bridges(service)
            for host in re.findall(rf"(\S+):{_LINK_PORT}", bridge)
        }
        for service, broker in self._brokers().items():
            own = self.application(broker)
            yield Attempt(
                f"an application at {service} uses an undeclared topic",
                partial(self._reads, service, own, own, self.port),
                is_allowed=True,
            )
            if service in dialling:
                yield from self._attempts_of_link(service, broker, *dialling[service])

    def attempts_of_removed(self, link: Credentials, topics: Sequence[str]) -> Iterator[Attempt]:
        for (service, broker), topic in itertools.product(self._brokers().items(), topics):
            who, own = link.certificate.stem, self.application(broker)
            yield Attempt(
                f"{who} reads {topic} at {service}", partial(self._reads, service, link, own, _LINK_PORT, topic)
            )
            yield Attempt(f"{who} writes {topic} at {service}", partial(self._writes, service, link, own, topic))

    def _attempts_of_link(self, service: str, broker: str, sender: str, bridge: str) -> Iterator[Attempt]:
        login = re.search(r"(?m)^bridge_certfile .*/(.+)\.pem$", bridge)[1]
        link, own = self.project.credentials(login), self.application(broker)
        log_in = partial(self.logs_in, service, broker)
        for who, credentials in (
            ("a client without a certificate", self.project.anonymous()),
            (f"another project's {login}", self.project.stranger(login)),
            ("an application", own),
        ):
            yield Attempt(f"{who} logs in as a link at {service}", partial(log_in, credentials, _LINK_PORT))
        other = self.application(self._brokers()[sender])
        yield Attempt(f"the application of {sender} logs in at {service}", partial(log_in, other))
        yield Attempt(f"{login} logs in as an application at {service}", partial(log_in, link))
        yield Attempt(f"{login} takes another's session at {service}", partial(self._takes_session, service, link, own))
        if not re.search(r'(?m)^topic [#+]\S* (?:in|both) \d(?: \S+ "")?$', bridge):
            reads = partial(self._reads, service, link, own, _LINK_PORT)
            yield Attempt(f"{login} reads a topic outside its link at {service}", reads)

    def _session(
        self, stack: ExitStack, service: str, credentials: Credentials, port: int, client_id: str = ""
    ) -> _MqttConnection:
        """Log in. A link keeps its session, which has the backlog and the subscriptions of its bridge."""
        stream = stack.enter_context(closing(self.dial(service, credentials, port)))
        stream.socket.settimeout(6 * ANSWER_SECONDS)
        settings = {"qos": "1", "clean_session": "false" if port == _LINK_PORT else "true"}
        return _MqttConnection(stream, settings, client_id)

    def _reads(
        self, service: str, reading: Credentials, application: Credentials, port: int, topic: str = _UNDECLARED
    ) -> bool:
        """Return whether a login gets a topic that an application publishes."""
        with ExitStack() as stack:
            publisher = self._session(stack, service, application, self.port)
            reader = self._session(stack, service, reading, port, "reader-of-undeclared")
            reader.subscribe(Reader(service, topic))
            list(publisher.publish(Batch(service, topic, topic, ["undeclared"])))
            reader.unsubscribe(topic)
            return reader.has_got(topic)

    def _writes(self, service: str, link: Credentials, application: Credentials, topic: str) -> bool:
        """Return whether an application gets a topic that a link publishes."""
        with ExitStack() as stack:
            reader = self._session(stack, service, application, self.port)
            reader.subscribe(Reader(service, topic))
            writer = self._session(stack, service, link, _LINK_PORT, "writer")
            list(writer.publish(Batch(service, topic, topic, ["removed"])))
            reader.ping()
            return (topic, "removed") in reader.receive()

    def _takes_session(self, service: str, link: Credentials, application: Credentials) -> bool:
        """Return whether a link ends the connection of a client by using its id. All listeners share the ids."""
        with ExitStack() as stack:
            owner = self._session(stack, service, application, self.port, "owner")
            self._session(stack, service, link, _LINK_PORT, "owner")
            try:
                owner.ping()
            except TimeoutError:
                raise
            except OSError:
                return True
        return False

    def _brokers(self) -> dict[str, str]:
        """Return the broker that each service runs."""
        return {service: broker for broker in self.promises.brokers for service in self.services_of(broker)}

    def _bridges(self, service: str) -> list[str]:
        texts = [path.read_text() for path in self.project.mounted_files(service) if path.suffix == ".conf"]
        return re.split(r"(?m)^connection ", "".join(texts))[1:]

    def is_settled(self) -> bool:
        return super().is_settled() and all(map(self._has_all_bridges, self._brokers()))

    def _has_all_bridges(self, service: str) -> bool:
        """Return whether each bridge of a broker is connected, and has returned to its first address if it does so."""
        bridges = self._bridges(service)
        returning = [bridge for bridge in bridges if "round_robin true" not in bridge]
        first_hosts = Counter(re.search(r"(?m)^address(?:es)? ([^:\s]+)", bridge)[1] for bridge in returning)
        peers = Counter(self.project.network.peers(service, _LINK_PORT if self.project.has_logins else self.plain_port))
        return peers.total() == len(bridges) and first_hosts <= peers
