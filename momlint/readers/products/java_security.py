"""Reads the logins and key stores of Java brokers: literal secrets, JAAS login modules and user properties files."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final, NamedTuple

from momlint.base.spelling import is_near
from momlint.model.network.broker import BrokerView
from momlint.model.network.locations import At, Token
from momlint.model.network.users import Credentials, Password, User, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import is_stand_in, may_change_files
from momlint.readers.products.properties_syntax import property_values
from momlint.source.files import File
from momlint.source.placeholders import unknown_names

#: A placeholder with a default. A system property that the repository does not show may replace the default.
_DEFAULTED: Final = re.compile(r"\$\{(?!env:)[^{}:]*:")
#: Matches a comment or a token. Group 1 holds a token, such as ``required``, ``"users.properties"`` or ``;``.
_JAAS_TOKEN: Final = re.compile(r'(?s)/\*.*?(?:\*/|\Z)|//[^\n]*|("[^"]*"|[{};=]|[^\s{};="]+)')
_USER_FILE: Final = "org.apache.activemq.jaas.properties.user"
#: The options of a properties login module that change neither the file nor the form of its passwords.
_PLAIN_OPTIONS: Final = re.compile(r"debug|reload|org\.apache\.activemq\.jaas\.properties\.(?:user|group|role)")
#: The files in which the start scripts of ActiveMQ and Artemis find further JVM options.
_PROFILE: Final = re.compile(r"/(?:setenv|env|artemis\.profile|default/activemq|\.activemqrc[^/]*)$")
_ENTRY: Final = re.compile(r"(?s)([\w.$]+)\s+(?i:required|requisite|sufficient|optional)\b.*;")
_SASL_MODULES: Final = tuple(
    f"org.apache.kafka.common.security.{name}LoginModule"
    for name in ("plain.Plain", "scram.Scram", "oauthbearer.OAuthBearer")
)
#: Whether each of Kafka's security protocols uses TLS.
USES_TLS: Final = {"PLAINTEXT": False, "SASL_PLAINTEXT": False, "SSL": True, "SASL_SSL": True}
#: Matches ``username="orders"``, also with escaped quotes. The groups are the option, the quote and the value.
_JAAS_OPTION: Final = re.compile(r"""\b(username|password) ?= ?\\?(["'])(.*?)\\?\2""")


class LoginModule(NamedTuple):
    """An entry of a JAAS domain. `name` is the class without its package."""

    name: str
    flag: str
    options: dict[str, str]

    @property
    def user_file(self) -> str | None:
        """Return the file of a ``PropertiesLoginModule`` that has no option with an unknown effect."""
        is_plain = self.name == "PropertiesLoginModule" and all(map(_PLAIN_OPTIONS.fullmatch, self.options))
        return self.options.get(_USER_FILE) if is_plain else None


def is_fixed(broker: BrokerView, value: Token) -> bool:
    """Return whether the repository decides a value: it has no unfilled placeholder, and none with a default."""
    at, source = value.at, broker.texts[value.at.text][1]
    lines = [source.line(number) for number in range(at.line, at.end_line + 1)]
    lines[-1] = lines[-1][: at.end_column]
    return not unknown_names(value.text) and not _DEFAULTED.search("\n".join(lines)[at.column :])


def shown_secret(broker: BrokerView, value: Token) -> str | None:
    """Return a user name or a password, or None if it is a placeholder, a stand-in or encrypted."""
    return value.text if is_fixed(broker, value) and is_clear(value.text) else None


def is_clear(text: str) -> bool:
    """Return whether a text is a user name or a password as the broker uses it."""
    return not (text.startswith("ENC(") or unknown_names(text) or is_stand_in(text))


def shown(text: str | None) -> str | None:
    """Return a client's user name or password, or None if it is a placeholder, a dummy value or encrypted.

    A value in quotes also gives None, because only some applications remove the quotes.
    """
    return text if text and is_clear(text) and text[0] not in "\"'" else None


def login_in_entry(text: str) -> Credentials:
    """Return the login that a client sends with this ``sasl.jaas.config``."""
    if _is_malformed_entry(text):
        return Credentials(is_malformed=True)
    options = {name: value for name, _, value in _JAAS_OPTION.findall(text)}
    return Credentials(shown(options.get("username")), shown(options.get("password")))


def _is_malformed_entry(text: str) -> bool:
    """Return whether a JAAS entry with a user name or a password cannot be parsed, or lacks the other."""
    options = set(re.findall(r"\s(username|password)\s*=", text))
    if not options or not text[:1].isalpha() or unknown_names(_JAAS_OPTION.sub("", text)):
        return False
    return not is_login_entry(text) or (len(options) == 1 and text.startswith("org.apache.") and "OAuth" not in text)


def login_modules(login_config: File, domain: str) -> list[LoginModule]:
    """Return the modules of a JAAS domain. The list is empty if the domain is missing or not understood."""
    return modules_in(login_config.data.decode("utf-8", "replace"), domain)


def modules_in(text: str, domain: str) -> list[LoginModule]:
    """Return the modules of a domain in the text of a JAAS file, as `login_modules` does."""
    tokens = [match[1].strip('"') for match in _JAAS_TOKEN.finditer(text) if match[1]]
    # A domain is written as `NAME { CLASS FLAG KEY = VALUE ... ; ... }`.
    starts = [index + 2 for index, token in enumerate(tokens[:-1]) if (token, tokens[index + 1]) == (domain, "{")]
    if len(starts) != 1 or "}" not in tokens[starts[0] :]:
        return []
    modules = []
    words: list[str] = []
    for token in tokens[starts[0] : tokens.index("}", starts[0])]:
        if token != ";":
            words.append(token)
            continue
        # The class and the flag come first, and then three words for each option.
        if len(words) % 3 != 2 or any(sign != "=" for sign in words[3::3]):
            return []
        options = dict(zip(words[2::3], words[4::3], strict=True))
        modules.append(LoginModule(words[0].rpartition(".")[2], words[1].lower(), options))
        words = []
    return [] if words else modules


def is_login_entry(text: str) -> bool:
    """Return whether a ``sasl.jaas.config`` has a flag, a semicolon, and a class that misspells no standard one."""
    # A variable may be copied into a properties file, where a backslash continues the line.
    entry = _ENTRY.match(text.replace("\\", " ").strip())
    return entry is not None and not any(is_near(entry[1], module, 2) for module in _SASL_MODULES)


def users_in(file: File, at: At, stored: Callable[[str], Password | None]) -> UserList:
    """Read a file of ``user=password`` lines. Findings point to `at`, so that they never quote the file."""
    values = property_values(file)
    users = {name: User(stored(password)) for name, password in values.items()}
    is_template = re.search(rb"\{[{%]|<%", file.data) is not None
    return UserList(at, users, is_extensible=is_template or not all(map(is_clear, values)), covers_all_ports=True)


def may_set_property(container: Container, pattern: str) -> bool:
    """Return whether a container may start its JVM with a system property whose name matches `pattern`."""
    if container.mounts is None or not container.is_environment_known or may_change_files(container):
        return True
    options = [value for name, value in container.environment.items() if re.search("_(?:OPTS|OPTIONS|ARGS)", name)]
    values = [value.value for value in (*options, *container.entrypoint, *container.command)]
    paths = [*container.paths, *(mount.value for mount in container.opaque)]
    is_named = any(re.search(pattern, value) or unknown_names(value) for value in values)
    return is_named or any(map(_PROFILE.search, paths))
