"""Parses the output of ``terraform show -json`` for a plan, and removes its secrets.

A plan describes sensitive and unknown values with *marks*: a structure of the same shape as the value, with ``true`` at
each affected position.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.terraform.evaluation import reference_name
from momlint.readers.formats.terraform.values import Unknown
from momlint.source.credentials import MIN_VALUE, mark, passwords
from momlint.source.values import Invalid, PackagingFile, Scalar

#: Stands for a value that is known only after the apply.
PENDING = Unknown("a value that is known only after the apply")
URL = re.compile(r"[a-z][\w+]*://\S+")

_STRING = r'"(?:[^"\\]|\\.)*+"'
#: The address of a resource, as in ``"address": "aws_sqs_queue.a", "mode"``. The next key tells it from an attribute
#: named ``address``. Group 1 is the JSON string with its quotes.
_ADDRESS = re.compile(rf'"address"\s*:\s*({_STRING})(?=,\s*"(?:mode|module_address|previous_address|type)")')
_STEP = re.compile(rf"([\w-]+)|\[({_STRING}|[0-9]{{1,9}})\]")
#: A broker's configuration, or the JSON of a task or policy. It is sensitive as a whole if one password in it is.
_DOCUMENT = re.compile(r"\s*[<{\[]|.*\n.")


class Planned(NamedTuple):
    """One instance. `key` is its index, or None. `values` are its attributes after the apply."""

    key: int | str | None
    at: Scalar
    values: dict[str, Any]


class TerraformPlan:
    """A plan. Raises `Invalid` if the file is not JSON.

    `instances` are listed by the names and keys of their modules, and then by mode, type and name. `calls` has the keys
    of each module call. `secrets` maps each sensitive string to the name of the placeholder that replaces it.
    """

    def __init__(self, source: PackagingFile) -> None:
        self.source, self.at = source, Scalar("", source)
        self._places = _locate_and_mask(source)
        try:
            data = json.loads(source.text.text)
        except (ValueError, RecursionError) as error:
            raise Invalid(self.at, phrase("text-not-json")) from error
        self.is_partial = field(data, "errored", bool) or (isinstance(data, dict) and data.get("complete") is False)
        self.configuration = field(field(data, "configuration"), "root_module")
        self.providers = field(field(data, "configuration"), "provider_config")
        self.instances: dict[tuple[str, ...], dict[tuple[str, ...], list[Planned]]] = defaultdict(dict)
        self.calls: dict[tuple[str, ...], dict[int | str | None, None]] = defaultdict(dict)
        self.secrets: dict[str, str] = {}
        declared = field(self.configuration, "variables")
        variables = [
            (name, field(variable, "value", object), field(declared.get(name), "sensitive", bool))
            for name, variable in field(data, "variables").items()
        ]
        resources = dict(_resources(data))
        for name, value, marks in (*variables, *((address, *parts) for address, parts in resources.items())):
            for path, secret in _sensitive(value, marks, name):
                for part in _secret_parts(secret):
                    self.secrets.setdefault(part, reference_name(".".join(map(str, steps(path)))))
        longest_first = sorted((secret for secret in self.secrets if len(secret) >= MIN_VALUE), key=len, reverse=True)
        self._secret = re.compile("|".join(map(re.escape, longest_first)) or "(?!)")
        self.variables = {name: self._masked(value, marks, name) for name, value, marks in variables}
        for address, (values, marks) in resources.items():
            self._add(address, self._masked(values, marks, address))

    def _masked(self, value: Any, marks: Any, path: str) -> Any:
        """Replace sensitive values with unknown ones. A URL or document keeps its other parts, which routing needs."""
        if isinstance(value, dict):
            return {key: self._masked(item, _below(marks, key), f"{path}.{key}") for key, item in value.items()}
        if isinstance(value, list):
            return [self._masked(item, _below(marks, index), f"{path}[{index}]") for index, item in enumerate(value)]
        if marks is not True or value in (None, "") or value is PENDING:
            return value
        if isinstance(value, str) and (URL.fullmatch(value) or _DOCUMENT.match(value)):
            return self._secret.sub(lambda match: f"${{{self.secrets[match[0]]}}}", value)
        return Unknown(self.secrets.get(value) or reference_name(".".join(map(str, steps(path)))), is_reference=True)

    def _add(self, address: str, values: dict[str, Any]) -> None:
        """Record an instance under the modules, type and name in its address."""
        words, path = steps(address), ()
        module: tuple[str, ...] = path
        while len(words) > 3 and words[0] == "module":
            has_key = not isinstance(words[2], AddressIdentifier)
            self.calls[(*module, str(words[1]))][words[2] if has_key else None] = None
            end = 3 if has_key else 2
            module, words = (*module, *map(str, words[1:end])), words[end:]
        names = [str(word) for word in words if isinstance(word, AddressIdentifier)]
        if len(names) not in (2, 3):
            raise Invalid(self.at, phrase("invalid-plan-address"))
        key = None if isinstance(words[-1], AddressIdentifier) else words[-1]
        resource = ("resource" if len(names) == 2 else names[0], *names[-2:])
        self.instances[module].setdefault(resource, []).append(Planned(key, self._places.get(address, self.at), values))


class AddressIdentifier(str):
    """An identifier in an address, as opposed to a key in brackets."""


def steps(address: str) -> list[int | str]:
    """Split an address or reference, such as ``module.site["east"].host``."""
    parts: list[int | str] = []
    for name, key in _STEP.findall(address):
        if name:
            parts.append(AddressIdentifier(name))
        else:
            parts.append(int(key) if key.isdigit() else _key(key))
    return parts


def field(parent: Any, name: str, kind: type = dict) -> Any:
    """Return an entry of a JSON object. If it is absent or has another type, return an empty value."""
    value = parent.get(name) if isinstance(parent, dict) else None
    return value if isinstance(value, kind) else kind()


def _key(quoted: str) -> str:
    return re.sub(r"\\(.)", r"\1", quoted[1:-1])


def _locate_and_mask(source: PackagingFile) -> dict[str, Scalar]:
    """Locate the addresses. Mark all other text as secret, because a plan holds the state in clear text."""
    places: dict[str, Scalar] = {}
    position = 0
    for match in _ADDRESS.finditer(source.text.text):
        if (address := _key(match[1])) not in places:
            places[address] = Scalar(address, source, *match.span(1))
            mark(source.text, position, match.start())
            position = match.end()
    mark(source.text, position, len(source.text.text))
    return places


def _resources(data: Any) -> Iterator[tuple[str, tuple[dict[str, Any], Any]]]:
    """Yield each address with its values and their marks of sensitivity. A later entry replaces an earlier one."""
    # The data sources that the plan has already read are only in the prior state.
    prior = _in_module(field(field(field(data, "prior_state"), "values"), "root_module"))
    planned = _in_module(field(field(data, "planned_values"), "root_module"))
    for resource in (*(resource for resource in prior if field(resource, "mode", str) == "data"), *planned):
        yield field(resource, "address", str), (field(resource, "values"), field(resource, "sensitive_values", object))
    for resource in field(data, "resource_changes", list):
        change = field(resource, "change")
        if isinstance(change.get("after"), dict) and "deposed" not in resource:
            values = _with_pending(change["after"], field(change, "after_unknown"))
            yield field(resource, "address", str), (values, change.get("after_sensitive"))


def _in_module(module: Any) -> Iterator[Any]:
    yield from field(module, "resources", list)
    for child in field(module, "child_modules", list):
        yield from _in_module(child)


def _with_pending(value: Any, marks: Any) -> Any:
    if isinstance(value, dict) and isinstance(marks, dict):
        return {key: _with_pending(value.get(key), marks.get(key)) for key in {**value, **marks}}
    if isinstance(value, list) and isinstance(marks, list):
        return [_with_pending(item, _below(marks, index)) for index, item in enumerate(value)]
    return PENDING if marks is True else value


def _below(marks: Any, key: int | str) -> Any:
    if isinstance(marks, list):
        return marks[key] if isinstance(key, int) and key < len(marks) else None
    return marks.get(key) if isinstance(marks, dict) else marks


def _sensitive(value: Any, marks: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, str) and marks is True:
        yield path, value
    elif isinstance(value, dict | list) and marks:
        children: Iterable[tuple[int | str, Any]] = value.items() if isinstance(value, dict) else enumerate(value)
        for key, item in children:
            yield from _sensitive(item, _below(marks, key), f"{path}.{key}")


def _secret_parts(value: str) -> list[str]:
    if URL.fullmatch(value) or _DOCUMENT.match(value):
        return [value[start:end] for start, end in passwords(value)]
    return [value] if value else []
