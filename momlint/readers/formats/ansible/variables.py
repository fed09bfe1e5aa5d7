"""Evaluates Ansible variables on demand.

A variable is rendered when a task first looks it up. Facts and vault values are unknown. Each lookup also records its
gaps: the `UnreadVariables` layers that could have overridden the value.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import yaml

from momlint.readers.formats.ansible.repository import VAULT, UnreadVariables
from momlint.source.jinja.expressions import VariableDefinitions
from momlint.source.jinja.rendering import Renderer
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.jinja.unknown import DependsOnUnknown, UndefinedVariable, UnknownTemplateValue, truth, unknown_name
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, Value, as_list


class EvaluatedValue(NamedTuple):
    """A value that is already evaluated."""

    value: Any


Layer = Mapping[str, Value | EvaluatedValue] | UnreadVariables
#: Facts, and the variables that Ansible sets and momlint does not.
_FACT = re.compile(
    r"ansible_(?!(?:ssh_)?(?:host|port|user)$)|facter_|ohai_|(?:inventory_file|role_names|role_uuid|environment)$"
)
_NUMBER = re.compile(r"[-+]?\.?[0-9][0-9a-fA-Fx_:.+-]{0,30}")
_YAML = yaml.resolver.Resolver()


@dataclass
class Evaluation:
    """The state that all variables of a run share."""

    sandbox: Sandbox
    #: Whether there is no inventory, so that an undefined variable may still be set.
    is_open: bool
    #: The setting that merges dictionaries, if it is on.
    merging: UnreadVariables | None = None
    #: The variables that were looked up.
    names: set[str] = field(default_factory=set)
    #: The gaps that the current task depends on.
    gaps: list[UnreadVariables] = field(default_factory=list)


def extra_value(text: str) -> object:
    """Return the value of a ``--var`` option: a list or mapping if it is written in JSON, and otherwise a string."""
    try:
        return json.loads(text) if text.lstrip().startswith(("[", "{")) else text
    except (ValueError, RecursionError):  # Strings such as "[::1]:1883" also start with a bracket.
        return text


def fixed(**values: Any) -> dict[str, EvaluatedValue]:
    """Return a layer of evaluated values."""
    return {name: EvaluatedValue(value) for name, value in values.items()}


class TaskVariables(Mapping[str, Any]):
    """The variables of one task on one host. Later `layers` win. `prefix` qualifies a fact's name."""

    def __init__(self, layers: Sequence[Layer], evaluation: Evaluation, prefix: str = "") -> None:
        self.sandbox = evaluation.sandbox
        self.definitions = VariableDefinitions()
        self._layers = layers
        self._evaluation = evaluation
        self._prefix = prefix
        #: The value of each variable that was looked up, and the gaps that it depends on.
        self._values: dict[str, tuple[Any, list[UnreadVariables]]] = {}

    def __getitem__(self, name: str) -> Any:
        gaps = self._evaluation.gaps
        if name in self._values:
            gaps += self._values[name][1]
        else:
            start = len(gaps)
            self._values[name] = UnknownTemplateValue(name), []  # A variable that refers to itself stays unknown.
            self._values[name] = self._find(name), list(dict.fromkeys(gaps[start:]))
        return self._values[name][0]

    def __contains__(self, name: object) -> bool:
        if _FACT.match(str(name)):
            raise DependsOnUnknown(str(name))
        return next(self._definitions(str(name)), None) is not None

    def __iter__(self) -> Iterator[str]:
        raise DependsOnUnknown("hostvars")  # The names include facts.

    def __len__(self) -> int:
        raise DependsOnUnknown("hostvars")

    def __bool__(self) -> bool:
        return True

    def __repr__(self) -> str:
        return "${hostvars}"

    def get(self, name: str, default: Any = None) -> Any:
        """Return a variable, or `default` if it is undefined."""
        return default if isinstance(self[name], UndefinedVariable) else self[name]

    def evaluate(self, value: Value | EvaluatedValue, name: str = "a vault value") -> Any:
        """Convert YAML to Python values, and render the templates in it. Raise `Invalid` if one is malformed."""
        if isinstance(value, EvaluatedValue):
            return value.value
        self.sandbox.budget.steps += 1
        if isinstance(value, Table):
            mapping = {key: self.evaluate(item) for key, item in value.items()}
            self.definitions.add_collection(mapping, value)
            return mapping
        if isinstance(value, list):
            items = [self.evaluate(item) for item in value]
            self.definitions.add_collection(items, value)
            return items
        if value is None:
            return None
        if value.value.startswith(VAULT):
            return str(UnknownTemplateValue(name))
        if "{{" in value.value or "{%" in value.value or "{#" in value.value:
            return self._render(value)
        if value.plain and _NUMBER.fullmatch(value.value):
            return _number(value.value)
        is_boolean = value.plain and value.value in (value.value.lower(), value.value.upper(), value.value.title())
        return YAML_BOOLEANS.get(value.value.lower(), value.value) if is_boolean else value.value

    def text(self, value: Value) -> str:
        """Return a value as a string. An absent value is empty."""
        return "" if value is None else str(self.evaluate(value))

    def condition(self, conditions: Value) -> bool | Scalar:
        """Return whether all conditions hold. If that is unknown, return the unknown name at its condition."""
        result: bool | Scalar = True
        for condition in as_list(conditions):
            if isinstance(condition, Scalar):
                is_bare = not condition.value.startswith("{{") and condition.value.lower() not in YAML_BOOLEANS
                value = self.evaluate(condition.with_value(f"{{{{ {condition.value} }}}}") if is_bare else condition)
                if truth(value) is False or (isinstance(value, str) and value.lower() == "false"):
                    return False
                if not truth(value):
                    result = condition.with_value(unknown_name(value) or "")
        return result

    def _render(self, template: Scalar) -> Any:
        value = Renderer(self.sandbox, definitions=self.definitions).value(template, self.__getitem__)
        if "{%" in template.value and isinstance(value, str) and re.fullmatch(r"(?s)\s*\[\s*['\"{\]].*", value):
            # Before version 2.19, Ansible converts output that looks like a list.
            return Renderer(self.sandbox).value(template.with_value(f"{{{{ {value} }}}}"), UnknownTemplateValue)
        return value

    def _definitions(self, name: str) -> Iterator[Mapping[str, Value | EvaluatedValue]]:
        """Yield the layers that define a variable, highest first. Record the gaps that lie above each."""
        self._evaluation.names.add(name)
        for layer in reversed(self._layers):
            if isinstance(layer, UnreadVariables):
                if layer.may_set(name):
                    self._evaluation.gaps.append(layer)
            elif name in layer:
                yield layer

    def _find(self, name: str) -> Any:
        """Evaluate the definition of a variable that has the highest precedence.

        A fact or a ``vault_`` variable without a definition is unknown, and so is a variable whose evaluation fails.
        """
        definitions = self._definitions(name)
        layer = next(definitions, None)
        if layer is None:
            if name == "vars":
                return self
            if name.startswith("vault_"):
                return str(UnknownTemplateValue(name))
            if _FACT.match(name):
                return UnknownTemplateValue(self._prefix + name)
            return UndefinedVariable(name, optional=self._evaluation.is_open)
        if not isinstance(written := layer[name], EvaluatedValue):
            self.definitions.add_variable(name, written)
        try:
            value = self.evaluate(written, name)
        except Invalid:
            return UnknownTemplateValue(name)  # The product's reader reports the variable if it matters.
        merging = self._evaluation.merging
        if merging and isinstance(value, dict) and any(other[name] is not layer[name] for other in definitions):
            self._evaluation.gaps.append(merging)
        # An unknown value with a space in its name is a description. The variable's name is more useful.
        return UnknownTemplateValue(name) if isinstance(value, UnknownTemplateValue) and " " in value.name else value


def _number(text: str) -> object:
    """Return the number that YAML 1.1 reads from an unquoted value, or else the text."""
    tag = _YAML.resolve(yaml.ScalarNode, text, (True, False))  # type: ignore[no-untyped-call]
    try:
        return yaml.safe_load(text) if tag.endswith(("int", "float")) else text
    except ValueError:  # YAML takes ``0x_`` for a number, but cannot convert it.
        return text


class HostVariables(Mapping[str, TaskVariables]):
    """Ansible's ``hostvars``."""

    def __init__(self, hosts: Collection[str], load: Callable[[str], TaskVariables]) -> None:
        self._hosts = hosts
        self._load = load
        self.loaded: dict[str, TaskVariables] = {}

    def __getitem__(self, host: str) -> TaskVariables:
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
