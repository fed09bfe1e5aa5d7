"""Builds the Secrets that the External Secrets Operator creates from templates.

The operator writes the provider's keys first, if `mergePolicy` is `Merge`. It then applies each entry of
`templateFrom`, and `template.data` last.

The templates are Go templates, and the provider's values that they receive are unknown.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias

from momlint.readers.formats.kubernetes import EXTERNAL_SECRET
from momlint.readers.formats.kubernetes.model.objects import (
    ExpansionBudget,
    KubernetesObject,
    store_of,
    strings,
    substituted,
    tables,
    unknown,
)
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar, Table, text_at, walk
from momlint.source.yaml_values import parse_values

#: Looks up an object by kind, name and namespace.
Finder: TypeAlias = Callable[[str, str, str], KubernetesObject | None]

_GROUP: Final = "external-secrets.io/"
_HOLDERS: Final = {"configMap": "ConfigMap", "secret": "Secret"}
_TEMPLATE_FROM: Final = ("spec", "target", "template", "templateFrom")
#: A value that has only placeholders and white space, such as ``${user} ${password}``.
_ONLY_UNKNOWN: Final = re.compile(r"\s*(?:\$\{\w+\}\s*)+")

_CODE: Final = r"""(?:"(?:[^"\\\n]|\\.){0,2000}+"|`[^`]{0,2000}+`|[^"`]){0,2000}?"""
_COMMENT: Final = r"(?s:/\*.{0,5000}?\*/)"
#: An action, with the white space that its trim markers remove.
_ACTION: Final = re.compile(
    rf"(?:(?<!\s)\s*+\{{\{{-\s|\{{\{{-\s|\{{\{{)(?P<code>{_COMMENT}|{_CODE})(?:\s-\}}\}}\s*+|\}}\}})"
)
_CONTROL: Final = re.compile(r"(?:if|else|range|with|end|define|template|block|break|continue)\b")
_SILENT: Final = re.compile(r"/\*|\$\w+\s*:?=")
_CONSTANT: Final = re.compile(r'"([^"\\]*)"|`([^`]*)`')
#: A field of the provider: ``.host`` or ``$.host`` (group 1), or ``index . "mq-host"`` (group 2).
_FIELD: Final = re.compile(r'\$?\.(\w+)|index\s+\$?\.\s+"([^"\\]+)"')
#: The functions that leave a string as it is.
_CONVERSIONS: Final = re.compile(r"(?:\|\s*toString\s*)+$")


def templated_secret(resource: KubernetesObject) -> str:
    """Return the name of the Secret that an ExternalSecret writes from a template, or an empty string."""
    if resource.kind != EXTERNAL_SECRET or not resource.api_version.startswith(_GROUP):
        return ""
    paths = {path[2:4] for path, _ in walk(resource.body) if path[:2] == ("spec", "target")}
    has_template = not paths.isdisjoint([("template", "data"), ("template", "templateFrom")])
    has_other_kind = ("manifest", "kind") in paths
    if not has_template or has_other_kind or text_at(resource.body, "spec", "target", "creationPolicy") == "None":
        return ""
    return text_at(resource.body, "spec", "target", "name") or resource.name.value


def template_holders(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each ConfigMap and Secret that holds a template of an ExternalSecret."""
    for path, value in walk(resource.body):
        if path[:-2] == _TEMPLATE_FROM and path[-2] in _HOLDERS and path[-1] == "name":
            yield _HOLDERS[path[-2]], value.value


class TemplatedSecret:
    """The Secret of one ExternalSecret. Its `store` omits each key whose value is wholly unknown.

    `templates` maps each value to its template. The constructor raises `Invalid` for a malformed object.
    """

    def __init__(self, resource: KubernetesObject, find: Finder, variables: Mapping[str, str]) -> None:
        self._name = resource.name.with_value(templated_secret(resource))
        self._namespace, self._find, self._variables = resource.namespace, find, variables
        self._values: dict[str, Scalar] = {}
        self._has_other_keys = False
        self._budget = ExpansionBudget()
        self.templates: dict[Scalar, Scalar] = {}
        target = resource.spec.table("target")
        template = target.table("template")
        if target.string("creationPolicy") == "Merge":
            self._keep_existing()
        if template.string("mergePolicy") == "Merge":
            self._add_provider_keys(resource.spec)
        for source in tables(template, "templateFrom"):
            if source.string("target").lower() in ("", "data"):
                self._add_source(source)
        for key, text in strings(template.table("data")).items():
            self._add_value(key, text)
        store = store_of("Secret", self._name, resource.namespace, {})
        store.body["stringData"] = Table((text.with_value(key), text) for key, text in self._values.items())
        self.store = replace(
            store, has_namespace=resource.has_namespace, has_other_keys=self._has_other_keys, is_templated=True
        )

    def _keep_existing(self) -> None:
        if existing := self._find("Secret", self._name.value, self._namespace):
            self._values.update(existing.data)
        else:
            self._has_other_keys = True

    def _add_provider_keys(self, spec: Table) -> None:
        if spec.get("dataFrom"):
            self._forget_all()
        for entry in tables(spec, "data"):
            self._forget(entry.string("secretKey"))

    def _add_source(self, source: Table) -> None:
        for field, kind in _HOLDERS.items():
            holder = self._find(kind, source.table(field).string("name"), self._namespace)
            for item in tables(source.table(field), "items"):
                key = item.string("key")
                text = holder.data.get(key) if holder else None
                if item.string("templateAs") == "KeysAndValues":
                    self._add_entries(text)
                else:
                    self._add_value(key, text)
        if literal := source.scalar("literal"):
            self._add_entries(literal)

    def _add_value(self, key: str, template: Scalar | None) -> None:
        if template and (output := evaluated_template(template, partial(self._provided, key))):
            self._set(key, self._budget.spend(output), template)
        else:
            self._forget(key)

    def _add_entries(self, template: Scalar | None) -> None:
        output = evaluated_template(template, partial(self._provided, "")) if template else None
        entries = entries_of(self._budget.spend(output)) if output else None
        if template is None or entries is None:
            self._forget_all()
            return
        for key, value in entries.items():
            self._set(key, value, template)

    def _provided(self, key: str, field: str) -> str:
        """Return the value of ``--var`` for a field in the template of `key`, or else its placeholder."""
        # `SECRET_KEY` stands for the whole value of a key, so a field with the key's name needs another variable.
        suffix = f"data_{field}" if field == key else field
        placeholder = unknown(self._name, f"{self._name.value}_{suffix}")
        return self._variables.get(placeholder.unset or "", placeholder.value)

    def _set(self, key: str, value: Scalar, template: Scalar) -> None:
        if _ONLY_UNKNOWN.fullmatch(value.value):
            self._forget(key)
        else:
            self._values[key] = value
            self.templates[value] = template

    def _forget(self, key: str) -> None:
        self._values.pop(key, None)
        self._has_other_keys = True

    def _forget_all(self) -> None:
        self._values.clear()
        self._has_other_keys = True


def evaluated_template(template: Scalar, value_of: Callable[[str], str]) -> Scalar | None:
    """Return the output of a template, or None if a condition, a loop or a syntax error decides it.

    `value_of` gives the text for a field of the provider, or for the name of another expression.
    """
    position = 0
    while (start := template.value.find("{{", position)) >= 0:
        action = _ACTION.match(template.value, start)
        if action is None or _CONTROL.match(action["code"].strip()):
            return None
        position = action.end()
    return substituted(template, _ACTION.pattern, lambda action: _output(action["code"].strip(), value_of))


def _output(code: str, value_of: Callable[[str], str]) -> str:
    """Return the text that one action prints. A comment or an assignment prints nothing."""
    if _SILENT.match(code):
        return ""
    if constant := _CONSTANT.fullmatch(code):
        return constant[1] or constant[2] or ""
    if field := _FIELD.fullmatch(_CONVERSIONS.sub("", code).strip()):
        return value_of(field[1] or field[2])
    # A function's result has a name of its own, because it differs from the field. Its constants may be secret.
    return value_of("_".join(re.findall(r"\w+", _CONSTANT.sub("", code))) or "expression")


def entries_of(output: Scalar) -> dict[str, Scalar] | None:
    """Return the keys and values in the output of a template, or None if it is not a mapping with known keys."""
    try:
        documents = parse_values(output.source._replace(text=Text(output.value)))
    except Invalid:
        return None  # The operator refuses the text, or an unknown value completes it.
    if len(documents) != 1 or not isinstance(mapping := documents[0], Table):
        return None
    entries = {}
    for key, value in mapping.items():
        if mapping.at[key].unset or not isinstance(value, Scalar):
            return None
        span = output.locate(value.start, value.end)
        start, end = (output.source.text.starts[line - 1] + column - 1 for line, column in span)
        entries[key] = Scalar(value.value, output.source, start, end)
    return entries
