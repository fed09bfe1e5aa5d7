"""Steps that the MQTT and NATS readers share: opening files, reading peer addresses and common reports."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from momlint.base.phrasing import lower_first, phrase
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.templates import hide, reveal
from momlint.readers.products.text import read_text, wide_encoding_problems
from momlint.source.files import File
from momlint.source.placeholders import expand, unknown_names

#: The help for a setting that momlint recognises but does not model.
NOT_MODELLED: Final = "to check its effect, run `momlint import` and add it to the links in the topology file"
#: The largest number of unknown setting names that are reported for one broker.
MAX_UNKNOWN: Final = 20

#: These products do not require UTF-8.
_ACCEPT_LATIN1: Final = ("mosquitto", "nats", "nanomq")
#: Placeholders that are certain only in an address: ``$hub``, ``{hub}`` and words such as ``HUB_HOST``.
_IN_ADDRESS: Final = re.compile(
    r"\$(\w+)|\b([A-Z_]{1,60}_(?:HOST|HOSTNAME|ADDRESS|IP|ENDPOINT)|[A-Z_]{0,60}PORT$)\b|\{(\w+)\}"
)


def open_config(kind: str, file: File, context: ReaderContext) -> tuple[BrokerBuilder, bool]:
    """Return an empty broker for a main configuration file, and whether the file is text."""
    text, problems, is_text = read_text(file.data, file.name, latin1=kind in _ACCEPT_LATIN1)
    broker = BrokerBuilder(kind, [(file.name, text)], problems=problems, id=context.id)
    _check_encoding(broker, file)
    return broker, is_text


def add_text(broker: BrokerBuilder, file: File) -> int | None:
    """Add an included file to `broker`. Return its text number, or None if it is not text."""
    text, problems, is_text = read_text(file.data, file.name, latin1=broker.kind in _ACCEPT_LATIN1)
    broker.texts.append((file.name, text))
    broker.problems += problems
    _check_encoding(broker, file)
    return len(broker.texts) - 1 if is_text else None


def _check_encoding(broker: BrokerBuilder, file: File) -> None:
    """Report an encoding of the last text that Mosquitto 2.0.11 and nats-server 2.9.10 do not read.

    Both take a byte order mark for a part of a setting's name.
    """
    if broker.kind not in ("mosquitto", "nats"):
        return
    broker.problems += wide_encoding_problems(file, broker.texts[-1][1])
    if file.data.startswith(b"\xef\xbb\xbf"):
        at = At(0, 0, 0, 0, len(broker.texts) - 1)
        refuse(broker, at, phrase("byte-order-mark"), "save it as UTF-8 without a byte order mark")


def peer_address(broker: BrokerBuilder, text: str, at: At, what: str, variables: Mapping[str, str]) -> Address:
    """Parse the address of another broker, and report it if it depends on an unknown value."""
    marked = _IN_ADDRESS.sub(lambda match: expand(f"${{{match[1] or match[2] or match[3]}}}", variables), hide(text))
    address = read_address(reveal(marked), at)
    if address.unknown:
        broker.is_unknown(address.text, at, what)
    elif address.port is None and re.search(r"://[^\[/:,]*:[^:]*$", address.text) and broker.kind != "mosquitto":
        # The URL may have been cut off inside its password, so none of it is kept. Mosquitto refuses such a port.
        help_ = "correct the port, or quote the URL and percent-encode its password"
        broker.incomplete(at, phrase("invalid-port", what=what), help_)
        return Address("invalid address", "invalid address", None, at, unknown=True)
    return address


def widest_filter(text: str, separator: str, wildcard: str) -> str:
    """Return a filter that covers every value of `text`: its levels before the first placeholder, then `wildcard`."""
    levels = []
    for level in hide(text).split(separator):
        if level == wildcard or unknown_names(reveal(level)):
            break
        levels.append(level)
    return separator.join([*levels, wildcard])


def report_unread(broker: BrokerBuilder, at: At, path: str, error: OSError | ValueError) -> None:
    """Report a file or folder that could not be read. It may declare listeners, so the ports become unknown."""
    broker.ports_known = False
    if not broker.is_unknown(path, at, "path"):
        why = lower_first(getattr(error, "strerror", None) or phrase("invalid-path"))
        help_ = getattr(error, "help", "") or "add it to the repository, mount it, or generate it before the check"
        broker.incomplete(at, phrase("path-not-read", path=path, why=why), help_)


def report_unknown_setting(broker: BrokerBuilder, at: At, key: str, where: str = "", help_: str = "") -> None:
    """Report an unknown setting name (MOM814). `where` continues the message: " of a bridge"."""
    message = phrase("unknown-setting", key=key[:80], where=where)
    broker.report("MOM814", at, message, help_ or "check the spelling; momlint ignores this setting")


def refuse(broker: BrokerBuilder, at: At, what: str, help_: str) -> None:
    """Report a setting that stops the broker from starting (MOM813)."""
    broker.report("MOM813", at, phrase("file-refused", what=what), help_)
