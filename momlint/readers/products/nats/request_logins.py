"""Finds the login of a set-up command that shows a certificate."""

from __future__ import annotations

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import name_of_file, rely_on
from momlint.readers.products.nats.certificate_users import mapped_user
from momlint.readers.products.nats.server import server_of


def with_certificate_user(request: ApiRequest, broker: BrokerBuilder) -> ApiRequest:
    """Return a request with the login that the server takes from its certificate, if that is known."""
    server = server_of(broker)
    name = name_of_file(request.client.certificate) if request.client and server.maps_client_certificates else None
    if (user := mapped_user(name, server.client_users)) is None:
        return request
    rely_on(broker, name)
    login, *rest = request.path
    return request._replace(path=(login.with_value(user), *rest))
