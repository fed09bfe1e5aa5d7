"""Decides which of a server's values are stated: known from the repository exactly as the server gets them.

A literal is stated. A value that a template, a script or an unknown variable can change is not. The login and TLS
checks compare only stated values.
"""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote

from momlint.model.network.broker import Broker
from momlint.model.network.locations import At, Token
from momlint.model.network.users import ANONYMOUS, BcryptHash, Credentials, Password, PlainPassword
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Map
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.syntax import block_of
from momlint.readers.products.templates import hide, reveal
from momlint.source.placeholders import TAG, unknown_names

_BCRYPT: Final = re.compile(r"\$2[abxy]\$[0-9]{2}\$[./A-Za-z0-9]*")
_VARIABLE: Final = re.compile(r"\$([A-Za-z_][\w-]*)")
#: The server expands nothing inside a string, but a tool such as envsubst may do so first.
_SUBSTITUTION: Final = re.compile(r"\$[A-Za-z_{(]")


class StatedValues:
    """Reads the logins and TLS settings of one server.

    `is_whole` means that the parsed settings are all that the server has, so an absent one is not set. `is_verbatim`
    means that no script or template changes the parsed settings.
    """

    def __init__(self, broker: Broker | BrokerBuilder) -> None:
        self._broker = broker
        server = server_of(broker)
        self._launch = launch = server.launch
        # A container gets an embedded file as it is. Ansible and shell scripts render theirs first.
        is_rendered = server.loads_file and not (broker.has_config or broker.has_own_network)
        is_template = any(TAG.search(text.text) for _, text in broker.texts[: launch.config_texts])
        self.is_verbatim = not (launch.is_scripted or is_rendered or is_template)
        self.is_whole = self.is_verbatim and not (launch.is_generated or server.settings.partial)
        #: A standalone file may get a missing login when it is deployed.
        self.has_all_logins = self.is_whole and broker.has_own_network

    def is_stated(self, text: str, at: At) -> bool:
        """Return whether the value `text` at `at` is literal, or comes from a variable that the container is given."""
        if not self.is_verbatim:
            return False
        if not _BCRYPT.fullmatch(text) and unknown_names(text):
            return False
        if at in self._launch.flags:
            return self._launch.flags[at]
        source = self._source(at)
        if variable := _VARIABLE.fullmatch(source):
            return variable[1] in self._launch.variables
        source = _BCRYPT.sub("", source)
        return not (_SUBSTITUTION.search(source) or unknown_names(source))

    def credential(self, entry: ConfigEntry | None) -> str | None:
        """Return a user name or a password. It is empty if the setting is absent, and None if it is unknown."""
        if entry is None:
            return "" if self.has_all_logins else None
        value = entry.value
        if not isinstance(value, ConfigScalar) or not self.is_stated(value.text, value.at):
            return None
        return value.text if _BCRYPT.fullmatch(value.text) or not is_stand_in(value.text) else None

    def password(self, entry: ConfigEntry | None) -> Password | None:
        """Return the password that a setting requires, or None if it is unknown."""
        text = self.credential(entry)
        if text is None:
            return None
        return BcryptHash(text) if _BCRYPT.fullmatch(text) else PlainPassword(text)

    def url_login(self, url: Token) -> Credentials:
        """Return the login in a URL. A part that is not stated is None."""
        user, _, password = user_information(url.text).partition(":")
        if not self.is_stated(url.text, url.at):
            return Credentials()
        if not user:
            return ANONYMOUS
        stated_user, stated_password = (None if is_stand_in(part) else unquote(part) for part in (user, password))
        return Credentials(stated_user, stated_password)

    def own_login(self, block: Map) -> Credentials:
        """Return the login in the ``authorization`` of a ``cluster`` or ``gateway`` block. A hash is sent as it is."""
        entry, login = block.get("authorization"), block_of(block, "authorization")
        # The login is unknown if a part is unread, or if `authorization` is not a map.
        if block.partial or login.partial or (entry is not None and not isinstance(entry.value, Map)):
            return Credentials()
        return Credentials(
            self.credential(login.get("user", "username")), self.credential(login.get("pass", "password"))
        )

    def has_tls(self, block: Map) -> bool | None:
        """Return whether a block has TLS settings, or None if that is unknown."""
        entry = block.get("tls")
        if not self.is_whole or block.partial:
            return None
        if entry is None:
            return False
        return True if isinstance(entry.value, Map) and entry.value.entries else None

    def _source(self, at: At) -> str:
        text = self._broker.texts[at.text][1]
        lines = [text.line(number) for number in range(at.line, at.end_line + 1)]
        lines[-1] = lines[-1][: at.end_column]
        return "\n".join(lines)[at.column :]


def may_admit(required: Credentials, sent: Credentials) -> bool:
    """Return whether a server whose own mesh login is `required` may admit one whose own login is `sent`."""
    if not required.user or sent.user is None:
        return True
    if required.user != sent.user:
        return False
    if required.password is None or sent.password is None:
        return True
    if _BCRYPT.fullmatch(required.password):
        return not _BCRYPT.fullmatch(sent.password)
    return required.password == sent.password


def user_information(url: str) -> str:
    """Return what precedes the at sign in a URL, without the scheme."""
    return reveal(hide(url).partition("://")[2].rpartition("@")[0])
