"""Defines what a trial needs from the clients of a product, and keeps the connections of those that use a socket."""

from __future__ import annotations

import socket
import ssl
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing
from functools import partial
from typing import NamedTuple, Protocol

from momlint.plan.design import application_login
from tests.brokers.trials.credentials import Credentials
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.running_project import RunningProject
from tests.support.timing import HANG_SECONDS

#: A client tries again if it gets no answer in this time.
ANSWER_SECONDS = 5.0


class Reader(NamedTuple):
    """A subscriber at a broker. Without a `filter`, it subscribes to everything.

    A reader of a new `generation` is a new client, with no session and no position.
    """

    broker: str
    filter: str | None
    generation: int = 0


class Receipt(NamedTuple):
    """A message that a reader has got."""

    reader: Reader
    topic: str
    text: str


class Batch(NamedTuple):
    """Messages that a publisher of the entry with `filter` sends."""

    broker: str
    filter: str
    topic: str
    texts: Sequence[str]


class Attempt(NamedTuple):
    """Something that a peer tries, such as "app-hub deletes the stream ORDERS". An `OSError` means that it fails."""

    description: str
    succeeds: Callable[[], bool]
    is_allowed: bool = False


class Clients(ABC):
    """The publishers and subscribers of a trial. They have only the settings that the verdict lists."""

    #: How long the brokers may take to recover, on an idle machine.
    patience_seconds = 120.0
    #: How long a link stays cut, so that it tries its other addresses.
    outage_seconds = 3.0
    #: Whether each subscriber stores its messages in a session of its own, which no other filter can read.
    has_own_sessions = False
    #: For how long a crash can lose an acknowledged message, as the verdict says.
    unsaved_seconds = 0.0

    def __init__(self, promises: Promises, project: RunningProject) -> None:
        self.promises = promises
        self.project = project
        #: The last error of each client, for the report of a fault.
        self.errors: dict[object, str] = {}

    def services(self, server: str) -> list[str]:
        """Return the services that run a server of the design."""
        return [name for name in self.project.services if name.lower() == server.lower()]

    def services_of(self, broker: str) -> list[str]:
        """Return the services of a cluster, or of a server that stands alone."""
        return [name for server in self.promises.servers[broker] for name in self.services(server)]

    def failing_services(self, servers: Collection[str]) -> list[str]:
        """Return the services to kill when some servers fail."""
        return [name for server in sorted(servers) for name in self.services(server)]

    def link_sides(self, first: str, second: str) -> list[tuple[list[str], list[str]]]:
        """Return the services to separate, so that nothing crosses between two brokers."""
        return [(self.services_of(first), self.services_of(second))]

    def are_connected(self, first: str, second: str) -> bool:
        """Return whether a server of one broker has a connection to a server of another."""
        peers = {peer for name in self.services_of(first) for peer in self.project.network.peers(name)}
        return not peers.isdisjoint(self.services_of(second))

    def application(self, broker: str) -> Credentials:
        """Return the written files of the applications at a broker or a cluster."""
        return self.project.credentials(application_login(broker).name)

    def attempts(self) -> Iterator[Attempt]:
        """Yield what the brokers must refuse, and what they must still allow."""
        return iter(())

    def old_logins(self) -> Iterator[Attempt]:
        """Yield the logins of release 0.11, which the brokers must refuse after an upgrade."""
        return iter(())

    @abstractmethod
    def attempts_of_removed(self, link: Credentials, topics: Sequence[str]) -> Iterator[Attempt]:
        """Yield the attempts of a removed link, whose certificate is still valid. Its design had `topics`."""

    def disconnect(self) -> None:
        """End the connections, because the brokers and their certificates may change. Sessions stay."""
        self.subscribe([])

    def handshakes(self, service: str, port: int, login: str, own: Credentials) -> Iterator[Attempt]:
        """Yield the attempts to start TLS at a port: with `own`, with another project's `login`, and anonymously."""
        peers = {
            "the project": own,
            "another project": self.project.stranger(login),
            "nobody": self.project.anonymous(),
        }
        for owner, credentials in peers.items():
            shakes_hands = partial(self.shakes_hands, service, port, credentials._replace(authority=own.authority))
            yield Attempt(f"a certificate of {owner} opens port {port} of {service}", shakes_hands, credentials is own)

    def shakes_hands(self, service: str, port: int, credentials: Credentials) -> bool:
        """Raise `OSError` unless TLS starts. In TLS 1.2, a server refuses a certificate before the handshake ends."""
        context = credentials.context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with closing(Stream(self.project.connect(service, port, HANG_SECONDS))) as stream:
            stream.start_tls(context, service)
        return True

    @abstractmethod
    def subscribe(self, readers: Collection[Reader]) -> bool:
        """Let exactly these readers run, and return whether all of them have subscribed."""

    @abstractmethod
    def publish(self, batch: Batch, seconds: float) -> list[str]:
        """Send each message once. Return those that the broker has accepted within `seconds`."""

    @abstractmethod
    def receive(self) -> list[Receipt]:
        """Return the messages that have arrived since the last call."""

    @abstractmethod
    def is_settled(self) -> bool:
        """Return whether all servers serve, and no replica or link is behind. Only then may a failure begin."""

    @abstractmethod
    def close(self) -> None:
        """Disconnect all clients."""


class Stream:
    """The bytes from a socket. Each method raises `OSError` once the connection has ended.

    `host` is the service at its other end, and `credentials` are those that its client is to show.
    """

    def __init__(self, connection: socket.socket, host: str = "", credentials: Credentials | None = None) -> None:
        self.socket = connection
        self.host = host
        self.credentials = credentials
        self._buffer = bytearray()

    def start_tls(self, context: ssl.SSLContext, host: str) -> None:
        """Shake hands. With TLS 1.3, a client learns only at its next read that its certificate was refused."""
        self.socket = context.wrap_socket(self.socket, server_hostname=host)

    def has_data(self) -> bool:
        """Return whether a read can begin without waiting."""
        if self._buffer:
            return True
        # A poll would also report a record of TLS that has no data.
        timeout = self.socket.gettimeout()
        self.socket.setblocking(False)
        try:
            self._fill()
        except (BlockingIOError, ssl.SSLWantReadError):
            return False
        finally:
            self.socket.settimeout(timeout)
        return True

    def read(self, size: int) -> bytes:
        """Return exactly `size` bytes."""
        while len(self._buffer) < size:
            self._fill()
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        return data

    def read_line(self) -> str:
        """Return a line without its end."""
        while b"\n" not in self._buffer:
            self._fill()
        return self.read(self._buffer.index(b"\n") + 1).decode().strip()

    def close(self) -> None:
        """Close the socket."""
        self.socket.close()

    def _fill(self) -> None:
        data = self.socket.recv(65536)
        if not data:
            raise ConnectionResetError("the broker has closed the connection")
        self._buffer += data


class Connection(Protocol):
    """A client that has logged in. Each method raises `OSError` if it must connect again."""

    def subscribe(self, reader: Reader) -> None: ...

    def publish(self, batch: Batch) -> Iterator[str]:
        """Yield each message that the broker accepts."""

    def receive(self) -> Iterator[tuple[str, str]]:
        """Yield the topic and the text of each message that has arrived."""


class SocketClients(Clients):
    """Clients in the test's own process. Each connects to any running server of its broker, and again if that fails."""

    port: int
    #: The port of release 0.11, which has no TLS.
    plain_port: int
    #: Whether TLS starts before the first byte of the protocol.
    uses_tls = False

    def __init__(self, promises: Promises, project: RunningProject) -> None:
        super().__init__(promises, project)
        self._readers: list[Reader] = []
        self._open: dict[Reader | tuple[str, str], tuple[Stream, Connection]] = {}
        self._attempts = 0

    @abstractmethod
    def log_in(self, stream: Stream, broker: str, settings: dict[str, str], reader: Reader | None) -> Connection:
        """Start a client on a new socket. Without `reader`, it is a publisher."""

    def dial(self, service: str, credentials: Credentials | None, port: int | None = None) -> Stream:
        """Connect to a service, by default at the port for applications. Raises `OSError`."""
        stream = Stream(self.project.connect(service, port or self.port, ANSWER_SECONDS), service, credentials)
        if self.uses_tls and credentials is not None:
            stream.start_tls(credentials.context(), service)
        return stream

    def dial_as_application(self, service: str, broker: str) -> Stream:
        """Connect with the certificate of a broker's applications, or without TLS to a broker of release 0.11."""
        if self.project.has_logins:
            return self.dial(service, self.application(broker))
        return self.dial(service, None, self.plain_port)

    def old_logins(self) -> Iterator[Attempt]:
        for broker in self.promises.brokers:
            for service in self.services_of(broker):
                logs_in = partial(self.logs_in, service, broker, None, self.plain_port)
                yield Attempt(f"a client of release 0.11 logs in at {service}", logs_in)

    def logs_in(self, service: str, broker: str, credentials: Credentials | None, port: int | None = None) -> bool:
        """Log in and leave. Raise `OSError` if the broker refuses."""
        with closing(self.dial(service, credentials, port)) as stream:
            self.log_in(stream, broker, {}, None)
        return True

    def attempts(self) -> Iterator[Attempt]:
        """Yield the attempts to log in at each server's port for applications. A product adds its own to them."""
        for broker in self.promises.brokers:
            login = application_login(broker).name
            own, stranger = self.application(broker), self.project.stranger(login)
            for service in self.services_of(broker):
                log_in = partial(self.logs_in, service, broker)
                yield Attempt(f"{login} logs in at {service}", partial(log_in, own), is_allowed=True)
                yield Attempt(f"another project's {login} logs in at {service}", partial(log_in, stranger))
                anonymous = partial(log_in, self.project.anonymous())
                yield Attempt(f"a client without a certificate logs in at {service}", anonymous)

    def subscribe(self, readers: Collection[Reader]) -> bool:
        for reader in set(self._readers).difference(readers):
            self._drop(reader)
        self._readers = list(readers)
        self.errors = {key: error for key, error in self.errors.items() if key in readers}
        self._connect_readers()
        return all(reader in self._open for reader in readers)

    def publish(self, batch: Batch, seconds: float) -> list[str]:
        key, accepted = (batch.broker, batch.filter), []
        try:
            if key not in self._open:
                self._connect(key, batch.broker, self.promises.client_settings("producer", batch.filter, batch.broker))
            stream, connection = self._open[key]
            stream.socket.settimeout(seconds)
            for text in connection.publish(batch):
                accepted.append(text)
        except OSError as error:
            self._drop(key, error)
        return accepted

    def receive(self) -> list[Receipt]:
        self._connect_readers()
        receipts = []
        for reader in self._readers:
            try:
                if reader in self._open:
                    for topic, text in self._open[reader][1].receive():
                        receipts.append(Receipt(reader, topic, text))
            except OSError as error:
                self._drop(reader, error)
        return receipts

    def disconnect(self) -> None:
        super().disconnect()
        self.close()

    def close(self) -> None:
        for key in list(self._open):
            self._drop(key)

    def is_settled(self) -> bool:
        port = self.port if self.project.has_logins else self.plain_port
        try:
            for broker in self.promises.brokers:
                for name in self.services_of(broker):
                    self.project.connect(name, port, ANSWER_SECONDS).close()
        except OSError:
            return False
        return True

    def _connect_readers(self) -> None:
        for reader in self._readers:
            if reader not in self._open:
                settings = self.promises.client_settings("consumer", reader.filter, reader.broker)
                try:
                    self._connect(reader, reader.broker, settings if reader.filter else {}).subscribe(reader)
                except OSError as error:
                    self._drop(reader, error)

    def _connect(self, key: Reader | tuple[str, str], broker: str, settings: dict[str, str]) -> Connection:
        running = list(filter(self.project.is_running, self.services_of(broker)))
        if not running:
            raise ConnectionRefusedError(f"no server of {broker} runs")
        self._attempts += 1
        stream = self.dial_as_application(running[self._attempts % len(running)], broker)
        try:
            connection = self.log_in(stream, broker, settings, key if isinstance(key, Reader) else None)
        except OSError:
            stream.close()
            raise
        self._open[key] = stream, connection
        self.errors.pop(key, None)
        return connection

    def _drop(self, key: Reader | tuple[str, str], error: OSError | None = None) -> None:
        if error is not None:
            self.errors[key] = repr(error)
        if key in self._open:
            self._open.pop(key)[0].close()
