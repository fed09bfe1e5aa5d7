"""Parses only the manifests that may concern brokers or their clients. A repository can hold thousands of others."""

from __future__ import annotations

import binascii
import os
import re
from collections.abc import Collection, Iterator, Mapping
from functools import cache

from momlint.base.access import Access
from momlint.readers.formats.distributions import fewest_keywords, repository_of
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import BUDGET, CONFIG_KINDS, SCALERS, WORKLOADS
from momlint.readers.formats.kubernetes.model.external_secrets import templated_secret
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest, read_manifest
from momlint.readers.formats.kubernetes.parsing.relevance import IMAGE, consulted, distribution_of, references

#: Besides the keywords of the products: a part of many names, the suffixes of config files, and the sign of UTF-16.
_HINTS = (b"mq", b".conf", b".cfg", b".properties", b"\0")
#: The longest chain of references: from a ConfigMap to a workload, a Service and a Route.
_STEPS = 3
#: With more names than this, searching a file takes longer than parsing it.
_MAX_NAMES = 500
#: The kinds that can hold the settings of a client. A release of the app template has ``containers``.
_HOLDERS = "|".join((*WORKLOADS, *CONFIG_KINDS, *SCALERS, "Kustomization", "Component"))
_HOLDER = re.compile(rf"""kind["']? *: *["']?(?:{_HOLDERS})\b|containers""".encode())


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
