"""Reports a command that cannot connect to any of its servers to create a stream."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase, reason_of
from momlint.readers.formats.containers import ClientCall
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import name_of_file
from momlint.readers.products.nats.certificate_users import mapped_user
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.streams import Stream
from momlint.readers.products.nats.user_lists import UserLists
from momlint.readers.products.nats.values import block_of, is_on
from momlint.source.values import Scalar


def report_refused_commands(meshes: Meshes) -> None:
    """Report the first refused command at each server. A script without a certificate is one mistake at all of them."""
    without_certificate = set()
    for broker in meshes.brokers:
        for command, stream, (why, help_) in _refused_commands(broker, meshes):
            if reason_of(why) == "stream-needs-certificate":
                if command.source.file in without_certificate:
                    continue
                without_certificate.add(command.source.file)
            message = phrase("stream-refused", stream=stream.name.value, why=why)
            broker.report("MOM813", broker.at(command.sourced()), message, help_)


def _refused_commands(broker: BrokerBuilder, meshes: Meshes) -> Iterator[tuple[Scalar, Stream, tuple[str, str]]]:
    """Yield the first command of each refused kind whose first address is a server, with its stream and refusal."""
    server = server_of(broker)
    first_streams: dict[ClientCall, tuple[Scalar, Stream]] = {}
    for stream in server.streams:
        if stream.creation is not None:
            command, client = stream.creation
            first_streams.setdefault(client, (command, stream))
    for client, (command, stream) in first_streams.items():
        if (refusal := _refusal(broker, client, client.port)) is None:
            continue
        # The further addresses are known only if they are servers of the same cluster.
        peers = {address.host: meshes.resolve(broker, address) for address in server.routes}
        if all((peer := peers.get(host)) and _refusal(peer, client, port) for host, port in client.others):
            yield command, stream, refusal


def _refusal(broker: BrokerBuilder, client: ClientCall, port: int) -> tuple[str, str] | None:
    """Return why a server certainly refuses the connection of a command at a port, with advice."""
    server, values = server_of(broker), StatedValues(broker)
    if not values.is_whole or not broker.ports_known:
        return None
    if (client_port := server.ports.get("client")) and port not in server.ports.values():
        return phrase("stream-port-closed", port=port), f"connect to port {client_port}"
    lists = UserLists(server, values)
    verifies = server.maps_client_certificates or is_on(block_of(server.settings, "tls").get("verify"))
    if port == client_port and verifies and not client.certificate and not server.settings.get("allow_non_tls"):
        return phrase("stream-needs-certificate"), "give the command `--tlscert` and `--tlskey`"
    if port == client_port and server.maps_client_certificates:
        users = lists.of_certificates()
        name = mapped_user(name_of_file(client.certificate), server.client_users)
        if users is None or name is None or not users.is_complete:
            return None
        user = users.users.get(name)
        if user is None or (user.services is not None and "nats" not in user.services):
            return phrase("stream-certificate-refused"), f"give the server the user `{name}`, with the type `STANDARD`"
        return None
    users = lists.of_clients(server.settings)
    if users is not None and users.admits_anonymous is False and not client.has_login:
        return phrase("stream-needs-login"), "give the command a login, or set `no_auth_user` on the server"
    return None
