"""Defines the settings of a client, whether they come from a variable, a flag or a file.

`References` fills ``${NAME}`` and ``${name:default}`` in their values.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

from momlint.model.facts.clients import ClientProtocol
from momlint.readers.formats.model import Service
from momlint.readers.products.applications.keys import SettingKey, read_key
from momlint.readers.products.java_placeholders import fill
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names
from momlint.source.values import YAML_BOOLEANS

#: A reference with an optional default, such as ``${mqtt.host:localhost}``. The group is the key.
_WHOLE_REFERENCE: Final = re.compile(r"\$\{([\w.-]+)(?::[^{}]*)?\}")
#: A value that Jasypt or Spring Cloud decrypts at start-up, and one that Maven or Gradle replaces in a build.
_ENCRYPTED: Final = re.compile(r"ENC\(.+\)|\{cipher\}.+")
_BUILD_PLACEHOLDER: Final = re.compile(r"@[\w.-]+@")
REFERENCED_NAME: Final = re.compile(r"\$\{?([\w.-]+)")
_BARE_REFERENCE: Final = re.compile(r"\$([A-Z_][A-Z0-9_]*)\b")

UNKNOWN: Final = "${unknown}"
#: The `document` of a flag.
COMMAND: Final = "command"
REWRITTEN: Final = "a build step changes the file"
_REWRITING: Final = re.compile(r"\b(?:sed|envsubst|cp|mv|rm|jq|yq|echo) ")
#: A longer value is a certificate or a document.
_MAX_LENGTH: Final = 4_000
_MAX_KEY_LENGTH: Final = 300
_SWITCHES: Final = {**YAML_BOOLEANS, "1": True, "0": False}


class References(Mapping[str, str]):
    """The values of references: those of ``--var``, the container's variables, and the `effective` settings.

    If the environment is not complete, it may set any name, so no default applies.
    """

    def __init__(self, launch: Launch, effective: Mapping[str, ClientSetting]) -> None:
        self._launch = launch
        self._effective = effective
        options = {**launch.system_properties, **launch.flags}
        upper_case = {name: value for name, value in options.items() if name.isupper()}
        self._variables = by_key(settings_in({**launch.environment, **upper_case}, ""))

    def __getitem__(self, name: str) -> str:
        if name in self._launch.overrides:
            return self._launch.overrides[name]
        if referenced := self._find(name):
            return referenced.value.value
        if self._launch.is_complete:
            raise KeyError(name)
        return UNKNOWN

    def __iter__(self) -> Iterator[str]:
        return iter(self._effective)

    def __len__(self) -> int:
        return len(self._effective)

    def filled(self, setting: ClientSetting) -> ClientSetting:
        """Fill in the references of a setting. One that is only a reference is located at what it refers to."""
        text = setting.value.value
        if _ENCRYPTED.fullmatch(text) or (setting.is_built_in and _BUILD_PLACEHOLDER.fullmatch(text)):
            return setting._replace(value=setting.value._replace(value=UNKNOWN))
        if setting.document:
            text = _BARE_REFERENCE.sub(r"${\1}", text)
        if "${" not in text:
            return setting
        sources = [*filter(None, map(self._find, REFERENCED_NAME.findall(text)))]
        if any(source.document in ("", COMMAND) for source in sources):
            setting = setting._replace(is_built_in=False, is_final=False)
        whole = _WHOLE_REFERENCE.fullmatch(text)
        referenced = self._find(whole[1]) if whole else None
        return setting._replace(value=(referenced or setting).value._replace(value=fill(text, self)))

    def _find(self, name: str) -> ClientSetting | None:
        # In `kafka.topic: ${KAFKA_TOPIC:orders}`, the name is that of a variable, and not the key itself.
        settings = self._variables if name.isupper() else self._effective
        return settings.get(read_key(name).flat)


class Binding(Enum):
    """What the application's framework does with a setting."""

    UNKNOWN = auto()
    #: No rule of the framework reads the variable, so only the application's code can.
    STRAY = auto()
    #: The application's own file declares the key.
    DECLARED = auto()
    #: The framework gives the value to the client.
    BOUND = auto()
    #: Likewise, and it wins over a more general key from any source.
    SPECIFIC = auto()
    #: No source has the key, and the framework supplies this value.
    DEFAULT = auto()


class RefusedSetting(NamedTuple):
    """A file or a value that the application cannot use. Without a `protocol`, it stops every connection."""

    at: Sourced
    why: str
    advice: str
    doubt: str = ""
    protocol: ClientProtocol | None = None
    #: Whether the connection is still checked, because the fault may only concern a name or a login.
    may_connect: bool = False
    is_secret: bool = False


class ClientSetting(NamedTuple):
    """A key and its value. `document` names the file or the merged files, and is empty for a variable."""

    key: SettingKey
    value: Sourced
    document: str = ""
    #: Whether the value comes with the application's source. What the deployment sets takes precedence.
    is_built_in: bool = False
    #: What may keep the application from using the value, as a clause that follows "unless".
    doubt: str = ""
    #: Whether a known precedence shows that nothing overrides the value.
    is_final: bool = False
    #: The key as it is written.
    name: str = ""
    binding: Binding = Binding.UNKNOWN

    @property
    def text(self) -> str:
        """Return the value without surrounding spaces."""
        return self.value.value.strip()

    @property
    def known(self) -> str | None:
        """Return the value, or None if it has a placeholder."""
        return None if unknown_names(self.text) else self.text

    @property
    def is_literal(self) -> bool:
        """Return whether the value is written without a variable, whose default it might be."""
        start, end = self.value.span
        return not any("$" in line for line in self.value.text.lines[start.line - 1 : end.line])

    @property
    def is_on(self) -> bool | None:
        """Return the value as a boolean, or None if it is not one."""
        return _SWITCHES.get(self.text.lower())


class ContainerSettings(NamedTuple):
    """The settings of a container, and the names of the files that may hold some."""

    settings: Sequence[ClientSetting] = ()
    files: Sequence[str] = ()
    refused: Sequence[RefusedSetting] = ()
    #: The files that exceed the size limit, each as a clause.
    oversized: Sequence[str] = ()


class Launch(NamedTuple):
    """How an application is started. `system_properties` are the ``-Dkey=value`` options of a JVM."""

    service: Service
    flags: Mapping[str, Sourced]
    system_properties: Mapping[str, Sourced]
    #: The values of ``--var``.
    overrides: Mapping[str, str]

    @property
    def environment(self) -> Mapping[str, Sourced]:
        """Return the container's variables."""
        return self.service.container.environment

    @property
    def is_complete(self) -> bool:
        """Return whether all variables are known. Kubernetes lists a missing ``envFrom`` source as ``*``."""
        return self.service.environment_known and "*" not in self.environment

    @property
    def command(self) -> str:
        """Return the entrypoint and the command as one text."""
        container = self.service.container
        return " ".join(word.value for word in (*container.entrypoint, *container.command))

    def may_rewrite(self, name: str) -> bool:
        """Return whether a command in the Dockerfile may change a file whose name contains `name`."""
        build = self.service.built_from
        lines = re.split(r"&&|(?<!\\)\r?\n", build.instructions) if build else ()
        return any(name in line and _REWRITING.search(line) for line in lines)


def settings_in(values: Mapping[str, Sourced], document: str) -> list[ClientSetting]:
    """Return values as settings. A very long value becomes unknown."""
    return [
        ClientSetting(
            read_key(name),
            value if len(value.value) <= _MAX_LENGTH else value._replace(value=UNKNOWN),
            document,
            name=name,
        )
        for name, value in values.items()
        if len(name) <= _MAX_KEY_LENGTH
    ]


def by_key(settings: Iterable[ClientSetting]) -> dict[str, ClientSetting]:
    """Return the last setting of each key, by the key without separators."""
    return {setting.key.flat: setting for setting in settings}
