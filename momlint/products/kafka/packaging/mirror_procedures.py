"""Recognises a mirror that an Ansible procedure starts while another mirror is stopped, as a restore does."""

from __future__ import annotations

import os
import re
from glob import escape

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.filesystem import open_source
from momlint.formats.kubernetes.cluster import Cluster
from momlint.formats.kubernetes.objects import KubernetesObject
from momlint.source.values import folder_of, join

_STOPS = re.compile(
    r" kind: KafkaMirrorMaker2\s+metadata:\s+name: ([\w.-]+)\s+(?:namespace: .*\s+)?spec:\s+replicas: 0\b"
)


def replacement_problem(resource: KubernetesObject, cluster: Cluster) -> Problem | None:
    """Report a mirror in the ``templates`` or ``files`` folder of tasks that scale another mirror to zero."""
    folder, access = folder_of(resource.file), cluster.access.anew()
    if os.path.basename(folder) not in ("templates", "files") or not access.has(parent := join(folder, "..")):
        return None
    for file in (join("", one) for one in access.find(f"{escape(parent)}/*.y*ml") if access.has(one)):
        source = open_source(file, access)
        stopped = _STOPS.findall(source.text.text)
        if stopped and resource.name.value not in stopped:
            cluster.project.texts[file] = source.text
            return resource.name.problem(
                phrase("standby-mirror", stopped=stopped[0]), "check a copy of the manifests that run at the same time"
            )
    return None
