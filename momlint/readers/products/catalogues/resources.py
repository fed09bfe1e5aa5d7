"""Checks the ``spec`` of a custom resource against the catalogue of its operator.

The releases of such a catalogue are API versions, and its names are paths: ``Kafka.spec.kafka.listeners[].port``. An
API version is *retired* if the kind has a later one. No newer operator can then add a field or a choice to it.

`refusal_problems` grades the findings about a resource that Kubernetes or its operator refuses (MOM813).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Fix, Problem
from momlint.model.facts.catalogues import Definition, ValueType, catalogue_of
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.allow_lists import unlisted_key
from momlint.readers.formats.kubernetes.admission.refusals import (
    NOT_A_STRING,
    STAND_IN,
    Refusal,
    doubted_refusals,
    is_excerpt,
    is_final,
    is_placeholder,
    is_template_tag,
    lacks,
    missing,
)
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.catalogues.checking import (
    MAX_FAULTS,
    expectation,
    keys_below,
    misspelt_name,
    misspelt_names,
    nearest_name,
)
from momlint.source.values import Scalar, Table, Value

#: An unknown field below this level cannot add a link. ``KIND.spec.FIELD`` has the level 1.
_DEEPEST_GAP: Final = 2


def resource_problems(
    catalogue: str, group: str, resource: KubernetesObject, cluster: KubernetesCluster, rules: Iterable[Refusal] = ()
) -> list[Problem]:
    """Return the problems of a resource. The operator's own `rules` apply only if Kubernetes accepts the resource.

    Another vendor's API group, or an unknown API version, may have another schema. It gives only gaps.
    """
    stated_group, _, version = resource.api_version.partition("/")
    root = f"{resource.kind}.spec"
    versions = tuple(catalogue_of(catalogue).history(root))
    is_known = stated_group == group.rstrip("/") and version in versions
    walk = _Walk(catalogue, resource, (version,) if is_known else versions, is_known=is_known and is_final(resource))
    if resource.body.get("spec"):
        walk.visit(resource.body["spec"], root, resource.name)
    if not is_known:
        return walk.gaps
    if walk.ignored and is_excerpt(resource, cluster):
        walk.ignored.clear()
    return [*walk.gaps, *walk.ignored, *refusal_problems(resource, walk.refusals[:MAX_FAULTS] or rules, cluster)]


class _Walk:
    """Collects the faults of one resource. A field is valid if one of the API `versions` accepts it."""

    def __init__(
        self, catalogue: str, resource: KubernetesObject, versions: tuple[str, ...], *, is_known: bool
    ) -> None:
        self._catalogue = catalogue
        self._resource = resource
        self._versions = versions
        self._is_known = is_known
        self._is_retired = [*catalogue_of(catalogue).history(f"{resource.kind}.spec")][-1] not in versions
        self.refusals: list[Refusal] = []
        self.ignored: list[Problem] = []
        self.gaps: list[Problem] = []

    def visit(self, value: Value, name: str, key: Scalar) -> None:
        """Check the value of the field `name`, whose key is at `key`."""
        definition = _definition(self._catalogue, name, self._versions)
        if value is None or definition is None or not definition.types:
            return
        kinds = {value_type.name for value_type in definition.types}
        if isinstance(value, Scalar):
            self._scalar(value, name, definition.types)
        elif isinstance(value, list) and "array" in kinds:
            for item in value:
                first_key = next(iter(item.at.values()), key) if isinstance(item, Table) else key
                self.visit(item, f"{name}[]", first_key)
        elif isinstance(value, Table) and "object" in kinds:
            self._mapping(value, name, key)
        elif not is_template_tag(value):
            self._invalid(key, name, f"write {expectation(definition.types)}")

    def _mapping(self, table: Table, name: str, key: Scalar) -> None:
        fields = _fields(self._catalogue, name, self._versions)
        absent = [field for field, definition in fields.items() if definition.required and lacks(table, field)]
        for field, value in table.items():
            if field in fields:
                self.visit(value, f"{name}.{field}", table.at[field])
            elif "*" in fields or value is None or len(self.ignored) + len(self.gaps) >= MAX_FAULTS:
                continue
            elif (meant := misspelt_name(field, absent)) and self._is_known:
                absent.remove(meant)
                refusal = missing(table.at[field], meant, f"write `{meant}`")
                self.refusals.append(refusal._replace(is_omission=False, fix=self._respelling(field, name)))
            else:
                self._unknown(table, field, name)
        # A merge patch replaces a whole list, so an item must be whole even in a patch.
        self.refusals += (missing(key, field)._replace(is_omission="[]" not in name) for field in absent)

    def _unknown(self, table: Table, field: str, parent: str) -> None:
        """Report a field that Kubernetes drops or refuses. One that may be new is a gap if it can add a link."""
        at, operator = table.at[field], self._resource.operator
        may_add_link = operator is not None and operator.has_links and parent.count(".") <= _DEEPEST_GAP
        is_judged = self._is_known and not is_placeholder(field)
        advice = (self._correction(field, parent) or self._lost_key(table, field, parent)) if is_judged else ""
        if not advice and may_add_link:
            self.gaps += [unlisted_key(at)] if table[field] else []
        elif advice or (is_judged and self._is_retired):
            path = f"{_shown(parent)}.{field[:80]}"
            message = phrase("field-not-in-schema", kind=self._resource.kind, version=self._versions[0], field=path)
            similar = nearest_name(field, _fields(self._catalogue, parent, self._versions))
            advice = advice or (f"did you mean `{similar}`?" if similar else "move or remove it")
            label = "Kubernetes drops this field, or refuses the resource"
            fix = self._respelling(field, parent)
            self.ignored.append(Problem("MOM840", at.span, message, advice, file=at.source.file, label=label, fix=fix))

    def _respelling(self, field: str, parent: str) -> Fix | None:
        """Return the fix of a misspelt field. A field of another API version may have another meaning."""
        if catalogue_of(self._catalogue).history(f"{parent}.{field}"):
            return None
        meant = tuple(misspelt_names(field, _fields(self._catalogue, parent, self._versions)))
        return Fix("respell", (parent, field, *meant)) if meant else None

    def _correction(self, field: str, parent: str) -> str:
        """Return the advice for a field that is misspelt, wrongly indented, or from another API version."""
        siblings = _fields(self._catalogue, parent, self._versions)
        if others := catalogue_of(self._catalogue).history(f"{parent}.{field}"):
            return f"it belongs to the API version `{[*others][-1]}`; convert the resource"
        if meant := misspelt_name(field, siblings):
            return f"did you mean `{meant}`?"
        for neighbour in (parent.rpartition(".")[0], *(f"{parent}.{sibling}" for sibling in siblings)):
            if "." in neighbour and field in _fields(self._catalogue, neighbour, self._versions):
                return f"check its indentation; `{_shown(neighbour)}` has such a field"
        return ""

    def _lost_key(self, table: Table, field: str, parent: str) -> str:
        """Return the advice for the first of several unknown fields that all belong to one neighbour of `parent`.

        A single field is no evidence, because a newer operator may add a common name such as ``type``.
        """
        known = _fields(self._catalogue, parent, self._versions)
        strays = [key for key in table if key not in known]
        outer = parent.rpartition(".")[0]
        if len(strays) == 1 or field != strays[0] or "." not in outer:
            return ""
        for key in _fields(self._catalogue, outer, self._versions):
            if _fields(self._catalogue, f"{outer}.{key}", self._versions).keys() >= {*strays}:
                return f"it belongs to `{_shown(outer)}.{key}`; check that the line `{key}:` is above it"
        return ""

    def _scalar(self, value: Scalar, name: str, types: Sequence[ValueType]) -> None:
        text = value.value
        fitting = [kind for kind in types if kind.name not in ("object", "array") and kind.accepts(text)]
        if fitting:
            self._check_quotes(value, name, {kind.name for kind in fitting})
            return
        choices = [choice for kind in types for choice in kind.choices]
        is_near = nearest_name(text, choices) is not None
        if is_placeholder(text) or (STAND_IN.fullmatch(text) and not is_near):
            return
        may_be_new = bool(choices) and not (is_near or self._is_retired)
        self._invalid(value, name, f"write {expectation(types)}", "a newer operator accepts it" if may_be_new else "")

    def _check_quotes(self, value: Scalar, name: str, kinds: set[str]) -> None:
        if value.raw != value.value:
            return  # Substitution or rendering has lost the quotes.
        if not value.plain and "string" not in kinds:
            self._invalid(value, name, "remove the quotes")
        elif value.plain and kinds == {"string"} and NOT_A_STRING.fullmatch(value.value):
            self._invalid(value, name, "put the value in quotes")

    def _invalid(self, at: Scalar, name: str, advice: str, doubt: str = "") -> None:
        self.refusals.append(Refusal(at, phrase("field-invalid", field=_shown(name)), advice, doubt))


def _shown(name: str) -> str:
    return name.partition(".")[2]


@cache
def _definition(catalogue: str, name: str, versions: tuple[str, ...]) -> Definition | None:
    history = catalogue_of(catalogue).history(name)
    return next((history[version] for version in reversed(versions) if version in history), None)


@cache
def _fields(catalogue: str, parent: str, versions: tuple[str, ...]) -> Mapping[str, Definition]:
    """Return the fields of a mapping by their keys."""
    keys = keys_below(catalogue, parent)
    return {key: definition for key in keys if (definition := _definition(catalogue, f"{parent}.{key}", versions))}


def refusal_problems(
    resource: KubernetesObject, refusals: Iterable[Refusal], cluster: KubernetesCluster
) -> Iterator[Problem]:
    """Yield a problem for each refusal, unless something may change the resource first."""
    for problem, doubt in doubted_refusals(resource, refusals, cluster):
        yield graded(problem, doubt)
