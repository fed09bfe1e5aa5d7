"""Recognises Kubernetes manifests. `momlint.formats.kubernetes.projects` reads them."""

from __future__ import annotations

import os
import re
from typing import Final

from momlint.formats.kubernetes.registry import OPERATORS

WORKLOADS: Final = (
    "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Pod", "Job", "CronJob",
    "DeploymentConfig", "Rollout",
)  # fmt: skip
STORES: Final = ("ConfigMap", "Secret")
ROUTES: Final = ("Route", "Ingress")
BUILT_IN: Final = (*WORKLOADS, *STORES, *ROUTES, "Service")
KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")

_KINDS = "|".join((*BUILT_IN, *(kind for one in OPERATORS for kind in one.kinds)))
#: Matches the ``kind`` of an object that has a reader.
KNOWN_KIND: Final = rf"""kind["']? *: *["']?({_KINDS})\b"""
#: Matches the first line with content. Its indentation is that of the top level.
_FIRST_LINE = rb"(?m)^(?:--- +)?( *)(?!---)([^\s#%])"


def detect(name: str, data: bytes) -> bool:
    """Return whether a file is a kustomization, or a manifest with an object that has a reader."""
    if name.endswith(KUSTOMIZATIONS) and os.path.basename(name) in KUSTOMIZATIONS:
        return True
    if b"apiVersion" not in data or not re.search(KNOWN_KIND.encode(), data):
        return False
    if data.startswith(b"apiVersion"):
        return True
    data = data.replace(b"\r", b"\n")
    first = re.search(_FIRST_LINE, data)
    if first is None or first[2] == b"{":
        return b'"$schema"' not in data and b"AWSTemplateFormatVersion" not in data
    return re.search(rb"""(?m)^(?:%s)?["']?apiVersion["']? *:""" % first[1], data) is not None
