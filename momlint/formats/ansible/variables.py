"""Evaluates Ansible variables on demand."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from momlint.formats.ansible.repository import VAULT, as_list
from momlint.source.jinja.rendering import Renderer
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.jinja.unknown import Missing, Undecided, Unknown, truth, unknown_name
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, Value


class Fixed(NamedTuple):
    """A value that is already evaluated."""

    value: Any


Layer = Mapping[str, Value | Fixed]
_FACT = re.compile(r"ansible_(?!(?:ssh_)?(?:host|port|user)$)|facter_|ohai_")


def extra_value(text: str) -> object:
    """Return the value of a ``--var`` option: a list or mapping if it is written in JSON, and otherwise a string."""
    try:
        return json.loads(text) if text.lstrip().startswith(("[", "{")) else text
    except (ValueError, RecursionError):  # Strings such as "[::1]:1883" also start with a bracket.
        return text


def fixed(**values: Any) -> dict[str, Fixed]:
    """Return a layer of evaluated values."""
    return {name: Fixed(value) for name, value in values.items()}


class Variables(Mapping[str, Any]):
    """The variables of one task on one host. Later `layers` win.

    If `is_open`, there is no inventory, so an undefined variable may still be set. `prefix` qualifies a fact's name.
    """

    def __init__(self, layers: Sequence[Layer], sandbox: Sandbox, *, is_open: bool, prefix: str = "") -> None:
        self.sandbox = sandbox
        self._layers = layers
        self._is_open = is_open
        self._prefix = prefix
        self._values: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            self._values[name] = Unknown(name)  # A variable that refers to itself stays unknown.
            self._values[name] = self._find(name)
        return self._values[name]

    def __contains__(self, name: object) -> bool:
        if _FACT.match(str(name)):
            raise Undecided(str(name))
        return any(name in layer for layer in self._layers)

    def __iter__(self) -> Iterator[str]:
        return iter({name: None for layer in self._layers for name in layer})

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __repr__(self) -> str:
        return "${hostvars}"

    def get(self, name: str, default: Any = None) -> Any:
        """Return a variable, or `default` if it is undefined."""
        return default if isinstance(self[name], Missing) else self[name]

    def evaluate(self, value: Value | Fixed, name: str = "a vault value") -> Any:
        """Convert YAML to Python values, and render the templates in it. Raise `Invalid` if one is malformed."""
        if isinstance(value, Fixed):
            return value.value
        self.sandbox.budget.steps += 1
        if isinstance(value, Table):
            return {key: self.evaluate(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self.evaluate(item) for item in value]
        if value is None:
            return None
        if value.value.startswith(VAULT):
            return str(Unknown(name))
        if "{{" in value.value or "{%" in value.value:
            return self._render(value)
        if value.plain and re.fullmatch(r"-?(?:0|[1-9][0-9]{0,30})(?:\.[0-9]+)?", value.value):
            return float(value.value) if "." in value.value else int(value.value)
        return YAML_BOOLEANS.get(value.value.lower(), value.value) if value.plain else value.value

    def text(self, value: Value) -> str:
        """Return a value as a string. An absent value is empty."""
        return "" if value is None else str(self.evaluate(value))

    def condition(self, conditions: Value) -> bool | Scalar:
        """Return whether all conditions hold. If that is unknown, return the unknown name at its condition."""
        result: bool | Scalar = True
        for one in as_list(conditions):
            if isinstance(one, Scalar):
                is_bare = not one.value.startswith("{{") and one.value.lower() not in YAML_BOOLEANS
                value = self.evaluate(one.with_value(f"{{{{ {one.value} }}}}") if is_bare else one)
                if truth(value) is False or (isinstance(value, str) and value.lower() == "false"):
                    return False
                result = result if truth(value) else one.with_value(unknown_name(value) or "")
        return result

    def _render(self, template: Scalar) -> Any:
        value = Renderer(self.sandbox).value(template, self.__getitem__)
        if "{%" in template.value and isinstance(value, str) and re.fullmatch(r"(?s)\s*\[\s*['\"{\]].*", value):
            # Before version 2.19, Ansible converts output that looks like a list.
            return Renderer(self.sandbox).value(template.with_value(f"{{{{ {value} }}}}"), Unknown)
        return value

    def _find(self, name: str) -> Any:
        layer = next((one for one in reversed(self._layers) if name in one), None)
        if layer is None:
            if name == "vars":
                return self
            if name.startswith("vault_"):
                return str(Unknown(name))
            return Unknown(self._prefix + name) if _FACT.match(name) else Missing(name, optional=self._is_open)
        try:
            value = self.evaluate(layer[name], name)
        except Invalid:
            # A password tagged `!unsafe` need not be valid Jinja. The reader reports the variable if it matters.
            return Unknown(name)
        return Unknown(name) if isinstance(value, Unknown) and " " in value.name else value


class HostVariables(Mapping[str, Variables]):
    """Ansible's ``hostvars``."""

    def __init__(self, hosts: Collection[str], load: Callable[[str], Variables]) -> None:
        self._hosts = hosts
        self._load = load
        self.loaded: dict[str, Variables] = {}

    def __getitem__(self, host: str) -> Variables:
        if host not in self._hosts and host != "localhost":
            raise KeyError(host)
        if host not in self.loaded:
            self.loaded[host] = self._load(host)
        return self.loaded[host]

    def __iter__(self) -> Iterator[str]:
        return iter(self._hosts)

    def __len__(self) -> int:
        return len(self._hosts)

    def __repr__(self) -> str:
        return "${hostvars}"
