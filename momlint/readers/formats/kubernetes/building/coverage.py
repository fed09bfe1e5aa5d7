"""Finds the link definitions in a manifest that no broker, script or operator reads.

`ManifestCoverage` records what each container reads. The text that remains is searched for signs of broker links, and
each match becomes a gap.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.distributions import APPLICATION
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import CONFIG_KINDS, EXTERNAL_SECRET, WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import is_stopped
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES, mentions_broker, product_of, references
from momlint.readers.formats.kubernetes.pods.containers import Started
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.scripts import SUFFIXES
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.formats.unread import leftovers
from momlint.source.decoding import Text
from momlint.source.files import RecordingFiles
from momlint.source.values import Scalar, walk

_SCRIPT = r"(?:^|[/.])(?:(?:ba|a|da)?sh|cp|curl|envsubst|%s)$"


class ManifestCoverage:
    """Records which objects and which values of ConfigMaps and Secrets have a reader."""

    def __init__(self, cluster: KubernetesCluster) -> None:
        self._cluster, self._products = cluster, cluster.products
        self.brokers: list[Pod] = []
        #: The keys of the objects that are read as a whole.
        self._objects = {config_object.key for config_object in cluster.used}
        #: The values of config objects that a broker mounts, and those that a broker or script reads.
        self._claimed: set[Scalar] = set()
        self._read: set[Scalar] = set()
        for config_object in (config_object for config_object in cluster.used if config_object.is_templated):
            self._add_templates(config_object.data.values())
        self._users: dict[Scalar, Pod] = {}
        self._by_file: dict[str, list[KubernetesObject]] = defaultdict(list)
        for resource in cluster.resources:
            self._by_file[resource.file].append(resource)
        running = {pod.owner for pod in cluster.pods}
        workloads = cluster.of_kind(*WORKLOADS)
        stopped = [workload for workload in workloads if is_stopped(workload)]
        # A workload that is scaled to zero defines no link, and neither do the config objects that only it uses.
        self._objects |= ({workload.key for workload in stopped} | _stores(stopped)) - _stores(running)

    def add(self, pod: Pod, started: Started) -> None:
        """Record what a container reads. The script reader reports its own gaps."""
        # Only evaluation shows what a script does. The project's own services are evaluated once they have networks.
        trial = Project(self._cluster.project.file, services=[started.service], origins=self._cluster.project.origins)
        evaluate_containers(trial, self._cluster.variables, self._products, is_compose=False)
        service = trial.services[0]
        files = RecordingFiles(service.files)
        is_broker = self._products.broker_in(service.container, files) is not None
        script = ""
        if is_broker or trial.setups or trial.problems:
            script = _script(started.service, started.files, self._products)
        self._users.update(dict.fromkeys(started.files.values(), pod))
        if is_broker:
            self.brokers.append(pod)
            self._claimed.update(started.files.values())
        else:
            problem = _unrecognised_broker(pod, started, self._products)
            if problem and problem not in self._cluster.project.problems:
                self._cluster.project.problems.append(problem)
        if is_broker or script:
            if pod.owner.kind not in CONFIG_KINDS:
                self._objects.add(pod.owner.key)
            if pod.owner.release:
                self._objects.add(pod.owner.release.key)
            self._read.update(started.variables)
        for name, content in started.files.items():
            is_scripted = script and not name.endswith(".py") and (is_broker or _is_script_input(name, script))
            if is_scripted or (is_broker and name in files.names):
                self._read.add(content)
        self._add_templates(self._read.intersection((*started.variables, *started.files.values())))

    def _add_templates(self, values: Iterable[Scalar]) -> None:
        """Record the templates of the values that an ExternalSecret writes as read."""
        templates = self._cluster.templates
        self._read.update([templates[value] for value in values if value in templates])

    def unclaimed(self, config_object: KubernetesObject) -> list[str]:
        """Return the keys of a ConfigMap or Secret that belong to no broker, script or operator."""
        if config_object.key in self._objects or not self._claimed.isdisjoint(config_object.data.values()):
            return []
        return [key for key, value in config_object.data.items() if value not in self._read]

    def user_of(self, config_object: KubernetesObject) -> Pod | None:
        """Return a container that mounts a config from a ConfigMap or Secret."""
        configs = (value for key, value in config_object.data.items() if product_of(key, value.value, self._products))
        return next((self._users[value] for value in configs if value in self._users), None)

    def file_gaps(self) -> Iterator[Problem]:
        """Search the covered files that a generated ConfigMap or Secret holds and that nothing reads."""
        for config_object in self._cluster.of_kind(*CONFIG_KINDS):
            if config_object.key in self._objects:
                continue
            for value in config_object.data.values():
                file, text = value.source.file, value.source.text
                is_generated = value.value == text.text or file.endswith(SUFFIXES)
                if is_generated and value not in self._read and file in self._cluster.project.covers:
                    yield from leftovers(file, text, (), self._products)

    def gaps(self, manifest: Manifest) -> list[Problem]:
        """Search the parts of a manifest that have no reader."""
        if manifest.is_broken:
            return []
        current = self._by_file[manifest.file]
        # Collect the ranges of text that need no search: objects that were replaced, patched or read.
        kept = {resource.name for resource in current}
        ranges = [
            extent for resource in manifest.resources if resource.name not in kept for extent in _extents(resource)
        ]
        patched = {(resource.kind, resource.name): resource for resource in current if resource.is_patched}
        for written in manifest.resources:
            if result := patched.get((written.kind, written.name)):
                ranges += _extents(written) if self._is_read(result) else _replaced(written, result)
        for resource in current:
            if self._is_read(resource):
                ranges += _extents(resource)
            elif resource.kind == EXTERNAL_SECRET:
                templates = (value for _, value in walk(resource.body) if value in self._read)
                ranges += [_with_key(value) for value in templates if value.source.file == manifest.file]
            elif resource.kind in CONFIG_KINDS:
                for table in map(resource.body.table, ("data", "stringData", "binaryData")):
                    keys = (key for key in table if table.at[key].source.file == manifest.file)
                    read = (key for key in keys if resource.data.get(key) in self._read)
                    ranges += [(table.at[key].start, (table.scalar(key) or table.at[key]).end) for key in read]
        return leftovers(manifest.file, manifest.source.text, ranges, self._products)

    def patch_gaps(self) -> Iterator[Problem]:
        """Search the values that patches have given to objects without a reader."""
        unread: dict[str, list[Scalar]] = defaultdict(list)
        for resource in self._cluster.resources:
            if resource.is_patched and not self._is_read(resource):
                for path, value in walk(resource.body):
                    decoded = resource.data.get(path[-1], value) if resource.kind in CONFIG_KINDS else value
                    is_in_manifest = value.source.file == resource.file and "metadata" in resource.body
                    if not is_in_manifest and decoded not in self._read:
                        unread[value.source.file].append(value)
        for file, values in unread.items():
            text = values[0].source.text
            yield from leftovers(file, text, _outside(sorted(map(_with_key, values)), text), self._products)

    def _is_read(self, resource: KubernetesObject) -> bool:
        return resource.key in self._objects or (resource.operator is not None and resource.kind not in RELEASES)


def _unrecognised_broker(pod: Pod, started: Started, products: Products) -> Problem | None:
    """Report a container with a broker's port but no config, if its tag or a mounted folder names a product."""
    image = pod.container.scalar("image")
    ports = {scalar.value for path, scalar in walk(pod.container) if path == ("ports", "containerPort")}
    configs = (product_of(name, content.value, products) for name, content in started.files.items())
    linking = (entry for entry in products.distributions if entry.reader in products.kinds)
    serving = [entry for entry in linking if not ports.isdisjoint(map(str, entry.ports))]
    if image is None or not serving or any(configs) or products.distributions.stated_as(pod.image) == APPLICATION:
        return None
    message, advice = phrase("unrecognised-image"), "mount the broker's configuration file from the repository"
    mounts = [scalar.value for path, scalar in walk(pod.container) if path == ("volumeMounts", "mountPath")]
    for entry in serving:
        if entry.is_shown_by(ports, mounts):
            return image.problem(message, entry.images_advice(pod.image, advice))
    tag = pod.image.rpartition("/")[2].partition(":")[2]
    return image.problem(message, advice) if mentions_broker(f"image: {tag}", products) else None


def _stores(workloads: Iterable[KubernetesObject]) -> set[tuple[str, str, str]]:
    return {(kind, workload.namespace, name) for workload in workloads for kind, name in references(workload)}


def _script(service: Service, files: dict[str, Scalar], products: Products) -> str:
    """Return the shell code that a service runs, or an empty string."""
    commands = [[*member.container.entrypoint, *member.container.command] for member in (service, *service.init)]
    program = re.compile(_SCRIPT % products.tool_pattern)
    scripts = [words for words in (*commands, service.post_start) if words and program.search(words[0].value)]
    code = " ".join(word.value for words in scripts for word in words)
    return code + "".join(content.value for name, content in files.items() if name.rpartition("/")[2] in code)


def _is_script_input(name: str, script: str) -> bool:
    is_named = name.rpartition("/")[2] in script or "*" in script or "$" in script
    return is_named and name.endswith((".sh", ".bash", ".json"))


def _extents(resource: KubernetesObject) -> list[tuple[int, int]]:
    """Return the ranges of offsets that an object occupies in its file."""
    if resource.generated_from:  # Its values lie among others, which may be unread.
        values = (value for _, value in walk([resource.body, *resource.generated_from]))
        return [(value.start, value.end) for value in values if value.source.file == resource.file]
    start = min(key.start for key in resource.body.at.values() if key.source.file == resource.file)
    return [(start, max(scalar.end for _, scalar in walk(resource.body) if scalar.source.file == resource.file))]


def _replaced(written: KubernetesObject, patched: KubernetesObject) -> list[tuple[int, int]]:
    """Return the ranges of the values that a patch has replaced or removed."""
    kept = {value.start for _, value in walk(patched.body) if value.source.file == written.file}
    return [_with_key(value) for _, value in walk(written.body) if value.start not in kept]


def _with_key(value: Scalar) -> tuple[int, int]:
    """Return the range from the start of a value's line to the end of the value."""
    return value.source.text.text.rfind("\n", 0, value.start) + 1, value.end


def _outside(ranges: Iterable[tuple[int, int]], text: Text) -> Iterator[tuple[int, int]]:
    """Yield the ranges of a text that lie between the sorted `ranges`."""
    position = 0
    for start, end in (*ranges, (len(text.text), len(text.text))):
        if start > position:
            yield position, start
        position = max(position, end)
