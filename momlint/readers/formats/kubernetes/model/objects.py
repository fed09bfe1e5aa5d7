"""Kubernetes objects, and the values of ConfigMaps and Secrets.

Every value of a Secret is marked as a credential, whatever its key.
"""

from __future__ import annotations

import binascii
import re
import zlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.packaging import Operator
from momlint.source.credentials import mark, mark_written
from momlint.source.generated_text import MAX_CHARACTERS
from momlint.source.placeholders import MAX_NAME_LENGTH
from momlint.source.values import InterpolationEdit, Invalid, Scalar, Table, table_of, walk

#: The longest string that variables may expand to. A ConfigMap holds about as much.
MAX_EXPANDED = 1_000_000

#: A broker's configuration and a URL stay visible, because findings point into them. Patterns mask their secrets.
_CONFIG_KEY = re.compile(r".*\.(?:conf|config|cfg|hocon|json|properties|sh|toml|xml|ya?ml)")
_URL = re.compile(r"\w{1,20}://\S*")


@dataclass(eq=False)
class KubernetesObject:
    """One Kubernetes object. `body` is its whole document.

    `has_namespace` is false if the namespace is chosen when the object is applied. Kustomize adds `common_labels` to
    the object's selector and pods.
    """

    kind: str
    api_version: str
    name: Scalar
    namespace: str
    body: Table
    has_namespace: bool = True
    common_labels: Mapping[str, str] = field(default_factory=dict)
    #: The labels that Kustomize adds to the object's own metadata. They include `common_labels`.
    added_labels: Mapping[str, str] = field(default_factory=dict)
    #: The names of the release and the chart, if the object is generated from Helm values.
    generated_from: tuple[Scalar, ...] = ()
    #: The reader of a custom resource.
    operator: Operator | None = None
    #: False if a patch or a command may change an object that only describes stores. Its values are then unknown.
    is_exact: bool = True
    #: The Flux or Argo CD object that it is generated from.
    release: KubernetesObject | None = None
    #: The namespaces that it had before a kustomization set another one, oldest first. A patch may name them.
    earlier_namespaces: tuple[str, ...] = ()
    #: The name that it gets from `namePrefix` and `nameSuffix`, while its overlay is being built.
    final_name: str = ""
    #: Whether `body` has the values of a Kustomize patch, which may lie in another file.
    is_patched: bool = False
    #: Whether a Kustomize patch that momlint could not apply may change the object.
    has_unapplied_patch: bool = False
    #: Whether a command or a GitOps setting that momlint cannot apply may change it. A broker has a gap for that.
    has_unread_change: bool = False
    #: Whether it is a Secret that an ExternalSecret writes, and whether that Secret may have keys besides `data`.
    is_templated: bool = False
    has_other_keys: bool = False
    #: Why the values of a release could not be parsed.
    values_problem: Problem | None = None
    #: The first key that its document repeats. `body` has the last value of that key.
    repeated_key: Scalar | None = None

    def __post_init__(self) -> None:
        if self.kind == "Secret":
            mark_secret(self.body)

    @property
    def key(self) -> tuple[str, str, str]:
        """Return the kind, namespace and name, which identify the object in a cluster."""
        return self.kind, self.namespace, self.name.value

    @property
    def definition(self) -> tuple[str, int, str]:
        """Return a value that identifies the object's source, in whichever project it is read."""
        return self.name.source.file, self.name.start, self.name.value

    @cached_property
    def digest(self) -> frozenset[tuple[tuple[str, ...], str]]:
        """Return a value that is equal for objects with the same content, apart from their metadata."""
        return frozenset((path, scalar.value) for path, scalar in walk(self.body) if path[0] != "metadata")

    def placed(self, namespace: str) -> KubernetesObject:
        """Return the object as ``kubectl apply --namespace`` creates it. `namespace` may be empty."""
        return replace(self, namespace=namespace, has_namespace=True) if namespace and not self.has_namespace else self

    def may_be_in(self, namespace: str) -> bool:
        """Return whether the object has this namespace or leaves its namespace open."""
        return self.namespace == namespace or not self.has_namespace

    @property
    def file(self) -> str:
        """Return the file that defines the object."""
        return self.body.at["kind"].source.file

    @property
    def spec(self) -> Table:
        """Return the object's ``spec``."""
        return self.body.table("spec")

    @cached_property
    def data(self) -> dict[str, Scalar]:
        """Return the decoded values of a ConfigMap or Secret. Raise `Invalid` for a value that is not a string."""
        encoded, plain = ("data", "stringData") if self.kind == "Secret" else ("binaryData", "data")
        decoded = {key: _decoded(key, value) for key, value in strings(self.body.table(encoded)).items()}
        return decoded | strings(self.body.table(plain))


class ExposedAddress(NamedTuple):
    """A Service or workload that Skupper or kubectl exposes at `address`. `namespace` is empty if it is unknown."""

    is_service: bool
    name: str
    namespace: str
    address: str


def store_of(kind: str, name: Scalar, namespace: str, values: Mapping[str, Scalar]) -> KubernetesObject:
    """Build a ConfigMap or Secret. `namespace` may be empty."""
    body = table_of(kind=name.with_value(kind))
    body.put(name.with_value("stringData" if kind == "Secret" else "data"), table_of(**values))
    return KubernetesObject(kind, "v1", name, namespace or DEFAULT_NAMESPACE, body, has_namespace=bool(namespace))


def strings(table: Table) -> dict[str, Scalar]:
    """Return a mapping of strings, in which null counts as an empty string."""
    return {key: table.scalar(key) or table.at[key].with_value("") for key in table}


def labels(table: Table) -> dict[str, str]:
    """Return the labels or the selector in a mapping."""
    return {key: table.string(key) for key in table}


def tables(table: Table, key: str) -> list[Table]:
    """Return the list of mappings under `key`."""
    items = table.entries(key)
    if any(isinstance(item, Scalar) for item in items):
        raise Invalid(table.at[key], phrase("not-mappings", key=key))
    return [item for item in items if isinstance(item, Table)]


def unknown(at: Scalar, name: str) -> Scalar:
    """Return the placeholder for a value that the repository does not have. A checksum shortens a long name."""
    variable = "".join(sign if sign.isalnum() else "_" for sign in name)
    if len(variable) > MAX_NAME_LENGTH:
        variable = f"{variable[:40]}_{zlib.crc32(variable.encode()):08x}"
    return at.with_value(f"${{{variable}}}")


def any_of(placeholders: Iterable[str]) -> str:
    """Return a pattern for some placeholders, in which ``$A`` does not match the start of ``$AB``."""
    ordered = sorted(placeholders, key=len, reverse=True)
    return "|".join(
        re.escape(placeholder) + (r"\b" if re.fullmatch(r"\$\w+", placeholder) else "") for placeholder in ordered
    )


def substituted(scalar: Scalar, pattern: str, value_of: Callable[[re.Match[str]], str]) -> Scalar:
    """Replace each match in a string, and keep the locations of the other characters."""
    edits = []
    length = len(scalar.value)

    def replacement(match: re.Match[str]) -> str:
        nonlocal length
        value = value_of(match)
        if value != match[0]:
            edits.append(InterpolationEdit(*match.span(), len(value)))
            length += len(value) - len(match[0])
            if length > MAX_EXPANDED:
                raise Invalid(scalar, phrase("expansion-limit", limit=MAX_EXPANDED))
        return value

    value = re.sub(pattern, replacement, scalar.value)
    if not edits:
        return scalar
    return scalar.with_value(value) if scalar.edits else scalar._replace(value=value, edits=tuple(edits))


class ExpansionBudget:
    """Limits the total size of the strings that variables expand to in one object."""

    def __init__(self) -> None:
        self._left = MAX_CHARACTERS

    def spend(self, scalar: Scalar) -> Scalar:
        """Count a string and return it. Raise `Invalid` if the total is too large."""
        self._left -= len(scalar.value)
        if self._left < 0:
            raise Invalid(scalar, phrase("expansion-limit", limit=MAX_CHARACTERS))
        return scalar


def number(text: str) -> int | None:
    """Return a port or a count, or None if the text is not a number."""
    return int(text) if re.fullmatch(r"[0-9]{1,9}", text) else None


def _decoded(key: str, value: Scalar) -> Scalar:
    try:
        data = binascii.a2b_base64("".join(value.value.split()), strict_mode=True)
    except ValueError:
        # The value is encrypted, or a deployment script fills it in.
        return unknown(value, key)
    return value.with_value(data.decode("utf-8", "replace"))


def sites_of(objects: Sequence[KubernetesObject]) -> dict[KubernetesObject, str]:
    """Return the site of each object that has a namesake at another site. They are not versions of one object."""
    finders = dict.fromkeys(item.operator.sites for item in objects if item.operator and item.operator.sites)
    return {item: site for finder in finders for item, site in load(finder)(objects).items()}


def mark_secret(body: Table) -> None:
    """Mark the values of ``stringData``. Skip a block or a whole file, which shares no line with other text."""
    values = body.get("stringData")
    if not isinstance(values, Table):
        return
    for key, scalar in values.items():
        if not isinstance(scalar, Scalar) or _CONFIG_KEY.fullmatch(key) or _URL.fullmatch(scalar.value):
            continue
        text = scalar.source.text
        is_document = text.text.startswith(("|", ">"), scalar.start) or scalar.value == text.text
        if not (is_document or scalar.unset or mark_written(scalar.value, text, scalar.start, scalar.end)):
            mark(text, scalar.start, scalar.end)
