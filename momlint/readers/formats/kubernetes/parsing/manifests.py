"""Parses the manifests that may concern brokers or their clients into objects.

A repository can hold thousands of other manifests, so `read_candidates` screens the text first. Each document is parsed
on its own, so a malformed one does not hide the others.
"""

from __future__ import annotations

import binascii
import os
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import PurePath
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.distributions import fewest_keywords, repository_of
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import (
    BUDGET,
    BUILT_IN,
    CONFIG_KINDS,
    SCALERS,
    WORKLOADS,
    document_ranges,
    known_kind,
    operator_of,
    passive_kinds,
)
from momlint.readers.formats.kubernetes.discovery.unread_workloads import document_at, in_malformed, invalid
from momlint.readers.formats.kubernetes.model.external_secrets import templated_secret
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import (
    ExpansionBudget,
    ExposedAddress,
    KubernetesObject,
    any_of,
    substituted,
    tables,
)
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, selector
from momlint.readers.formats.kubernetes.parsing import app_template
from momlint.readers.formats.kubernetes.parsing.relevance import (
    IMAGE,
    RELEASES,
    consulted,
    distribution_of,
    has_broker_resource,
    is_relevant,
    may_link,
    mentions_broker,
    references,
    with_unknown_stores,
)
from momlint.readers.formats.model import UnreadWorkload
from momlint.source.gaps import Effect, with_effect
from momlint.source.json_values import parse_json
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, rewritten
from momlint.source.yaml_values import MAX_VALUES, parse

#: Besides the keywords of the products: a part of many names, the suffixes of config files, and the sign of UTF-16.
_HINTS = (b"mq", b".conf", b".cfg", b".properties", b"\0")
#: The longest chain of references: from a ConfigMap to a workload, a Service and a Route.
_STEPS = 3
#: With more names than this, searching a file takes longer than parsing it.
_MAX_NAMES = 500
#: The kinds that can hold the settings of a client. A release of the app template has ``containers``.
_HOLDERS = "|".join((*WORKLOADS, *CONFIG_KINDS, *SCALERS, "Kustomization", "Component"))
_HOLDER = re.compile(rf"""kind["']? *: *["']?(?:{_HOLDERS})\b|containers""".encode())

_VARIABLE = r"\$\{(\w+)\}|\$\{\{(\w+)\}\}"
#: The fields in which ``--var`` replaces ``${NAME}``, as ``envsubst`` would. The product readers fill in configs.
_FILLED = (
    "name",
    "secretName",
    "serviceName",
    "namespace",
    "replicas",
    "size",
    "image",
    "externalName",
    "host",
    "value",
)


class SuppliedValues(NamedTuple):
    """The values of a deployment command."""

    replaced: Mapping[str, str] = {}
    parameters: Mapping[str, str] = {}


@dataclass(eq=False)
class Manifest:
    """The objects of one file. `relevant` are those that concern brokers, and `problems` are malformed ones."""

    source: PackagingFile
    resources: list[KubernetesObject] = field(default_factory=list)
    relevant: set[KubernetesObject] = field(default_factory=set)
    problems: list[Problem] = field(default_factory=list)
    #: Whether a malformed document concerns a broker.
    is_broken: bool = False
    #: The brokers and clients in its malformed documents.
    unread: list[UnreadWorkload] = field(default_factory=list)
    #: The files whose commands deploy the manifest, and what they expose.
    suppliers: list[PackagingFile] = field(default_factory=list)
    exposures: list[ExposedAddress] = field(default_factory=list)
    #: Whether one of the relevant objects can define links. Otherwise they only describe stores.
    has_links: bool = False

    @property
    def file(self) -> str:
        """Return the file's name."""
        return self.source.file

    def without_stores(self, products: Products) -> Manifest:
        """Return a copy of a manifest without links. Its objects start nothing, but others may still refer to them."""
        resources = [
            replace(resource, operator=None, is_exact=False) if resource in self.relevant else resource
            for resource in self.resources
            if resource not in self.relevant or resource.kind in passive_kinds(products)
        ]
        return replace(self, resources=resources, relevant=set())

    def with_unknown_stores(self, products: Products) -> Manifest:
        """Return a copy in which the objects that only describe stores have unknown values."""
        changed = {resource: with_unknown_stores(resource, products) for resource in self.relevant}
        resources = [changed.get(resource, resource) for resource in self.resources]
        return replace(self, resources=resources, relevant={*changed.values()})


_NOTHING = SuppliedValues()


def read_manifest(
    source: PackagingFile, variables: Mapping[str, str], products: Products, supplied: SuppliedValues = _NOTHING
) -> Manifest:
    """Return the objects that have a reader. `variables` override the parameters of OpenShift templates."""
    manifest = Manifest(source)
    text = source.text.text
    ranges = document_ranges(text)
    for start, end in ranges:
        document = text[start:end]
        kind = re.search(known_kind(products), document)
        if kind is None or re.search(r"(?m)^kind: CustomResourceDefinition", document):
            continue
        # Each document gets its share of the file's limit on alias expansion.
        limit = min(MAX_VALUES, len(document) + MAX_VALUES // len(ranges))
        try:
            bodies, repeated_key = _parse(source, start, end, limit)
            for body in bodies:
                for resource in _resources(
                    _replaced(body, supplied.replaced), variables, supplied, ExpansionBudget(), products
                ):
                    resource.repeated_key = repeated_key
                    _add(manifest, resource, products)
        except Invalid as error:
            is_broker = kind[1] in (*BUILT_IN, *RELEASES) and mentions_broker(document, products)
            is_broker = is_broker or has_broker_resource(document, products)
            # A template may be valid once it is rendered, so it is reported only if it can hide a link.
            is_templated = unknown_names(document) or "{%" in document
            if not is_templated:
                is_broker = is_broker or has_broker_resource(document, products, has_links=False)
            manifest.is_broken |= is_broker
            cause = invalid(error, has_gap=is_broker)
            manifest.unread += in_malformed(document_at(source, start, document), cause, products)
            problem = replace(error.problem, message=phrase("resource-not-read", kind=kind[1], why=error))
            if is_broker:
                manifest.problems.append(with_effect(problem, Effect.ROUTE | Effect.BROKER))
            elif kind[1] == "Service":
                manifest.problems.append(problem)
    return manifest


def read_candidates(
    contents: Mapping[str, bytes], access: Access, variables: Mapping[str, str], products: Products
) -> list[Manifest]:
    """Parse the files that mention a broker, the Services and policies beside them, and files with shared names."""
    waiting = dict(contents)
    selected = [file for file, data in waiting.items() if may_concern_broker(data, products)]
    manifests: list[Manifest] = []
    names: set[str] = set()
    for step in range(_STEPS + 1):
        manifests += [read_manifest(open_source(file, access), variables, products) for file in selected]
        for file in selected:
            del waiting[file]
        if step == _STEPS or not waiting:
            break
        new = {name for manifest in manifests for name in _shared_names(manifest, names)} - names
        names |= new
        words = [name.encode("utf-8", "replace") for name in new]
        if new:
            words.append(b"externalName")
        folders = {os.path.dirname(manifest.file) for manifest in manifests if manifest.relevant}
        selected = [
            file
            for file, data in waiting.items()
            if len(words) > _MAX_NAMES
            or any(map(data.__contains__, words))
            or (not step and (b"Service" in data or b"NetworkPolicy" in data) and os.path.dirname(file) in folders)
        ]
    return manifests


def may_concern_broker(data: bytes, products: Products) -> bool:
    """Return whether a file is worth parsing for its own sake."""
    data = with_decoded_secrets(data)
    if any(map(data.lower().__contains__, _keywords(products))) or _has_broker_image(data, products):
        return True
    return re.search(products.kubernetes.api_paths.encode(), data) is not None


def may_describe_workload(data: bytes, products: Products) -> bool:
    """Return whether a manifest, or a file that one is made from, has a scaler, or a broker's image or address."""
    for document in data.split(b"\n---"):
        if b"apiVersion" in document and (b"CustomResourceDefinition" in document or not _HOLDER.search(document)):
            continue
        if b"keda.sh/" in document or products.may_hold_address(with_decoded_secrets(document)):
            return True
        if _has_broker_image(document, products) or _has_client_port(document, products):
            return True
    return False


def files_naming(contents: Mapping[str, bytes], hosts: Collection[str], modules: Collection[str]) -> Iterator[str]:
    """Yield the manifests that have a broker's host in a value, or an image that is named after a module."""
    names = [name.encode(errors="replace") for name in sorted(hosts)[:_MAX_NAMES]]
    endings = tuple(map(_letters, modules))
    for file, data in contents.items():
        if _HOLDER.search(data) is None:
            continue
        images = IMAGE.findall(data.decode("latin-1")) if endings else ()
        if any(name in data for name in names) or any(
            _letters(repository_of(image)).endswith(endings) for image in images
        ):
            yield file


def coordinator_files(contents: Mapping[str, bytes], products: Products) -> Iterator[str]:
    """Yield the manifests that have the image of a coordinator."""
    pattern = re.compile(rf"""image["']? *:.*(?:{products.stores.coordinators})""".encode())
    return (file for file, data in contents.items() if pattern.search(data))


def may_hold_value(data: bytes, hosts: Collection[str], products: Products) -> bool:
    """Return whether a ConfigMap or a Secret may hold an address, by its key, its port or a broker's host."""
    if products.may_hold_address(data) or _has_client_port(data, products):
        return True
    return any(word in hosts for word in re.findall(r"[\w-]+", data.decode("latin-1")))


def _letters(name: str) -> str:
    return "".join(filter(str.isalnum, name.lower()))


def _has_client_port(data: bytes, products: Products) -> bool:
    """Return whether a value has a broker's default port, as in ``postbox:5672`` or ``JOBS_PORT: "5672"``."""
    ports = (port for port in map(str.encode, products.client_ports) if port in data)
    return any(re.search(rb"""(?:[a-z]:|(?:value|_PORT)["']?[:=] *["']?)%b\b""" % port, data) for port in ports)


def _has_broker_image(data: bytes, products: Products) -> bool:
    return any(distribution_of(image, products) for image in IMAGE.findall(data.decode("latin-1")))


def with_decoded_secrets(data: bytes) -> bytes:
    """Append the long Base64 values of a file that may have a Secret."""
    if b"Secret" not in data:
        return data
    return data + b"".join(map(binascii.a2b_base64, re.findall(rb"(?:[A-Za-z0-9+/]{4}){8,}+", data)))


@cache
def _keywords(products: Products) -> tuple[bytes, ...]:
    groups = (type_.partition("/")[0].encode() for adapter in products.kubernetes.adapters for type_ in adapter.types)
    named = (word for entry, words in products.distributions.readable if entry.ports for word in words)
    others = map(bytes.decode, (*_HINTS, *products.kubernetes.keywords, *groups))
    return tuple(map(str.encode, fewest_keywords((*named, *others))))


def _shared_names(manifest: Manifest, known: set[str]) -> Iterator[str]:
    """Yield the names through which other files may be connected to the objects of a manifest.

    These are an object's own name, the names that it refers to, and the values of its selector or pod labels. An object
    counts only if it is relevant or has one of the `known` names.
    """
    for resource in manifest.resources:
        if resource.kind in ("NetworkPolicy", BUDGET):
            continue
        names = {resource.name.value, *(name for _, name in references(resource))}
        names.update(name for _, name, _ in consulted(resource))
        names.add(templated_secret(resource))
        if resource.kind == "Service":
            names.update(selector(resource).values())
        elif resource.kind in WORKLOADS:
            names.update(pod_labels(resource).values())
        if resource in manifest.relevant or not known.isdisjoint(names):
            yield from filter(None, names)


def _parse(source: PackagingFile, start: int, end: int, limit: int) -> tuple[list[Table], Scalar | None]:
    """Return the content of a document, and its first repeated key. Raise `Invalid` if it is malformed."""
    if source.file.lower().endswith(".json"):
        body = parse_json(source.whole())
        return [body] if isinstance(body, Table) else [], None
    try:
        return parse(source, start, end, max_values=limit), None
    except Invalid as error:  # Any other fault than a repeated key is raised again.
        return parse(source, start, end, unique_keys=False, max_values=limit), error.at


def _add(manifest: Manifest, resource: KubernetesObject, products: Products) -> None:
    """Add an object. Raise `Invalid` if one of the fields that join objects is malformed."""
    if resource.kind in WORKLOADS:
        pod_labels(resource)
    elif resource.kind == "Service":
        selector(resource)
    if is_relevant(resource, products):
        manifest.relevant.add(resource)
        manifest.has_links = manifest.has_links or may_link(resource, products)
    manifest.resources.append(resource)


def _replaced(body: Table, values: Mapping[str, str]) -> Table:
    if not values:
        return body
    pattern, budget = any_of(values), ExpansionBudget()
    return rewritten(body, lambda _, text: budget.spend(substituted(text, pattern, lambda match: values[match[0]])))


def _resources(
    body: Table, variables: Mapping[str, str], supplied: SuppliedValues, budget: ExpansionBudget, products: Products
) -> Iterator[KubernetesObject]:
    """Yield the objects of a document whose kinds momlint reads. Raise `Invalid` if an object has no name.

    A list or an OpenShift template gives the objects that it contains.
    """
    kind, version = body.string("kind"), body.string("apiVersion")
    operator = operator_of(kind, version, products)
    if kind.endswith("List") or kind == "Template":
        items = _instantiate(body, variables, supplied, budget) if kind == "Template" else tables(body, "items")
        for item in items:
            if "kind" not in item and kind not in ("List", "Template"):  # A typed list states them for its items.
                at = next(iter(item.at.values()), body.at["kind"])
                item = merged(build(at, kind=kind.removesuffix("List"), apiVersion=version), item)  # noqa: PLW2901
            yield from _resources(item, variables, supplied, budget, products)
    elif kind in passive_kinds(products) or operator:
        body = with_variables(body, variables, budget)
        metadata = body.table("metadata")
        name = metadata.scalar("name") or metadata.scalar("generateName")
        if name is None:
            raise Invalid(body.at["kind"], phrase("no-metadata-name"))
        namespace = metadata.string("namespace")
        resource = KubernetesObject(
            kind,
            api_version=version,
            name=name,
            namespace=namespace or DEFAULT_NAMESPACE,
            body=body,
            has_namespace=bool(namespace),
            operator=operator,
        )
        yield from app_template.expanded([resource], products)


def with_variables(body: Table, variables: Mapping[str, str], budget: ExpansionBudget) -> Table:
    """Return an object with the values of ``--var`` in the fields that take them."""
    if not variables:
        return body
    return rewritten(body, lambda key, text: _filled(text, variables, budget) if key in _FILLED else text)


def _instantiate(
    template: Table, variables: Mapping[str, str], supplied: SuppliedValues, budget: ExpansionBudget
) -> list[Table]:
    """Return the objects of an OpenShift template. A parameter without a value stays unknown."""
    values = {}
    for parameter in tables(template, "parameters"):
        name, default = parameter.string("name"), parameter.scalar("value")
        value = default.value if default else f"${{{name}}}"
        values[name] = variables.get(name, supplied.parameters.get(name, value))

    return [rewritten(body, lambda _, text: _filled(text, values, budget)) for body in tables(template, "objects")]


def _filled(text: Scalar, values: Mapping[str, str], budget: ExpansionBudget) -> Scalar:
    return budget.spend(substituted(text, _VARIABLE, lambda match: values.get(match[1] or match[2], match[0])))


def is_template(manifest: Manifest, access: Access) -> bool:
    """Return whether a file is in the templates folder of a Helm chart, or uses the objects of one."""
    folders = PurePath(os.path.abspath(manifest.file)).parents
    is_release = any(resource.generated_from for resource in manifest.resources)
    is_release = is_release or any(resource.kind in RELEASES for resource in manifest.relevant)
    if not is_release and re.search(r"\{\{.{0,200}?(?:\.Values|\.Release|include \")", manifest.source.text.text):
        return True
    return any(folder.name == "templates" and exists(access, str(folder.parent / "Chart.yaml")) for folder in folders)
