"""Finds the subjects that a NATS or MQTT client of another product consumes or publishes, and its account."""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.model.network.model import Destination, Filter, NodeId
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.model.network.protocols import translated
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.permissions import UNKNOWN, UNRESTRICTED, SubjectRule
from momlint.readers.products.nats.server import NatsServer, NatsUser, server_of
from momlint.readers.products.nats.subjects import collide, covers, is_valid
from momlint.readers.products.nats.syntax import block_of
from momlint.source.placeholders import unknown_names

_LISTENERS = {"nats": ("client", "client advertised", "websocket", "websocket advertised"), "mqtt": ("mqtt",)}


def attach_clients(linker: Linker) -> None:
    """Answer the requests to the servers."""
    for request in linker.requests:
        linker.attachments[request] = _attachment(request, linker.by_id[request.broker], linker)


def _attachment(request: AttachmentRequest, broker: BrokerBuilder, linker: Linker) -> Attachment | Unattached:
    """Return the account and the subjects that a client uses at a server, or the reason why it cannot be attached."""
    server, name = server_of(broker), linker.peers.name_of(broker)
    ports = {server.ports.get(kind) for kind in _LISTENERS.get(request.protocol, ())}
    if not ports or (request.port in broker.ports and request.port not in ports):
        return Unattached(phrase("protocol-not-accepted", name=name, protocol=request.protocol, port=request.port))
    user = user_of(server, request.user, request.protocol)
    if user is None or all(node.key != user.account for node in broker.nodes):
        return Unattached(phrase("client-account-unknown", name=name))
    subjects = subjects_of(request.name, request.protocol)
    if not subjects:
        return Unattached(phrase("attachment-unknown", address=request.name, name=name))
    subject, at = subjects[0], request.at
    # The subjects that the client may use. The last token of an open name is only a sample.
    used = ".".join([*subject.split(".")[:-1], ">"]) if request.is_prefix else subject
    mappings = server.mappings.get(user.account)
    renames = mappings.renames if mappings else None
    for rename in renames or ():
        image = rename.add + rename.pattern.removeprefix(rename.strip)
        # A mapping is applied only to the subject of a NATS publisher, and only if it covers that whole subject.
        if not (request.consumes or request.is_prefix) and request.protocol == "nats" and covers(rename.pattern, used):
            subject = rename.add + used.removeprefix(rename.strip)
        # Any other overlap with a mapping is not modelled. If the manifest depends on delivery, neither is a consumer
        # of the mapping's result.
        elif any(collide(rename.pattern, text) for text in (used, *subjects)) or (
            request.consumes and linker.manifest.declares_interest and collide(image, used)
        ):
            return Unattached(phrase("client-subject-mapped", name=name, subject=rename.pattern))
    rule = user.permissions.subscribe if request.consumes else user.permissions.publish
    is_allowed = user.permissions.is_known and allows(rule, used)
    caveats = () if is_allowed else (phrase("client-permissions-may-block", name=name),)
    destination = Destination(NodeId(broker.id, user.account), request.name, "topic", at)
    filters = tuple(Filter(text, "", "", at) for text in subjects)
    return Attachment(destination, "nats", filters, subject, caveats, prefix="")


def subjects_of(name: str, protocol: str) -> list[str]:
    """Return the subjects for a name, or none if it is invalid or the server would escape a part of it."""
    if protocol == "nats":
        return [name] if is_valid(name) else []
    subject = translated(name, "mqtt", "nats")
    if re.search(r"[.*>]|^\$", name) or not is_valid(subject):
        return []
    return [subject, subject.removesuffix(".>")] if subject.endswith(".>") else [subject]  # `a/#` also matches `a`.


def has_own_mqtt_login(server: NatsServer) -> bool:
    """Return whether the ``mqtt`` block overrides how clients log in."""
    return block_of(server.settings, "mqtt").get("no_auth_user", "authorization") is not None


def user_of(server: NatsServer, login: str | None, protocol: str = "nats") -> NatsUser | None:
    """Return the client's user, or a stand-in if all users have the same account. Return None if it is unknown."""
    if server.operator or server.open_accounts:
        return None
    if protocol == "mqtt" and has_own_mqtt_login(server):
        login = None
    user = None if login is None else server.client_users.get(login or server.client_default)
    if user is None:
        # Users of the system account alone do not make a login necessary.
        users = [user for user in server.client_users.values() if user.account in ("", "$G", *server.accounts)]
        is_open = server.open_users or any(map(unknown_names, server.client_users))
        accounts = {user.account for user in users}.union(server.accounts if is_open else ()) or {""}
        if len(accounts) > 1:
            return None
        is_free = all(user.permissions == UNRESTRICTED for user in users) and (not users or login is None or is_open)
        user = NatsUser(accounts.pop(), UNRESTRICTED if is_free else UNKNOWN)
    return user._replace(account="") if user.account == "$G" else user


def allows(rule: SubjectRule, subject: str) -> bool:
    """Return whether a permission covers every subject that `subject` matches."""
    is_listed = rule.allow is None or any(covers(allowed.text, subject) for allowed in rule.allow)
    return is_listed and not any(collide(denied.text, subject) for denied in rule.deny)
