"""Apply edited manifests to a Kubernetes control plane. No broker runs, so the observation has no deliveries.

In each working deployment, a client uses the Service ``bus``. The three members of a cluster find each other through
the Service ``members``, and two of them must survive the loss of a zone and a drain.
"""

from __future__ import annotations

import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from random import Random

import yaml

from tests.brokers.control_plane import ControlPlane, Manifest, control_plane
from tests.brokers.edits.kubernetes_edits import edit
from tests.brokers.edits.records import Deployment, Observation

EDITED = "deploy/bus.yaml"
CLIENT_PORTS = {"kafka": 9092, "nats": 4222, "rabbitmq": 5672}

_WORKING = Path(__file__).parent / "working" / "kubernetes"
_NAMESPACE = "works"
_ZONES = {f"{zone}{number}": zone for zone in "abc" for number in (1, 2)}
_MEMBERS = frozenset({"bus-0", "bus-1", "bus-2"})


def working(base: str) -> Deployment:
    """Return a deployment without an edit."""
    folder = _WORKING / base
    files = {path.relative_to(folder).as_posix(): path.read_text() for path in sorted(folder.rglob("*.yaml"))}
    return Deployment(0, base, "no edit", files)


def deployment(seed: int) -> Deployment:
    """Return a deployment with one edit to the broker's workload, Services or budget."""
    random = Random(seed)
    (base,) = random.choices(list(CLIENT_PORTS), weights=(2, 2, 1))
    files = working(base).files
    manifests = list(yaml.safe_load_all(files[EDITED]))
    description = edit(manifests, random)
    return Deployment(seed, base, description, {**files, EDITED: yaml.safe_dump_all(manifests, sort_keys=False)})


def observe(deployments: Iterable[Deployment], patience: float = 1.0) -> Iterator[Observation]:
    """Yield what one control plane does with each deployment. It waits for events, so `patience` has no effect."""
    with tempfile.TemporaryDirectory() as folder, control_plane(Path(folder)) as plane:
        for edited in deployments:
            yield observe_on(plane, edited)


def observe_on(plane: ControlPlane, edited: Deployment) -> Observation:
    """Return the failed conditions: ``strict``, ``accept``, ``start``, ``connect``, ``join``, ``zones`` or ``drains``.

    ``strict`` means that only strict validation refuses an object. It is then applied without its unknown fields.
    """
    plane.clear()
    plane.set_machines(_ZONES)
    _start_client(plane, edited)
    failures = list(_failures(plane, edited))
    conditions = tuple(dict.fromkeys(condition for condition, _ in failures))
    return Observation((), {}, conditions, tuple(evidence for _, evidence in failures))


def _start_client(plane: ControlPlane, edited: Deployment) -> None:
    """Start the client first, in the last zone. A spread constraint that counts it then lets brokers share a zone."""
    for manifest in yaml.safe_load_all(edited.files["deploy/others.yaml"]):
        if manifest["kind"] == "Deployment":
            manifest["spec"]["template"]["spec"]["nodeName"] = max(_ZONES)
        refusal = plane.apply(manifest)
        assert not refusal, refusal
    plane.settle()


def _failures(plane: ControlPlane, edited: Deployment) -> Iterator[tuple[str, str]]:
    services = {}
    for manifest in yaml.safe_load_all(edited.files[EDITED]):
        if isinstance(metadata := manifest.get("metadata"), dict):
            metadata["namespace"] = metadata.get("namespace") or _NAMESPACE
        if strict_refusal := plane.apply(manifest):
            if refusal := plane.apply(manifest, strict=False):
                yield "accept", refusal
                continue
            yield "strict", strict_refusal
        if manifest["kind"] == "Service" and metadata["namespace"] == _NAMESPACE:
            services[metadata["name"]] = manifest
    machines = plane.settle()
    for refusal in plane.creation_failures():
        yield "accept", refusal
    brokers = {pod: machine for pod, machine in machines.items() if not pod.startswith("till-")}
    if not brokers or None in machines.values():
        yield "start", f"the pods have the machines {machines}"
        return
    if not _leads_to(plane, services.get("bus"), set(brokers), CLIENT_PORTS[edited.base]):
        yield "connect", "the client's address leads to no broker"
    if "topology.yaml" in edited.files:
        named = plane.host_names("members", _NAMESPACE) if "members" in services else set()
        if unnamed := _MEMBERS - named:
            yield "join", f"{sorted(unnamed)} have no DNS name"
        else:
            yield from _outages(plane, brokers)


def _leads_to(plane: ControlPlane, service: Manifest | None, brokers: set[str], port: int) -> bool:
    if service is None:
        return False
    # A headless Service resolves to the pods' own addresses.
    is_headless = service["spec"].get("clusterIP") == "None"
    return any(
        is_headless or (endpoint.port, endpoint.target_port, endpoint.protocol) == (port, port, "TCP")
        for endpoint in plane.endpoints("bus", _NAMESPACE)
        if endpoint.pod in brokers
    )


def _outages(plane: ControlPlane, brokers: dict[str, str]) -> Iterator[tuple[str, str]]:
    if max(Counter(_ZONES[machine] for machine in brokers.values()).values()) > 1:
        yield "zones", f"the members have the machines {brokers}"
    evicted = [pod for pod in brokers if plane.evict(pod, _NAMESPACE) is None]
    if len(evicted) != 1:
        yield "drains", f"{len(evicted)} members can be evicted"
