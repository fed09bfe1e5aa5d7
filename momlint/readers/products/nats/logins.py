"""Determines the account and permissions that a hub gives a leaf node remote."""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import rely_on
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.permissions import UNKNOWN, UNRESTRICTED
from momlint.readers.products.nats.server import (
    LeafRemote,
    NatsServer,
    NatsUser,
    UserClaims,
    admits_leaves_without_login,
    require_jwt,
    server_of,
)
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

_NAME_CERTIFICATE: Final = "commit the remote's certificate without its key, or name that file after the hub's user"


def log_in(broker: BrokerBuilder, leaf: LeafRemote, hub: BrokerBuilder, meshes: Meshes) -> NatsUser | None:
    """Return the hub's user for a remote, and add its account to the hub's mesh. Report an unknown account."""
    server = server_of(hub)
    user = _jwt_user(broker, leaf, server) if server.operator else _configured_user(broker, leaf, server)
    if user is not None and user.account == "$G":
        user = user._replace(account="")
    if user is None or not (server.operator or user.account in ("", *server.accounts)):
        message = phrase("hub-account-unknown")
        broker.incomplete(leaf.at, message, "supply the hub's accounts and the remote's user name")
        return None
    if not user.permissions.is_known:
        message = phrase("leaf-permissions")
        is_unnamed = server.maps_certificates and leaf.login_at(server) is None
        help_ = _NAME_CERTIFICATE if is_unnamed else NOT_MODELLED
        broker.incomplete(leaf.at, message, help_, effect=Effect.FILTER)
    if server.operator or not user.account:
        for member in meshes.meshes.around(hub):
            if all(node.key != user.account for node in member.nodes):
                member.nodes.append(member.nodes[0]._replace(key=user.account))
    return user


def _jwt_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer) -> NatsUser | None:
    if claims := leaf.credentials or hub.user_claims.get(leaf.nsc_name):
        return _signed_user(broker, leaf, hub, claims)
    if hub.operator != server_of(broker).operator:
        return None
    message = phrase("credentials-not-read")
    broker.incomplete(
        leaf.at, message, "supply the credentials file for the check; it needs only the JWT, not the seed"
    )
    return NatsUser(leaf.account)


def _signed_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer, claims: UserClaims) -> NatsUser:
    """Apply the scope of the signing key and the account's default permissions to a user."""
    user = claims.user
    require_jwt(hub, user.account, broker, leaf.at)
    if account := hub.account_claims.get(user.account):
        user = (account.signers.get(claims.issuer) or user)._replace(account=user.account)
        if user.permissions == UNRESTRICTED:
            user = user._replace(permissions=account.default_permissions)
    return user


def _configured_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer) -> NatsUser | None:
    """Return the user that a hub without an operator gives a remote, or None if its account is unknown."""
    name = leaf.login_at(hub)
    if name == "":
        name = hub.default_user
    elif name is not None and hub.maps_certificates:
        rely_on(broker, leaf.certificate)
    if name is not None and name in hub.users:
        return hub.users[name]

    # The user is unknown or not listed, so infer the account from the users that the remote could be.
    # Users of the system account alone do not make a login necessary.
    users = [user for user in hub.users.values() if user.account in ("", "$G", *hub.accounts) and user.may_be_leaf]
    is_open = hub.open_accounts or hub.open_users
    # A hub whose users are all known uses its default account for leaf nodes if the remote needs no login.
    if not is_open and (not users or (name == "" and admits_leaves_without_login(hub))):
        return NatsUser(hub.leaf_account or "")
    is_known = name is not None and not any(map(unknown_names, (name, *hub.users)))
    permissions = UNRESTRICTED if is_known or all(user.permissions == UNRESTRICTED for user in users) else UNKNOWN
    if hub.leaf_account is not None:
        return NatsUser(hub.leaf_account, permissions)
    if hub.open_accounts and name != "":
        return None
    accounts = {user.account for user in users}.union(hub.accounts if is_open else ())
    if len(accounts) <= 1:
        return NatsUser(next(iter(accounts), ""), permissions)
    if not is_known and not (hub.maps_certificates and leaf.account in accounts):
        return None
    message = phrase("hub-account-assumed")
    help_ = (
        "check the user in the certificate" if hub.maps_certificates else "put a user of the hub's account in the URL"
    )
    broker.incomplete(leaf.at, message, help_)
    return NatsUser(leaf.account if leaf.account in accounts else "", permissions)
