"""Builds the project for a set of objects that are applied together.

Besides the containers of workloads, `assemble` accounts for these:

- A custom resource that has an adapter is passed to it as a generic resource.
- A config in a ConfigMap or Secret that no known broker mounts gets a broker of its own. Its workload may be deployed
  from elsewhere, or have an unknown image. The config is checked as if the product's official image loaded it.
- `ManifestCoverage` records the text that each broker, script and operator reads. The text that remains is searched for
  signs of broker links, and each match becomes a gap.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.distributions import APPLICATION
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import AUTOSCALER, CONFIG_KINDS, EXTERNAL_SECRET, WORKLOADS, operators
from momlint.readers.formats.kubernetes.addresses.claims import claims_of
from momlint.readers.formats.kubernetes.addresses.networks import PodSelection, connect
from momlint.readers.formats.kubernetes.addresses.service_mistakes import add_missed_pods
from momlint.readers.formats.kubernetes.charts.releases import may_be_derived
from momlint.readers.formats.kubernetes.containers import Started, start
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.discovery.unread_workloads import failed, unread_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, sites_of
from momlint.readers.formats.kubernetes.model.workloads import is_stopped, pods_of, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import (
    RELEASES,
    is_relevant,
    may_link,
    mentions_broker,
    product_of,
    references,
)
from momlint.readers.formats.kubernetes.policies.reading import applied_policies
from momlint.readers.formats.model import CustomResource, Project, Service
from momlint.readers.formats.packaging import ImageLayout
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.scripts import SUFFIXES
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.unread import leftovers
from momlint.source.decoding import Text
from momlint.source.files import RecordingFiles
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import Scalar, Table, Value, walk

_SUFFIX = r"(?:[-.](?:config(?:map|uration|s)?|conf|cfg|cm|map|settings|secret|definitions|files?|xml))+$"

_SCRIPT = r"(?:^|[/.])(?:(?:ba|a|da)?sh|cp|curl|envsubst|%s)$"


def assemble(
    project: Project,
    manifests: Sequence[Manifest],
    resources: Sequence[KubernetesObject],
    repository: ManifestRepository,
) -> set[object]:
    """Add the brokers, set-ups and problems of `resources`, which come from `manifests`, to a project.

    Return the `definition` of each workload that it has started or named. The others are applications.
    """
    access, variables, products = repository.access, repository.variables, repository.products
    if access.kept:
        resources = [_restore_kept(resource, project, access) for resource in resources]
    cluster = KubernetesCluster(_unique(resources, project, products), project, access, variables, products)
    if any(may_be_derived(resource, products) for resource in cluster.resources):
        from momlint.readers.formats.kubernetes.charts.expansion import with_derived_charts

        cluster = with_derived_charts(cluster)
    project.custom_resources = [_custom(resource) for resource in cluster.resources if resource.operator]
    project.objects = cluster.of_kind("Service", *WORKLOADS)
    _add_pods(cluster)
    coverage = ManifestCoverage(cluster)
    services = _start(cluster, cluster.pods, coverage)
    services |= _start(cluster, _unmounted(cluster, coverage), coverage)
    services |= _start(cluster, _unknown_backends(cluster, [*services]), coverage)
    if coverage.brokers:
        from momlint.readers.formats.kubernetes.placement.reading import add_placement

        add_placement(cluster, services, coverage.brokers, repository)
    name_services(services)
    connect(cluster, services, {exposure for manifest in manifests for exposure in manifest.exposures})
    add_missed_pods(cluster, services, coverage.brokers)
    if coverage.brokers:
        from momlint.readers.formats.kubernetes.admission.brokers import review_brokers

        review_brokers(cluster, services, coverage.brokers)
    project.services += services.values()
    project.policies = applied_policies([*dict.fromkeys((*resources, *cluster.resources))])
    run_adapters(cluster)
    for manifest in manifests:
        project.texts[manifest.file] = manifest.source.text
        project.covers.add(manifest.file)
        project.problems += [*manifest.problems, *coverage.gaps(manifest)]
        project.unread += manifest.unread
    project.problems += [*coverage.file_gaps(), *coverage.patch_gaps()]
    project.claims += (
        claim for resource in resources if resource.is_patched for claim in claims_of(resource, products)
    )
    started: set[object] = {pod.owner.definition for pod in services}
    return started.union(_name_malformed(cluster, started))


def _custom(resource: KubernetesObject) -> CustomResource:
    return CustomResource(
        kind=resource.kind,
        name=resource.name,
        namespace=resource.namespace if resource.has_namespace else "",
        body=resource.body,
        added_labels=resource.added_labels,
        is_exact=resource.is_exact and not (resource.has_unapplied_patch or resource.has_unread_change),
    )


def _restore_kept(resource: KubernetesObject, project: Project, access: Access) -> KubernetesObject:
    """Restore an object as it stays after a refused edit, and add the files of its old values to the project."""
    body = access.kept.get(_custom(resource).key_in(project))
    if not isinstance(body, Table):
        return resource
    for _, value in walk(body):
        if value.source.file not in project.origins:
            project.texts.setdefault(value.source.file, value.source.text)
    return replace(resource, body=body)


def _name_malformed(cluster: KubernetesCluster, started: set[object]) -> list[object]:
    """Add each broker that an error has kept from starting to the unread workloads. Return their definitions."""
    project = cluster.project
    definitions: list[object] = []
    for resource, problem in cluster.errors.items():
        workloads = unread_object(resource, (), failed(problem, has_gap=True), cluster.products)
        brokers = [workload for workload in workloads if workload.distribution]
        if brokers and resource.definition not in started:
            hiding = with_effect(problem, Effect.ROUTE | Effect.BROKER)
            project.problems = [hiding if other == problem else other for other in project.problems]
            project.unread += brokers
            definitions.append(resource.definition)
    return definitions


def _unique(resources: Sequence[KubernetesObject], project: Project, products: Products) -> list[KubernetesObject]:
    """Keep the last definition of each object, as ``kubectl apply`` does."""
    sites = sites_of(resources)
    keys = {resource: (resource.key, resource.file if resource in sites else "") for resource in resources}
    last = {key: resource for resource, key in keys.items()}
    for resource in resources:
        if (
            last[keys[resource]] is not resource
            and may_link(resource, products)
            and resource.digest != last[keys[resource]].digest
        ):
            message = phrase("resource-replaced", kind=resource.kind)
            project.problems.append(resource.name.problem(message, "move alternatives to separate files"))
    return [*last.values()]


def _add_pods(cluster: KubernetesCluster) -> None:
    """Add the pods of the workloads that concern brokers, and then let each operator's reader read its resources.

    A workload also counts if it refers to a relevant ConfigMap or Secret.
    """
    products = cluster.products
    config_objects = (
        config_object
        for config_object in cluster.of_kind(*CONFIG_KINDS)
        if config_object.is_exact and is_relevant(config_object, products)
    )
    configs = {(config_object.kind, config_object.name.value) for config_object in config_objects}
    autoscalers = cluster.of_kind(AUTOSCALER)
    for workload in cluster.of_kind(*WORKLOADS):
        if workload.is_exact and (is_relevant(workload, products) or not configs.isdisjoint(references(workload))):
            with cluster.reading(workload):
                cluster.pods += [*pods_of(workload, products, autoscalers)]
    for operator in operators(products):
        if operator.read and (objects := cluster.of_kind(*operator.kinds, group=operator.group)):
            with cluster.reading(objects[0]):
                load(operator.read)(cluster)


def _start(cluster: KubernetesCluster, pods: Sequence[Pod], coverage: ManifestCoverage) -> dict[Pod, Service]:
    """Convert each pod to a service, and record in `coverage` what it has read."""
    services = {}
    for pod in pods:
        with cluster.reading(pod.owner):
            started = start(cluster, pod)
            coverage.add(pod, started)
            services[pod] = started.service
    return services


def _unmounted(cluster: KubernetesCluster, coverage: ManifestCoverage) -> list[Pod]:
    """Return a pod for each broker config in a ConfigMap or Secret that no recognised broker mounts."""
    selection = PodSelection(coverage.brokers)
    idle = [service for service in cluster.of_kind("Service") if not selection.of(service)]
    pods = []
    for config_object in (config_object for config_object in cluster.of_kind(*CONFIG_KINDS) if config_object.is_exact):
        with cluster.reading(config_object):
            brokers = [*unmounted_brokers(cluster, config_object, coverage.unclaimed(config_object), idle)]
            if len(brokers) == 1 and (user := coverage.user_of(config_object)):
                # A container with an unknown image mounts the config, so its Services lead to the broker.
                brokers[0].labels, brokers[0].hostname, brokers[0].subdomain = (
                    user.labels,
                    user.hostname,
                    user.subdomain,
                )
            pods += brokers
    return pods


def _unknown_backends(cluster: KubernetesCluster, pods: Sequence[Pod]) -> list[Pod]:
    """Return a pod for each Service that leads to none. It may be a proxy, so its address is not external."""
    selection = PodSelection(pods)
    named = {(pod.owner.namespace, name) for pod in pods for name in pod.services}
    return [
        Pod(service, f"service/{service.name.value}", services=[service.name.value])
        for service in cluster.of_kind("Service")
        if selector(service)
        and "externalName" not in service.spec
        and not selection.of(service)
        and service.key[1:] not in named
    ]


def name_services(services: Mapping[Pod, Service], used: Iterable[str] = ()) -> None:
    """Make the names unique. A name that several namespaces use gets the namespace as a suffix."""
    uses = Counter(name for name, _ in {(pod.name, pod.owner.namespace) for pod in services})
    taken = set(used)
    for pod, service in sorted(services.items(), key=lambda item: not item[0].product):
        service.name = reserve(f"{pod.name}.{pod.owner.namespace}" if uses[pod.name] > 1 else pod.name, taken)
        service.release_name = pod.release_name and pod.release_name + service.name.removeprefix(pod.name)
        if uses[pod.name] > 1:
            names = [f"{name}.{pod.owner.namespace}" for name in service.container.replica_names]
            service.container = service.container._replace(replica_names=names)


def run_adapters(cluster: KubernetesCluster) -> None:
    """Let each adapter read the objects of its types."""
    for adapter in cluster.products.kubernetes.adapters:
        if objects := [item for item in cluster.resources if _type(item) in adapter.types]:
            with cluster.reading(objects[0]):
                ResourceSet([*map(_resource, objects)], cluster.project, cluster.access).pass_to(adapter)


def _type(item: KubernetesObject) -> str:
    return f"{item.api_version.partition('/')[0]}/{item.kind}"


def _resource(item: KubernetesObject) -> Resource:
    named = tuple(name for _, name in references(item))
    return Resource(_type(item), item.name.value, item.name, _attributes(item.body), named=named)


def _attributes(table: Table) -> Attributes:
    return Attributes(table.at, lambda name: _attribute(table[name]))


def _attribute(value: Value) -> Attribute:
    if isinstance(value, Table):
        return _attributes(value)
    if isinstance(value, list):
        return tuple(map(_attribute, value))
    return None if value is None else LocatedString([value], value.unset or "")


def unmounted_brokers(
    cluster: KubernetesCluster, config_object: KubernetesObject, keys: Sequence[str], idle: Sequence[KubernetesObject]
) -> Iterator[Pod]:
    """Yield a broker for each main config among `keys`. `idle` are the Services that select no broker."""
    products = cluster.products
    kinds = {key: kind for key in keys if (kind := product_of(key, config_object.data[key].value, products))}
    mains = [key for key in kinds if not _is_included(key, config_object.data, kinds)]
    for key in mains:
        image, path, other_configs = products.images.layouts.get(kinds[key], ImageLayout("", f"/etc/{key}"))
        folder, default = posixpath.split(path)
        path = f"{folder}/{other_configs.get(posixpath.splitext(key)[1], default)}"
        name = products.stem_of(key) if len(mains) > 1 else re.sub(_SUFFIX, "", config_object.name.value)
        pod = Pod(config_object, name, kinds[key], image, unmanaged=True, config="" if image else path)
        others = {other: value for other, value in config_object.data.items() if other not in mains}
        for place in (folder, *_included_folders(config_object.data[key])):
            pod.files |= {posixpath.join(folder, place, other): value for other, value in others.items()}
        pod.files[path] = config_object.data[key]
        own_labels = labels(config_object.body.table("metadata").table("labels")) if len(mains) == 1 else {}
        pod.services = [
            service.name.value
            for service in idle
            if config_object.may_be_in(service.namespace) and _belongs(service, name, own_labels, products)
        ]
        if cluster.find("Service", name, config_object.namespace) is None and all(
            name != existing.name for existing in cluster.pods
        ):
            pod.services = [*pod.services, name]
        yield pod


def _included_folders(config: Scalar) -> list[str]:
    return re.findall(r"(?m)^[ \t]*include_dir[ \t]+(\S+)", config.value)[:1]


def _is_included(key: str, data: Mapping[str, Scalar], kinds: Mapping[str, str]) -> bool:
    """Return whether another config of the same product includes this one."""
    if "include" in data[key].value:
        return False
    others = [data[other] for other in kinds if other != key and kinds[other] == kinds[key]]
    return any(_included_folders(config) or re.search(rf"include.*{re.escape(key)}", config.value) for config in others)


def _belongs(service: KubernetesObject, name: str, own_labels: Mapping[str, str], products: Products) -> bool:
    """Return whether a Service has the name or the labels of a broker whose workload is unknown."""

    def words(text: str) -> set[str]:
        return set(text.split("-")) - products.common_words - {"svc", "service", "headless"} or {text}

    wanted = selector(service)
    return bool(wanted) and (wanted.items() <= own_labels.items() or words(name) == words(service.name.value))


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
    for begin, end in (*ranges, (len(text.text), len(text.text))):
        if begin > position:
            yield position, begin
        position = max(position, end)
