"""Reads Kubernetes manifests, kustomizations and GitOps objects.

This module recognises manifests. Start with `projects`, which groups the files. From the lowest layer up:

- `model` defines the objects, and `discovery` searches the repository.
- `charts` expands the releases of known charts, and `parsing` reads manifests.
- `policies`, `addresses`, `containers`, `admission` and `placement` each read one aspect of a workload.
- `building` converts a set of objects to a project.
- `commands`, `rendering`, `kustomize`, `grouping` and `plain_applications` decide which objects are applied together.
"""

from __future__ import annotations

import os
import re
from functools import cache
from itertools import pairwise
from typing import Final

from momlint.readers.formats.known_products import Products
from momlint.readers.formats.packaging import Operator

WORKLOADS: Final = (
    "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Pod", "Job", "CronJob",
    "DeploymentConfig", "Rollout",
)  # fmt: skip
#: The kinds of a *config object*, which supplies variables and files to pods.
CONFIG_KINDS: Final = ("ConfigMap", "Secret")
ROUTES: Final = ("Route", "Ingress")
AUTOSCALER: Final = "HorizontalPodAutoscaler"
BUDGET: Final = "PodDisruptionBudget"
BUILT_IN: Final = (*WORKLOADS, *CONFIG_KINDS, *ROUTES, "Service", AUTOSCALER)
#: KEDA's scalers, and the objects that hold their credentials.
SCALERS: Final = ("ScaledObject", "ScaledJob")
AUTHENTICATIONS: Final = ("TriggerAuthentication", "ClusterTriggerAuthentication")
EXTERNAL_SECRET: Final = "ExternalSecret"
KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")

#: The kinds that only claim addresses, and the policies of network plugins.
_CLAIMING = (
    r"\w*(?:Route|Gateway|Ingress)\w*|Endpoint\w+|DNS\w+|Virtual\w+|TransportServer|HTTPProxy|Listener\w*"
    r"|ServiceImport|\w+NetworkPolicy"
)

#: Matches the first line with content. Its indentation is that of the top level.
_FIRST_LINE = rb"(?m)^(?:--- +)?( *)(?!---)([^\s#%])"
_WORKLOAD_KIND = rf"""(?m)^kind: *["']?(?:{"|".join(WORKLOADS)})\b"""
#: The lookahead finds the indentation of the keys of ``metadata``, so that a label ``name`` does not match.
_OBJECT_NAME = r"""(?m)^metadata:\s*\n(?=( ++))(?: .*\n)*?\1name: *["']?(?P<name>[\w.-]+)["']?\s*(?:#|$)"""
_MIN_BLOB = 100_000
_BLOB = re.compile(rf"(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{{{_MIN_BLOB},}}+")


def document_ranges(text: str) -> list[tuple[int, int]]:
    """Return the start and end of each YAML document."""
    starts = (match.start() for match in re.finditer(r"---(?<![^\r\n]---)(?!\S)", text))
    return [*pairwise([0, *starts, len(text)])]


def workloads_named_in(text: str) -> list[str]:
    """Return the names of the workloads in a manifest in block style, without parsing it."""
    names = []
    for start, end in document_ranges(text):
        document = text[start:end]
        if re.search(_WORKLOAD_KIND, document) and (name := re.search(_OBJECT_NAME, document)):
            names.append(name["name"])
    return names


def without_blobs(text: str) -> str:
    """Drop very long runs of Base64. They hold no names, and searching them is slow."""
    return _BLOB.sub("", text) if len(text) >= _MIN_BLOB else text


@cache
def operators(products: Products) -> list[Operator]:
    """Return the operators in the order in which they run. An adapter has one without `read` for each of its types."""
    types = (type_.rpartition("/") for adapter in products.kubernetes.adapters for type_ in adapter.types)
    generic = [Operator((kind,), "", f"{group}/") for group, _, kind in types]
    return [*sorted(products.kubernetes.operators, key=lambda operator: operator.rank), *generic]


def operator_of(kind: str, api_version: str, products: Products) -> Operator | None:
    """Return the operator that reads objects of this kind."""
    found = (operator for operator in operators(products) if kind in operator.kinds and operator.group in api_version)
    return next(found, None)


@cache
def passive_kinds(products: Products) -> tuple[str, ...]:
    """Return the kinds that are read without an operator of their own."""
    supporting = (kind for operator in operators(products) for kind in operator.supporting)
    return *BUILT_IN, "NetworkPolicy", BUDGET, EXTERNAL_SECRET, *SCALERS, *AUTHENTICATIONS, *supporting


@cache
def known_kind(products: Products) -> str:
    """Return a pattern for the ``kind`` of an object that has a reader."""
    kinds = "|".join((*passive_kinds(products), *(kind for operator in operators(products) for kind in operator.kinds)))
    return rf"""kind["']? *: *["']?({kinds})(?:List)?\b"""


@cache
def _detected_kind(products: Products) -> re.Pattern[bytes]:
    brokers = (name.rpartition("/")[2] for entry in products.distributions for name in entry.resources)
    others = "|".join((_CLAIMING, "HelmChart", "ApplicationSet", *brokers, *products.kubernetes.services))
    return re.compile(rf"""{known_kind(products)}|kind["']? *: *["']?(?:{others})\b""".encode())


def detect(name: str, data: bytes, products: Products) -> bool:
    """Return whether a file is a kustomization, or a manifest whose objects may start pods or claim addresses."""
    if name.endswith(KUSTOMIZATIONS) and os.path.basename(name) in KUSTOMIZATIONS:
        return True
    if b"apiVersion" not in data or not _detected_kind(products).search(data):
        return False
    if data.startswith(b"apiVersion"):
        return True
    data = data.replace(b"\r", b"\n")
    first = re.search(_FIRST_LINE, data)
    if first is None or first[2] == b"{":
        return b'"$schema"' not in data and b"AWSTemplateFormatVersion" not in data
    return re.search(rb"""(?m)^(?:%s)?["']?apiVersion["']? *:""" % first[1], data) is not None
