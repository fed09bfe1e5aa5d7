"""States what the container of a server needs before the server starts: files, folders and environment variables."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At, Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.config_tree import Map
from momlint.readers.products.container_files import StockImage, file_prerequisite
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.executable_launch import Startup
from momlint.readers.products.nats.assumptions import setting_assumptions
from momlint.readers.products.nats.listeners import listener_block
from momlint.readers.products.nats.server import LEAF, NatsServer, server_of
from momlint.readers.products.nats.syntax import References
from momlint.readers.products.nats.values import block_of, text_of, tokens_of

#: The files of the official images: those built from scratch, and those built on Alpine.
_OFFICIAL_IMAGE: Final = StockImage(
    ("/nats-server", "/nats-server.conf", "/etc/nats/nats-server.conf"), working_dir="/"
)
#: The variables of the runtime and of Kubernetes Services, and the names of the built-in accounts.
_IMPLICIT_VARIABLE: Final = re.compile(r"HOSTNAME|HOME|PATH|G|SYS|\w+_(?:SERVICE_(?:HOST|PORT)|PORT_\d+_TCP)\w*")
_TLS_FILES: Final = ("cert_file", "key_file", "ca_file")


def state_prerequisites(startup: Startup, container: Container, outside: References, *, is_official: bool) -> None:
    """Add the prerequisites of a server that has been read."""
    broker = startup.broker
    server = server_of(broker)
    if not broker.prerequisites or server.settings.partial:
        subject = "the container loads the server's whole configuration"
        broker.prerequisites.append(Prerequisite(broker.at(container.service), subject, None))
    stock = _OFFICIAL_IMAGE if is_official else None
    # The server appends even an absolute path to the folder of the including file.
    folder = posixpath.dirname(startup.path)
    files = [("include", Token(posixpath.join(folder, path.lstrip("/")), at), ()) for path, at in outside.unread]
    needs = [
        file_prerequisite(container, path.text, stock, setting=setting, at=path.at, links=links)
        for setting, path, links in (*files, *_needed_files(server))
    ]
    # The server stops at the first missing file, and one mount usually supplies the others too.
    fatal = [need for need in needs if need.is_met is False and not need.links]
    broker.prerequisites += [need for need in needs if need not in fatal[1:]]
    broker.prerequisites += setting_assumptions(server.settings)


def variable_prerequisites(
    startup: Startup, container: Container, outside: References, context: ReaderContext
) -> Iterator[Prerequisite]:
    """Yield the need for each variable that the container may lack, up to the first that it certainly lacks."""
    server = server_of(startup.broker)
    is_whole = not (server.launch.is_generated or server.settings.partial)
    is_closed = is_whole and server.launch.is_stock and container.is_environment_known
    for name, at in outside.variables:
        if name in container.environment or _IMPLICIT_VARIABLE.fullmatch(name):
            continue
        subject = "the container has this variable"  # The name may be a password that lacks its quotes.
        # The value may come from `--var`.
        if not is_closed or name in context.variables:
            yield Prerequisite(at, subject, None)
            continue
        fault = phrase("server-exits", why=phrase("variable-not-passed", service=container.service.value))
        yield Prerequisite(
            at,
            subject,
            is_met=False,
            fault=fault,
            advice="add it to the container's environment, or quote a literal value",
        )
        return


def _needed_files(server: NatsServer) -> Iterator[tuple[str, Token, tuple[At, ...]]]:
    """Yield each setting that needs a file or folder, its path, and the links that need it if not the whole server."""
    kinds = ("client", "cluster", "gateway", LEAF, "websocket", "mqtt")
    blocks: list[Map] = [listener_block(server.settings, kind) for kind in kinds]
    blocks += {id(url.block): url.block for url in server.urls if url.kind != "cluster"}.values()
    entries = (block_of(block, "tls").get(key) for block in blocks for key in _TLS_FILES)
    # A variable lets several blocks share their settings.
    for entry in {id(entry): entry for entry in entries if entry}.values():
        if path := text_of(entry):
            yield entry.key, path, ()
    for entry in filter(None, (server.settings.get("log_file", "logfile"), server.settings.get("pid_file", "pidfile"))):
        if (path := text_of(entry)) and posixpath.dirname(path.text).strip("/"):
            yield entry.key, path._replace(text=posixpath.dirname(path.text)), ()
    for path in tokens_of(server.settings.get("operator", "operators")):
        if path.text.startswith("/"):
            yield "operator", path, ()
    for url in server.urls:
        credentials = text_of(url.block.get("credentials", "creds"))
        if credentials is not None and any(leaf.at == url.token.at for leaf in server.leaves):
            yield "credentials", credentials, (url.token.at,)
