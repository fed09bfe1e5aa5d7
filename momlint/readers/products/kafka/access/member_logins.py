"""Checks that the servers of a Kafka cluster can log in to each other, and that an authoriser admits them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.peers import Peers, Resolution
from momlint.readers.checks.hops.advertising import listener_named
from momlint.readers.checks.hops.logging_in import login_outcome
from momlint.readers.checks.hops.remote import Remote
from momlint.readers.products.kafka.access.certificate_users import has_named_files
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.model.servers import ANONYMOUS, PROTOCOL_MAP, StartFault
from momlint.readers.products.kafka.nodes.listeners import ListenerPlan
from momlint.readers.products.kafka.nodes.security import login_setting, own_login


class MemberLogins:
    """The logins between the servers that have the `plans`."""

    def __init__(self, plans: Mapping[Broker, ListenerPlan], peers: Peers) -> None:
        self._plans, self._peers = plans, peers
        servers = [plan.server for plan in plans.values()]
        self._principals = KafkaPrincipals(servers)
        self._has_named_files = has_named_files(servers)
        #: Whether the input shows that every login so far succeeds.
        self.is_shown = True

    def faults(
        self, caller: Broker, member: Broker, name: str, mechanism_key: str
    ) -> Iterator[tuple[Broker, StartFault]]:
        """Yield the fault of a connection to the listener `name`, with the server that has the wrong setting."""
        own, other = self._plans[caller].protocol(name), self._plans[member].protocol(name)
        if own and other and own != other:
            protocols = [plan.protocol(name) for plan in self._plans.values()]
            odd = caller if protocols.count(own) <= protocols.count(other) else member
            setting = self._plans[odd].server.get(PROTOCOL_MAP)
            yield (
                odd,
                StartFault(
                    setting, phrase("listener-protocols-differ", listener=name), "give it one protocol on all servers"
                ),
            )
        elif own == "PLAINTEXT":
            yield from self._authorised(member, name, ANONYMOUS)
        elif own.startswith("SASL_"):
            yield from self._logged_in(caller, member, name, mechanism_key)
        else:
            self.is_shown = False
            if own == "SSL":
                yield from self._certified(caller, member, name)

    def _certified(self, caller: Broker, member: Broker, name: str) -> Iterator[tuple[Broker, StartFault]]:
        """Yield the fault of a server whose certificate has a user without rights."""
        certificate, server = self._plans[caller].server.certificate, self._plans[member].server
        if certificate is None or server.for_listener(name, "ssl.client.auth").text != "required":
            return
        subject, is_assumed = certificate.subject, certificate.is_assumed
        known = server.authoriser.super_users
        # A guessed name is a fault if the other names hold, or if no name could help.
        if not is_assumed or not known or self._has_named_files:
            yield from self._authorised(
                member, name, server.authoriser.principal_of(subject, known if is_assumed else ())
            )

    def _logged_in(
        self, caller: Broker, member: Broker, name: str, mechanism_key: str
    ) -> Iterator[tuple[Broker, StartFault]]:
        server, listener = self._plans[caller].server, listener_named(member, name)
        mechanism = server.get(mechanism_key)
        if listener is None or not listener.mechanisms or not mechanism.text:
            self.is_shown = False
            return
        if mechanism.text not in listener.mechanisms:
            why = phrase("mechanism-not-enabled", listener=name, mechanism=mechanism.text)
            yield caller, StartFault(mechanism, why, "use a mechanism that every server enables")
            return
        login, at = own_login(server, name, mechanism.text), caller.nodes[0].at
        connection = Connection(at, listener.advertised, "", logins=(login,), mechanism=mechanism.text)
        remote = Remote(
            self._peers, Resolution("found"), broker=member, listener=listener, is_read=True, is_direct=True
        )
        standing = login_outcome(caller, connection, remote).standing
        self.is_shown &= standing is Standing.MET
        if standing is Standing.BROKEN:
            advice = "give the JAAS entry a `username` and a `password` that match a `user_NAME` option on every server"
            setting = login_setting(server, name, mechanism.text)
            yield caller, StartFault(setting, phrase("member-login-refused", listener=name), advice)
        elif login.user:
            yield from self._authorised(member, name, login.user)

    def _authorised(self, member: Broker, name: str, user: str) -> Iterator[tuple[Broker, StartFault]]:
        """Yield the fault of an authoriser that refuses the servers' user. No ACL can exist before the quorum does."""
        plan = self._plans[member]
        server, authoriser = plan.server, plan.server.authoriser
        if authoriser.kind == "none" or user in authoriser.super_users:
            return
        is_controller = name in plan.controller_names
        has_grant = any(acl.kind in ("cluster", None) for _, acl in self._principals.all_acls())
        if authoriser.kind != "acls" or not authoriser.is_exact or (has_grant and not is_controller):
            self.is_shown = False
            return
        # Until it has read the controllers' log, the authoriser admits only super users. An election comes earlier.
        if authoriser.allows_unlisted is not False and not (is_controller and len(server.voters) > 1):
            return
        super_users = server.get("super.users")
        setting = server.values.get("super.users") or server.get("authorizer.class.name")
        advice = f"add the servers' user to `{super_users.name}`, as `User:NAME` with `;` between entries"
        if user == ANONYMOUS:
            advice = f"give that listener a login and {advice}; without a login, the user is `{ANONYMOUS}`"
        doubt = "" if is_controller else "an ACL that these files lack allows it `ClusterAction`"
        yield member, StartFault(setting, phrase("member-not-authorised", listener=name), advice, doubt=doubt)
