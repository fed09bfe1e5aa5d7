"""Builds the project for a set of objects that are applied together."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import AUTOSCALER, CONFIG_KINDS, WORKLOADS, operators
from momlint.readers.formats.kubernetes.addresses.claims import claims_of
from momlint.readers.formats.kubernetes.addresses.missed_pods import add_missed_pods
from momlint.readers.formats.kubernetes.addresses.networks import PodSelection, connect
from momlint.readers.formats.kubernetes.building.coverage import ManifestCoverage
from momlint.readers.formats.kubernetes.building.generic_resources import run_adapters
from momlint.readers.formats.kubernetes.building.unmounted import unmounted_brokers
from momlint.readers.formats.kubernetes.charts.sources import may_be_derived
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.discovery.unread_workloads import failed, unread_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, sites_of
from momlint.readers.formats.kubernetes.model.workloads import pods_of, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import is_relevant, may_link, references
from momlint.readers.formats.kubernetes.pods.containers import start
from momlint.readers.formats.kubernetes.policies.reading import applied_policies
from momlint.readers.formats.model import CustomResource, Project, Service
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import Table, walk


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
