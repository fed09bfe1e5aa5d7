"""Ask a real Kubernetes control plane what it accepts, where it places pods, what it evicts and what a Service selects.

No kubelet runs. A pod becomes ready as soon as it has a machine, and every volume counts as available. The scheduler
packs pods, so a placement can refute a proof but cannot establish one.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from tests.brokers.control_plane_programs import Programs

Manifest = dict[str, Any]

MACHINE = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"

_CORE, _APPS = "/api/v1", "/apis/apps/v1"
_BUDGETS = ("/apis/policy/v1", "poddisruptionbudgets")
_DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
_SLICES = ("/apis/discovery.k8s.io/v1", "endpointslices")
#: What the controllers create, with each owner before its dependants.
_GENERATED = (
    (_APPS, "replicasets"),
    (_APPS, "controllerrevisions"),
    (_CORE, "pods"),
    (_CORE, "persistentvolumeclaims"),
    _SLICES,
    (_CORE, "events"),
)
_REQUIREMENTS = {"In": "{} in ({})", "NotIn": "{} notin ({})", "Exists": "{}", "DoesNotExist": "!{}"}


class Endpoint(NamedTuple):
    """A port of a Service leads to `target_port` of a pod."""

    pod: str
    port: int
    target_port: int
    protocol: str


@contextmanager
def control_plane(folder: Path) -> Iterator[ControlPlane]:
    """Run a control plane with its files in `folder`."""
    with ExitStack() as stack:
        yield ControlPlane(Programs(folder, stack))


class ControlPlane:
    """A cluster. Call `set_machines` and `settle` before you ask about evictions or endpoints."""

    def __init__(self, programs: Programs) -> None:
        self._programs = programs
        self._applied: set[str] = set()
        self._namespaces: set[str] = set()
        self._resources: dict[str, list[Manifest]] = {}
        self._machines: dict[str, str] = {}
        self._addresses = ipaddress.ip_network("10.128.0.0/12").hosts()

    def apply(self, manifest: Manifest, *, dry_run: bool = False, strict: bool = True) -> str | None:
        """Create or replace an object and its namespace. Return why the API server refuses it, or None.

        With `strict`, as in kubectl, an unknown field is refused. Otherwise it is dropped, as in Helm 3.
        """
        version, kind = str(manifest.get("apiVersion")), manifest.get("kind")
        path = _CORE if version == "v1" else f"/apis/{quote(version)}"
        resource = self._resource(path, kind)
        if resource is None:
            return f"the server has no kind {kind} in {version}"
        metadata = manifest["metadata"] if isinstance(manifest.get("metadata"), dict) else {}
        if resource["namespaced"]:
            namespace = str(metadata.get("namespace") or "default")
            if refusal := self._create_namespace(namespace):
                return refusal
            path += f"/namespaces/{namespace}"
        path += f"/{resource['name']}"
        own_path = f"{path}/{quote(str(metadata.get('name')), safe='')}"
        options = f"?fieldValidation={'Strict' if strict else 'Ignore'}{'&dryRun=All' if dry_run else ''}"
        if own_path in self._applied:
            return self._replace(own_path, options, manifest)
        refusal = self._programs.request("POST", path + options, manifest).refusal
        if refusal is None and not dry_run:
            self._applied.add(own_path)
        return refusal

    def define(self, definition: Manifest) -> None:
        """Add a CustomResourceDefinition, which `clear` keeps, and wait until the API server serves its kind."""
        self._ask("POST", f"{_DEFINITIONS}?fieldValidation=Strict", definition)
        spec = definition["spec"]
        api = f"/apis/{spec['group']}/{spec['versions'][0]['name']}"

        def is_served() -> bool:
            self._resources.pop(api, None)
            return self._resource(api, spec["names"]["kind"]) is not None

        self._programs.wait_until(is_served)

    def update_refusal(self, before: Manifest, after: Manifest) -> str | None:
        """Empty the cluster and create `before`. Return why the API server refuses to change it to `after`, or None."""
        self.clear()
        refusal = self.apply(before)
        assert refusal is None, refusal
        return self.apply(after, dry_run=True)

    def clear(self) -> None:
        """Delete every object, except the machines and the namespaces."""
        for path in self._applied:
            if path.rpartition("/")[0] != f"{_CORE}/namespaces":
                self._delete(path)
        self._applied = {path for path in self._applied if path.rpartition("/")[0] == f"{_CORE}/namespaces"}
        for api, plural in _GENERATED:
            for generated in self._list(api, plural):
                self._delete(_path(api, plural, generated))

    def set_machines(self, zones: Mapping[str, str]) -> None:
        """Replace the machines. `zones` maps each machine to its zone."""
        self._programs.start_controllers()
        if zones == self._machines:
            return
        self._machines = dict(zones)
        self._delete(f"{_CORE}/nodes")
        marker = {"test/generation": str(next(self._addresses))}
        zone_names = list(dict.fromkeys(zones.values()))
        for machine, zone in zones.items():
            # The machines of an earlier zone are smaller and so look fuller, which packs the zones too.
            size = 2 + zone_names.index(zone)
            node = {
                "metadata": {
                    "name": machine,
                    "labels": {MACHINE: machine, ZONE: zone, "kubernetes.io/os": "linux", **marker},
                },
                "status": {"capacity": {"cpu": size, "memory": f"{2 * size}Gi", "pods": 110}},
            }
            self._ask("POST", f"{_CORE}/nodes", node)
        self._await_scheduler({MACHINE: list(zones)[-1], **marker})

    def settle(self) -> dict[str, str | None]:
        """Start every pod that can start. Return the machine of each pod by name, or None if it stays pending."""
        running_before = None
        while True:
            self._programs.wait_until(self._advance)
            pods = self._list(_CORE, "pods")
            pending = [pod for pod in pods if not _is_ready(pod)]
            if not pending or len(pods) - len(pending) == running_before:
                return {pod["metadata"]["name"]: pod["spec"].get("nodeName") for pod in pods}
            # A pod may fit now that others run. Its replacement is tried at once, without the scheduler's back-off.
            running_before = len(pods) - len(pending)
            for pod in filter(_owner, pending):
                self._delete(_path(_CORE, "pods", pod))

    def creation_failures(self) -> list[str]:
        """Return why the API server refuses the pods or claims of the workloads that it accepted."""
        return [message for workload in self._pod_owners() for message in self._events(workload, "FailedCreate")]

    def evict(self, pod: str, namespace: str = "default") -> str | None:
        """Evict a pod, which stays down until `clear`. Return why the API server refuses the eviction, or None."""
        self._programs.wait_until(lambda: all(map(self._is_counted, self._list(*_BUDGETS))))
        eviction = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": {"name": pod},
            "deleteOptions": {"gracePeriodSeconds": 30},
        }
        return self._programs.request("POST", f"{_CORE}/namespaces/{namespace}/pods/{pod}/eviction", eviction).refusal

    def endpoints(self, name: str, namespace: str = "default") -> set[Endpoint]:
        """Return the ready endpoints of a Service."""
        service = self._ask("GET", f"{_CORE}/namespaces/{namespace}/services/{name}")
        numbers = {port.get("name", ""): port["port"] for port in service["spec"].get("ports", [])}
        return {
            Endpoint(address["targetRef"]["name"], numbers[port["name"]], port["port"], port["protocol"])
            for address, ports in self._addresses_of(service)
            for port in ports
        }

    def host_names(self, name: str, namespace: str = "default") -> set[str]:
        """Return the hosts that have a DNS name below that of a Service."""
        service = self._ask("GET", f"{_CORE}/namespaces/{namespace}/services/{name}")
        return {address["hostname"] for address, _ in self._addresses_of(service) if "hostname" in address}

    def _addresses_of(self, service: Manifest) -> list[tuple[Manifest, list[Manifest]]]:
        """Return each ready entry of a Service's EndpointSlices, with its ports."""
        spec = service["spec"]
        if not spec.get("selector") or spec["type"] == "ExternalName":
            return []
        selected = self._ready_pods(service["metadata"]["namespace"], {"matchLabels": spec["selector"]})

        def listed() -> list[tuple[Manifest, list[Manifest]]]:
            return [
                (endpoint, endpoint_slice["ports"] or [])
                for endpoint_slice in self._list(*_SLICES)
                if _owner(endpoint_slice) == service["metadata"]["uid"]
                for endpoint in endpoint_slice["endpoints"] or []
                if endpoint["conditions"]["ready"]
            ]

        self._programs.wait_until(lambda: selected <= {endpoint["targetRef"]["uid"] for endpoint, _ in listed()})
        return listed()

    def _advance(self) -> bool:
        """Do the work of the kubelets and the garbage collector. Return whether nothing is left to wait for."""
        pods = self._list(_CORE, "pods")
        deployments = self._list(_APPS, "deployments")
        workloads = self._pod_owners()
        owners = {None, *(workload["metadata"]["uid"] for workload in workloads)}
        is_steady = all(deployment["status"].get("observedGeneration") for deployment in deployments)
        for pod in pods:
            if _owner(pod) not in owners:
                self._delete(_path(_CORE, "pods", pod))
                is_steady = False
            elif pod["status"]["phase"] == "Pending" and pod["spec"].get("nodeName") in self._machines:
                self._start(pod)
                is_steady = False
            elif _awaits_scheduler(pod):
                is_steady = False
        return is_steady and all(self._has_its_pods(workload, pods) for workload in workloads)

    def _pod_owners(self) -> list[Manifest]:
        """Return the StatefulSets and ReplicaSets, after deleting each ReplicaSet that has lost its Deployment."""
        owners = {None, *(deployment["metadata"]["uid"] for deployment in self._list(_APPS, "deployments"))}
        workloads = self._list(_APPS, "statefulsets")
        for replica_set in self._list(_APPS, "replicasets"):
            if _owner(replica_set) in owners:
                workloads.append(replica_set)
            else:
                self._delete(_path(_APPS, "replicasets", replica_set))
        return workloads

    def _has_its_pods(self, workload: Manifest, pods: list[Manifest]) -> bool:
        own_pods = [pod for pod in pods if _owner(pod) == workload["metadata"]["uid"]]
        if len(own_pods) == workload["spec"]["replicas"]:
            return True
        if workload["spec"].get("podManagementPolicy") == "OrderedReady" and not all(map(_is_ready, own_pods)):
            return True
        return any("already exists" not in message for message in self._events(workload, "FailedCreate"))

    def _start(self, pod: Manifest) -> None:
        # The early date satisfies any `minReadySeconds`.
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": "2000-01-01T00:00:00Z"}
        status = {"phase": "Running", "podIP": str(next(self._addresses)), "conditions": [ready]}
        self._ask("PATCH", f"{_path(_CORE, 'pods', pod)}/status", {"status": status})

    def _await_scheduler(self, labels: Mapping[str, str]) -> None:
        """Wait until the scheduler knows the machine with these labels."""
        self._create_namespace("default")
        pods = f"{_CORE}/namespaces/default/pods"
        spec = {"nodeSelector": labels, "containers": [{"name": "probe", "image": "probe"}]}
        self._ask("POST", pods, {"metadata": {"name": "probe"}, "spec": spec})
        self._programs.wait_until(lambda: self._ask("GET", f"{pods}/probe")["spec"].get("nodeName"))
        self._delete(f"{pods}/probe")

    def _is_counted(self, budget: Manifest) -> bool:
        """Return whether the status of a budget is up to date."""
        metadata, status = budget["metadata"], budget["status"]
        if status.get("observedGeneration") != metadata["generation"]:
            return False
        if any(condition["reason"] == "SyncFailed" for condition in status.get("conditions", [])):
            return False
        return status["currentHealthy"] == len(self._ready_pods(metadata["namespace"], budget["spec"].get("selector")))

    def _ready_pods(self, namespace: str, selector: Manifest | None) -> set[str]:
        """Return the ids of the ready pods that the API server finds for a label selector."""
        if selector is None:
            return set()
        requirements = [f"{key}={value}" for key, value in selector.get("matchLabels", {}).items()]
        for expression in selector.get("matchExpressions", []):
            values = ",".join(expression.get("values", []))
            requirements.append(_REQUIREMENTS[expression["operator"]].format(expression["key"], values))
        pods = self._list(_CORE, f"namespaces/{namespace}/pods?labelSelector={quote(','.join(requirements))}")
        return {pod["metadata"]["uid"] for pod in pods if _is_ready(pod)}

    def _events(self, subject: Manifest, reason: str) -> list[str]:
        fields = quote(f"involvedObject.uid={subject['metadata']['uid']},reason={reason}")
        return [event["message"] for event in self._list(_CORE, f"events?fieldSelector={fields}")]

    def _resource(self, api: str, kind: object) -> Manifest | None:
        if api not in self._resources:
            self._resources[api] = self._programs.request("GET", api).body.get("resources", [])
        return next(
            (entry for entry in self._resources[api] if entry["kind"] == kind and "/" not in entry["name"]), None
        )

    def _create_namespace(self, name: str) -> str | None:
        if name not in self._namespaces:
            answer = self._programs.request("POST", f"{_CORE}/namespaces", {"metadata": {"name": name}})
            if answer.status not in {201, 409}:
                return answer.refusal
            self._namespaces.add(name)
        return None

    def _replace(self, path: str, options: str, manifest: Manifest) -> str | None:
        while True:
            version = self._ask("GET", path)["metadata"]["resourceVersion"]
            versioned = {**manifest, "metadata": {**manifest["metadata"], "resourceVersion": version}}
            answer = self._programs.request("PUT", path + options, versioned)
            # A conflict means that a controller wrote the status in between.
            if answer.status != 409:
                return answer.refusal

    def _delete(self, path: str) -> None:
        answer = self._programs.request("DELETE", f"{path}?gracePeriodSeconds=0&propagationPolicy=Background")
        assert answer.refusal is None or answer.status == 404, answer.refusal

    def _list(self, api: str, collection: str) -> list[Manifest]:
        return self._ask("GET", f"{api}/{collection}")["items"] or []

    def _ask(self, method: str, path: str, body: Manifest | None = None) -> Manifest:
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        answer = self._programs.request(method, path, body, content_type)
        assert answer.refusal is None, answer.refusal
        return answer.body


def _path(api: str, plural: str, manifest: Manifest) -> str:
    return f"{api}/namespaces/{manifest['metadata']['namespace']}/{plural}/{manifest['metadata']['name']}"


def _owner(manifest: Manifest) -> str | None:
    return next((owner["uid"] for owner in manifest["metadata"].get("ownerReferences", [])), None)


def _is_ready(pod: Manifest) -> bool:
    return pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]


def _awaits_scheduler(pod: Manifest) -> bool:
    spec = pod["spec"]
    return spec["schedulerName"] == "default-scheduler" and not (
        spec.get("nodeName") or pod["status"].get("conditions")
    )
