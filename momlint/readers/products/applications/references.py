"""Fills ``${NAME}`` and ``${name:default}`` in the settings of a client."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.readers.products.applications.keys import read_key
from momlint.readers.products.applications.settings import COMMAND, UNKNOWN, ClientSetting, Launch, by_key, settings_in
from momlint.readers.products.java_placeholders import fill

#: A reference with an optional default, such as ``${mqtt.host:localhost}``. The group is the key.
_WHOLE_REFERENCE: Final = re.compile(r"\$\{([\w.-]+)(?::[^{}]*)?\}")
#: A value that Jasypt or Spring Cloud decrypts at start-up, and one that Maven or Gradle replaces in a build.
_ENCRYPTED: Final = re.compile(r"ENC\(.+\)|\{cipher\}.+")
_BUILD_PLACEHOLDER: Final = re.compile(r"@[\w.-]+@")
REFERENCED_NAME: Final = re.compile(r"\$\{?([\w.-]+)")
_BARE_REFERENCE: Final = re.compile(r"\$([A-Z_][A-Z0-9_]*)\b")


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
