"""Reads the accounts of a nats-server. Each account becomes a broker, and each import becomes a link.

The system account carries only the servers' own messages, so it is not a broker.

momlint differs from the server if a stream import and a service import match the same message:

- It passes an imported request to the stream imports of the requester's own server. The server does not.
- It applies a stream import's new subject to a following service import. 2.9.10 keeps the original subject.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT
from momlint.model.network.locations import At, Token
from momlint.model.network.model import End, Filter, Node, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.nats.mappings import read_mappings
from momlint.readers.products.nats.permissions import UNKNOWN, read_permissions
from momlint.readers.products.nats.server import NatsUser, allows_leaf, require_jwt, server_of
from momlint.readers.products.nats.subjects import collide, covers, renaming
from momlint.readers.products.nats.syntax import list_of, maps_of, text_of, tokens_of
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.settings import NOT_MODELLED, refuse, widest_filter
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names


@dataclass(slots=True)
class _Import:
    """An import of `account`. It takes `subject` from the account `source`, under the local subject `to`.

    `kind` is ``stream`` or ``service``.
    """

    account: str
    kind: str
    source: str
    subject: str
    to: str
    at: At


class Accounts:
    """Collects the accounts, users, exports and imports of one server.

    `used` holds the keys that define variables. With `widen`, an import of an unknown subject is kept, and matches
    every subject that it could stand for.
    """

    def __init__(self, broker: BrokerBuilder, root: Map, used: set[str], *, widen: bool) -> None:
        self.broker = broker
        self.server = server_of(broker)
        self.widen = widen
        system = text_of(root.get("system_account", "system"))
        #: The names that the system account may have.
        self.system = {"$SYS"}
        if system:
            self.system.add(system.text)
        elif root.partial:
            self.system.add("SYS")
        self.used = used
        #: The names of all accounts, including the system account.
        self.declared: set[str] = set()
        #: The kind, the subject and the allowed importers of each export, by account. None allows every importer.
        self.exports: dict[str, list[tuple[str, str, frozenset[str] | None]]] = {}
        self.imports: list[_Import] = []
        #: The accounts that exports are limited to.
        self.importers: list[Token] = []
        #: The accounts whose exports are not all known.
        self.open_exports: set[str] = set()

    def read(self, entry: ConfigEntry | None) -> None:
        """Read the ``accounts`` setting, which is a map or a list of names."""
        for name in tokens_of(entry):
            self.declared.add(name.text)
            if self.broker.is_unknown(name.text, name.at, "account list"):
                self.server.open_accounts = True
            elif name.text not in self.system:
                self._declare(name.text, name.at)
        if entry is None or not isinstance(entry.value, Map):
            return
        self.server.open_accounts |= entry.value.partial
        for account in {account.key: account for account in entry.value.entries}.values():
            self.declared.add(account.key)
            if self.broker.is_unknown(account.key, account.key_at, "account name"):
                self.server.open_accounts = True
            elif account.key in self.system:
                self.read_users(account.value if isinstance(account.value, Map) else Map(account.key_at), account.key)
            elif account.key not in self.used:
                self._declare(account.key, account.key_at)
                if isinstance(account.value, Map):
                    self._account(account.key, account.value)
                elif any(self.broker.is_unknown(value.text, value.at, "account") for value in tokens_of(account)):
                    self.open_exports.add(account.key)
                    self.server.open_users = True

    def assume(self, name: Token) -> None:
        """Add an account that unread input may declare."""
        require_jwt(self.server, name.text, self.broker, name.at)
        self._declare(name.text, name.at)
        self.open_exports.add(name.text)

    def _declare(self, name: str, at: At) -> None:
        if name not in self.exports:
            self.exports[name] = []
            self.server.accounts.append(name)
            self.broker.nodes.append(Node(name, at))

    def _account(self, name: str, block: Map) -> None:
        """Read the users, mappings, exports and imports of an account. Record whether it may have unread exports."""
        self.read_users(block, name)
        read_mappings(self.broker, block, name)
        reported = len(self.broker.problems)
        partial = block.partial
        for value in maps_of(self.broker, block.get("exports")):
            partial |= value.partial
            for kind in ("stream", "service"):
                subject = text_of(value.get(kind))
                if subject is not None:
                    allowed = value.get("accounts")
                    importers = None if allowed is None else frozenset(importer.text for importer in tokens_of(allowed))
                    self.importers += tokens_of(allowed)
                    self.exports[name].append((kind, subject.text, importers))
                    self.broker.is_unknown(
                        " ".join([subject.text, *sorted(importers or ())]), value.at, "export", effect=Effect.FILTER
                    )
        if partial or len(self.broker.problems) > reported:
            self.open_exports.add(name)
        for value in maps_of(self.broker, block.get("imports")):
            if not value.partial:
                self._import(name, value)

    def _import(self, name: str, block: Map) -> None:
        kind = "stream" if block.get("stream") else "service"
        origin = next(maps_of(self.broker, block.get(kind)), Map(block.at))
        source, subject = text_of(origin.get("account")), text_of(origin.get("subject"))
        if source is None or subject is None:
            help_ = "write `stream` or `service` with an `account` and a `subject`"
            self.broker.incomplete(block.at, phrase("import-not-read"), help_)
            return
        if source.text in self.system or self.broker.is_unknown(source.text, source.at, "account name"):
            return
        to, prefix = text_of(block.get("to")), text_of(block.get("prefix"))
        if to is not None:
            local = to.text
        elif prefix:
            local = f"{prefix.text.removesuffix('.')}.{subject.text}"
        else:
            local = subject.text
        self.imports.append(
            _Import(account=name, kind=kind, source=source.text, subject=subject.text, to=local, at=block.at)
        )

    def read_users(self, block: Map, account: str) -> None:
        """Record the users of an account or of the ``authorization`` block."""
        default = block.get("default_permissions", "default_permission", "permissions")
        self.server.open_users |= block.partial
        for value in list_of(block.get("users")):
            user = text_of(value.get("user", "username", "nkey")) if isinstance(value, Map) else None
            if user is None or not isinstance(value, Map):
                self.server.open_users = True
                continue
            entry = value.get("permissions", "permission", "authorization") or default
            permissions = read_permissions(entry)
            if entry is not None and not value.partial:
                self.server.permission_entries[user.text] = entry
            self.server.user_places[user.text] = user.at
            if value.get("password", "pass", "nkey") is None:
                self.server.bare_users.append(user.text)
            types = tokens_of(value.get("allowed_connection_types", "connection_types", "clients"))
            self.server.users[user.text] = NatsUser(
                account, UNKNOWN if value.partial else permissions, allows_leaf(types)
            )

    def link_imports(self) -> None:
        """Add a link for each valid import, and report the others."""
        self._check_repeated_imports()
        usable, widened = [], []
        for import_ in self.imports:
            keeps_subject = import_.to == import_.subject and import_.source in self.exports
            if self.broker.is_unknown(
                f"{import_.subject} {import_.to}",
                import_.at,
                "imported subject",
                effect=Effect.FILTER if keeps_subject else Effect.ROUTE,
            ):
                subject = widest_filter(import_.subject, ".", ">")
                if keeps_subject and self.widen:
                    widened.append(replace(import_, subject=subject, to=subject))
            elif not self._is_exported(import_):
                continue
            elif import_.source != import_.account:
                usable.append(import_)
            elif import_.kind == "stream" or not keeps_subject:
                self.broker.incomplete(import_.at, phrase("import-from-self"), NOT_MODELLED)
        refused = set()
        for cycle in _cycles(usable, self._may_export):
            last = max(cycle, key=lambda member: member.at)
            others = [other for other in cycle if other is not last]
            refused.add(id(last))
            self.broker.report(
                "MOM813",
                last.at,
                phrase("import-cycle", subject=last.subject, source=last.source),
                "remove one of the imports, or use `to` or `prefix` to give it a subject that is not exported",
                label="closes the cycle",
                related=tuple(
                    self.broker.related(other.at, f"`{other.account}` imports from `{other.source}`")
                    for other in others
                ),
            )
        returning = self._returning(usable)
        for number, import_ in enumerate(usable + widened):
            if id(import_) not in refused:
                self._link(import_, number, chains=import_.kind == "service" and import_ not in returning)

    def _check_repeated_imports(self) -> None:
        """Report an account that imports a stream twice, or gives two imports of one account's services one name."""
        if self.server.operator:
            return
        seen = set()
        for import_ in self.imports:
            subject = import_.subject if import_.kind == "stream" else import_.to
            identity = import_.account, import_.kind, import_.source, subject
            if identity in seen and not unknown_names(subject):
                refuse(self.broker, import_.at, phrase("repeated-import", subject=subject), "remove one of the imports")
            seen.add(identity)

    def _returning(self, imports: list[_Import]) -> list[_Import]:
        """Return the service imports that overlap a stream import from the same account. Such a pair does not loop."""
        streams: dict[tuple[str, str], list[str]] = {}
        for import_ in imports:
            if import_.kind == "stream":
                streams.setdefault((import_.account, import_.source), []).append(import_.to)
        returning = [
            import_
            for import_ in imports
            if import_.kind == "service"
            and any(collide(import_.to, to) for to in streams.get((import_.account, import_.source), ()))
        ]
        importers = {import_.account for import_ in returning}
        for import_ in returning:
            if not self.server.version.at_least(2, 10, 4):
                message = phrase("import-returns", to=import_.to, source=import_.source)
                help_ = "upgrade the server, or use different subjects for the stream and the service"
                self.broker.report("MOM804", import_.at, message, help_, label="sends a second copy")
            if import_.source in importers:
                self.broker.incomplete(import_.at, phrase("two-way-imports"), NOT_MODELLED)
        return returning

    def _may_export(self, account: str, subject: str) -> bool:
        streams = (exported for kind, exported, _ in self.exports[account] if kind == "stream")
        return account in self.open_exports or any(covers(stream, subject) for stream in streams)

    def _is_exported(self, import_: _Import) -> bool:
        """Return whether an export covers an import. Report the import if certainly none does."""
        source, subject, account = import_.source, import_.subject, import_.account
        if source not in self.server.accounts:
            if self.server.open_accounts:
                require_jwt(self.server, source, self.broker, import_.at)
            else:
                self.report_unknown(Token(source, import_.at), phrase("unknown-import-account", source=source))
            return False
        covering = [
            allowed
            for kind, exported, allowed in self.exports[source]
            if kind == import_.kind and covers(exported, subject)
        ]
        # An empty `accounts` list allows every account.
        if source in self.open_exports or any(not importers or account in importers for importers in covering):
            return True
        if self.server.operator:
            message, help_, label = phrase("import-without-export", subject=subject), "export the subject", ""
        elif covering:
            message = phrase("export-not-allowed", source=source, subject=subject, account=account)
            help_, label = f"add `{account}` to the `accounts` of that export", "exported to others"
        else:
            message = phrase("no-export", source=source, kind=import_.kind, subject=subject)
            help_, label = f'export it there: `exports: [{{{import_.kind}: "{subject}"}}]`', "not exported"
        report_missing(self.broker, Token(source, import_.at), message, help_, label)
        return False

    def report_unknown(self, account: Token, message: str) -> None:
        """Report a reference to an account that is not declared."""
        report_missing(self.broker, account, message, "correct the name, or declare the account", "unknown account")

    def _link(self, import_: _Import, number: int, *, chains: bool) -> None:
        """Add the route of an import. If it `chains`, it also forwards the messages that a stream import delivers."""
        # Service requests travel from the importer to the exporter.
        source, target = (import_.subject, import_.to) if import_.kind == "stream" else (import_.to, import_.subject)
        rename = renaming(source, target)
        if rename is None:
            message = phrase("import-mapping", source=source, target=target)
            self.broker.incomplete(import_.at, message, NOT_MODELLED)
            return
        receiver = import_.account if import_.kind == "stream" else import_.source
        self.server.imported.append((receiver, rename[1] + source.removeprefix(rename[0])))
        route_id = f"{import_.account}.import.{number + 1}"
        self.server.import_kinds[route_id] = import_.kind
        self.broker.routes.append(
            Route(
                id=route_id,
                at=import_.at,
                outward=True,
                filters=(Filter(source, *rename, import_.at),),
                remote=End(self.broker.id, receiver),
                local=End(key=import_.source if import_.kind == "stream" else import_.account),
                durability=KEPT,  # The route is inside one server.
                # An account does not export a stream that it imported (confirmed on 2.9.10).
                connection=None if chains else "stream imports",
            )
        )


def _cycles(imports: list[_Import], may_export: Callable[[str, str], bool]) -> Iterator[list[_Import]]:
    """Yield the import cycles that the server detects, at most one for each account."""
    reported: set[str] = set()
    for first in imports:
        if first.account not in reported and (cycle := _cycle_from(first, imports, may_export)):
            reported.update(other.account for other in cycle)
            yield cycle


def _cycle_from(first: _Import, imports: list[_Import], may_export: Callable[[str, str], bool]) -> list[_Import] | None:
    """Return a chain of imports that leads from `first` back to its account, or None."""
    stack: list[tuple[_Import, str, tuple[_Import, ...]]] = [(first, first.to, (first,))]
    seen: set[tuple[str, str]] = set()
    while stack:
        last, subject, path = stack.pop()
        if first.kind == "stream" and not may_export(last.source, subject):
            continue
        for other in imports:
            target = other.to if other.kind == "stream" else other.subject
            if other.account != last.source or other.kind != first.kind or not collide(subject, target):
                continue
            if other.source == first.account:
                return [*path, other]
            narrower = other.to if covers(subject, other.to) else subject
            key = (other.source, narrower)
            if key not in seen:
                seen.add(key)
                stack.append((other, narrower, (*path, other)))
    return None
