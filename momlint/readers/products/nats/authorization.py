"""Reads how a server declares accounts and authenticates leaf nodes: in its configuration, or through an operator."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.config_tree import Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.accounts import Accounts
from momlint.readers.products.nats.operator_mode import OPERATOR, RESOLVER, read_operator
from momlint.readers.products.nats.server import NatsUser
from momlint.readers.products.nats.values import block_of, is_on, known_text, list_of, text_of
from momlint.source.placeholders import unknown_names


def read_authorization(accounts: Accounts, root: Map, context: ReaderContext) -> None:
    """Read the accounts and users of a server."""
    server = accounts.server
    if operator := root.get(*OPERATOR, *RESOLVER):
        read_operator(accounts, root, operator, context)
    accounts.read(root.get("accounts"))
    clients, leaves = block_of(root, "authorization"), block_of(root, "leafnodes", "leaf")
    websocket = block_of(root, "websocket", "ws")
    accounts.read_users(clients, "")
    if single_user := text_of(clients.get("user", "username")):
        server.users[single_user.text] = NatsUser("")
    server.open_users |= bool(clients.get("auth_callout", "auth_hook", "token") or leaves.partial)
    server.open_users |= websocket.get("no_auth_user", "authorization", "authentication") is not None
    server.maps_certificates = is_on(block_of(leaves, "tls").get("verify_and_map"))
    server.maps_client_certificates = is_on(block_of(root, "tls").get("verify_and_map"))
    if user := text_of(root.get("no_auth_user")):
        server.default_user = user.text
    _check_default_user(accounts, root)
    server.client_users, server.client_default = {**server.users}, server.default_user
    if single_user and not server.version.at_least(2, 12):
        del server.users[single_user.text]  # Older servers check this user for clients only.
    for name in (text_of(root.get("system_account", "system")), *accounts.importers):
        _check_account(accounts, name)
    _read_leaf_users(accounts, block_of(leaves, "authorization"))


def _read_leaf_users(accounts: Accounts, block: Map) -> None:
    """Read ``leafnodes.authorization``. If it has users, leaf nodes cannot log in as the users of clients."""
    server = accounts.server
    users = {}
    for login in (block, *list_of(block.get("users"))):
        server.open_users |= not isinstance(login, Map) or login.partial
        if isinstance(login, Map):
            account = text_of(login.get("account"))
            _check_account(accounts, account, "$SYS")
            if name := text_of(login.get("user", "username", "nkey")):
                users[name.text] = NatsUser(account.text if account else "")
    if users:
        server.users, server.default_user = users, ""
    elif account := text_of(block.get("account")):
        server.leaf_account = account.text


def _check_account(accounts: Accounts, name: Token | None, *implicit: str) -> None:
    """Report a reference to an undeclared account. ``$G`` and the `implicit` accounts need no declaration."""
    # Nothing is reported if the name is unknown, or if the account may be declared elsewhere.
    if name is None or unknown_names(name.text) or accounts.server.open_accounts or accounts.broker.fragment:
        return
    if name.text not in ("$G", *implicit) and name.text not in accounts.declared:
        accounts.report_unknown(name, phrase("unknown-account", name=name.text))


def _check_default_user(accounts: Accounts, root: Map) -> None:
    """Report a ``no_auth_user`` that names no declared user, unless the server may have more users."""
    name, server = known_text(root.get("no_auth_user")), accounts.server
    is_open = server.open_accounts or server.open_users or any(map(unknown_names, server.users))
    if name and name.text not in server.users and not is_open and not accounts.broker.fragment:
        message = phrase("unknown-no-auth-user")
        accounts.broker.report(
            "MOM808", name.at, message, "correct the name, or declare the user", label="unknown user"
        )
