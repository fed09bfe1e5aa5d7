"""Finds the user of each link that logs in with a certificate.

If the repository lacks the certificate, the name of its file is the user. A file such as ``client.pem`` may match no
user, though. If the broker then has a user that can be the link's, the login stays an assumption. Otherwise it fails.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property

from momlint.model.network.locations import Token
from momlint.model.network.rights import Login
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import certificate_name, name_in
from momlint.readers.products.rabbitmq.access.certificate_logins import user_in
from momlint.readers.products.rabbitmq.linking.peers import VhostId, Wiring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.reading.uris import certificate_path


class CertificateUsers:
    """The users of the links in a deployment."""

    def __init__(self, wiring: Wiring) -> None:
        self._wiring = wiring
        #: The user of each URI whose certificate shows it, by the id of the link's cluster and the text of the URI.
        self.of_uris: dict[tuple[str, str], str] = {}

    def user(
        self, broker: BrokerBuilder, uris: Sequence[Token], spot: VhostId, login_as: Callable[[str], Login]
    ) -> Token | None:
        """Return the user at `spot` of a link with some URIs. Return None unless a certificate decides it.

        `login_as` returns the link's needs with the rights of a user.
        """
        known = [uri for uri in uris if self._remote(broker, uri) is not None]
        path, *others = {*map(certificate_path, known)} or {None}
        if spot.broker is None or path is None or others:
            return None
        remote, context = self._wiring.leaders[spot.broker], rabbit(broker).inputs.context
        name = name_in(context, path)
        user = None if name is None else user_in(name, remote)
        if user not in rabbit(remote).definitions.users.names and (name is None or name.is_assumed or user is None):
            logins = {other: login_as(other) for other in self._possible_users(remote)}
            if granted := [other for other, login in logins.items() if login.is_granted]:
                return Token(granted[0], known[0].at)
            if not all(login.missing for login in logins.values()):
                return None
        if user is None:
            return None
        certificate_name(broker, context, path)  # Records the assumption.
        for uri in known:
            if name and (other := self._remote(broker, uri)) and (own := user_in(name, other)):
                self.of_uris[broker.id, uri.text] = own
        return Token(user, known[0].at)

    def _remote(self, broker: BrokerBuilder, uri: Token) -> BrokerBuilder | None:
        address = rabbit(broker).remote_uris.get(uri)
        return None if address is None else self._wiring.broker_at(broker, address)

    def _possible_users(self, remote: BrokerBuilder) -> Iterator[str]:
        """Yield the users that a certificate with an unknown name may have.

        Another certificate's user is not one of them. Neither is a user who may use all names except some, because
        those are the names of links. An administrator counts only if the broker has no other user.
        """
        users = rabbit(remote).definitions.users
        restricted = {user for (_, user), patterns in users.patterns.items() if _excludes_names(patterns.values())}
        for user in sorted(users.names - users.administrators or users.names):
            if user not in restricted and user not in self._named_by_certificates:
                yield user

    @cached_property
    def _named_by_certificates(self) -> set[str]:
        named = set()
        for broker in self._wiring.brokers:
            for path in filter(None, map(certificate_path, rabbit(broker).remote_uris)):
                if name := name_in(rabbit(broker).inputs.context, path):
                    named |= {name.common_name, name.subject}
        return named


def _excludes_names(patterns: Iterable[Token | None]) -> bool:
    return any(pattern is not None and pattern.text.startswith("^(?!") for pattern in patterns)
