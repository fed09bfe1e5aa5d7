"""Turns each release of a `DerivedChart` into pods, Services and Secrets, or else into an unread broker."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes.charts.adapters import (
    ChartOutput,
    ChartService,
    ChartValues,
    ChartWorkload,
    RefusedValues,
)
from momlint.readers.formats.kubernetes.charts.releases import (
    ChartSource,
    ReleaseValues,
    may_be_derived,
    release_of,
    sources_of,
)
from momlint.readers.formats.kubernetes.discovery.gitops import flux_objects, known, unlisted
from momlint.readers.formats.kubernetes.discovery.remote_charts import NOT_AVAILABLE
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, store_of
from momlint.readers.formats.kubernetes.model.workloads import pods_of
from momlint.readers.formats.model import Project
from momlint.readers.formats.packaging import DerivedChart
from momlint.source.values import Invalid, Scalar, Table, walk

_API_VERSIONS = {"StatefulSet": "apps/v1", "NetworkPolicy": "networking.k8s.io/v1"}


def with_derived_charts(cluster: KubernetesCluster) -> KubernetesCluster:
    """Return a cluster that also has the objects and pods of its releases."""
    products, project = cluster.products, cluster.project
    repository = ManifestRepository(project.file, cluster.access, cluster.variables, products)
    objects: list[KubernetesObject] = []
    pods: list[Pod] = []
    for resource in cluster.resources:
        if resource.operator is None or not may_be_derived(resource, products):
            continue
        for stated, options in sources_of(resource):
            source = stated if stated.adapter(products) else _with_flux_source(stated, options, repository)
            chart = source.adapter(products)
            if chart is None:
                continue
            try:
                release = _whole_release(cluster, resource, options)
                _add_texts(project, release.values)
                output: ChartOutput = load(chart.derive)(_values(cluster, resource, release, source, chart))
                builder = _ObjectBuilder(resource, source.chart, output.namespace or known(release.namespace))
                started = [pod for workload in output.workloads for pod in builder.pods(workload, cluster)]
                pods += (replace(pod, has_derived_policies=bool(output.policies)) for pod in started)
                objects += builder.objects(output)
            except Invalid as error:
                cause = NOT_AVAILABLE._replace(reason=str(error))
                if isinstance(error, RefusedValues):
                    cause = cause._replace(advice="correct the values so that `helm template` succeeds")
                if problem := resource.values_problem:
                    why = phrase("chart-values-invalid", file=problem.file, line=problem.span.start.line)
                    cause = cause._replace(reason=why, advice=f"correct `{problem.file}`: {problem.message}")
                project.unread.append(
                    cause.of(resource.name.value, source.chart, products.distributions.of_chart(chart.name))
                )
    expanded = KubernetesCluster([*cluster.resources, *objects], project, cluster.access, cluster.variables, products)
    expanded.pods, expanded.used = pods, cluster.used
    return expanded


def _add_texts(project: Project, values: Table) -> None:
    """Record the files of some values, because findings point into them."""
    for _, value in walk(values):
        project.texts.setdefault(value.source.file, value.source.text)


def _with_flux_source(source: ChartSource, options: Table, repository: ManifestRepository) -> ChartSource:
    """Complete a source from the Flux object that it names, if all objects of that name agree."""
    kind, name = ("OCIRepository", source.name) if "chartRef" in options else ("HelmRepository", source.origin)
    objects = flux_objects(repository, kind, "source.toolkit.fluxcd.io")
    stated = {
        (text_of(body, "spec.url"), text_of(body, "spec.ref.semver") or text_of(body, "spec.ref.tag"))
        for body in objects
        if text_of(body, "metadata.name") == name
    }
    if len(stated) != 1:
        return source
    url, version = stated.pop()
    return (
        ChartSource(source.chart.with_value(url), url, version)
        if "chartRef" in options
        else source._replace(origin=url)
    )


def _whole_release(cluster: KubernetesCluster, resource: KubernetesObject, options: Table) -> ReleaseValues:
    """Return a release. Raise `Invalid` unless the repository shows all its values."""
    release = release_of(cluster, resource, options)
    tool, part = ("flux", "release") if resource.kind == "HelmRelease" else ("argo", "helm")
    has_other_options = unlisted(options, tool, part, "helm template") or "valuesFiles" in section(
        options, "chart.spec"
    )
    is_changed = resource.has_unapplied_patch or resource.has_unread_change or not resource.is_exact
    if release.gaps or has_other_options or is_changed:
        raise Invalid(resource.name, phrase("chart-release-changed"))
    if not known(release.name):
        raise Invalid(resource.name, phrase("chart-release-unnamed"))
    return release


def _values(
    cluster: KubernetesCluster,
    resource: KubernetesObject,
    release: ReleaseValues,
    source: ChartSource,
    chart: DerivedChart,
) -> ChartValues:
    assert source.major is not None
    namespace = known(release.namespace) or resource.namespace
    secrets = (secret for secret in cluster.of_kind("Secret") if secret.may_be_in(namespace))
    return ChartValues(
        chart=source.chart.with_value(chart.name),
        version=source.numbers,
        broker_version=chart.versions[source.major],
        release=release.name,
        namespace=namespace,
        stated=release.values,
        defaults=load(chart.defaults),
        secrets={secret.name.value: secret.data for secret in secrets if not secret.has_unapplied_patch},
    )


class _ObjectBuilder:
    """Writes the output of an adapter in Kubernetes' own schema. `at` locates the chart's name."""

    def __init__(self, release: KubernetesObject, at: Scalar, namespace: str) -> None:
        self._release, self._at, self._namespace = release, at, namespace

    def objects(self, output: ChartOutput) -> Iterator[KubernetesObject]:
        """Yield the Services, Secrets and NetworkPolicies."""
        headless = build(self._at, clusterIP="None")
        yield from map(self._service, output.services)
        for workload in output.workloads:
            yield self._service(ChartService(workload.subdomain, workload.labels, (), headless))
        for name, values in output.secrets.items():
            yield self._object(name, store_of("Secret", self._at, "", values).body)
        for name, spec in output.policies.items():
            yield self._object(name, build(self._at, kind="NetworkPolicy", spec=spec))

    def pods(self, workload: ChartWorkload, cluster: KubernetesCluster) -> Iterator[Pod]:
        """Yield the pod that stands for a workload's replicas."""
        at, data = self._at, workload.data_folder
        fields = workload.container or Table()
        container = build(
            at,
            name=workload.name,
            image=workload.image,
            ports=[build(at, name=name, containerPort=str(port)) for name, port in workload.ports.items()],
            volumeMounts=[build(data, name="data", mountPath=data), *fields.entries("volumeMounts")],
        )
        volumes = [*workload.volumes, build(data, name="data", emptyDir=Table())]
        pod_spec = build(at, containers=[merged(fields, container)], volumes=[*volumes], enableServiceLinks="false")
        spec = build(
            at,
            replicas=str(workload.replicas),
            serviceName=workload.subdomain,
            template=build(at, metadata=build(at, labels=build(at, **workload.labels)), spec=pod_spec),
            volumeClaimTemplates=[build(data, metadata=build(data, name="data"))] if workload.is_persistent else None,
        )
        for pod in pods_of(self._object(workload.name, build(at, kind="StatefulSet", spec=spec)), cluster.products, ()):
            yield replace(
                pod,
                files={**workload.files},
                declared=workload.declared,
                fixed_values=workload.fixed_values,
                requests=[*workload.requests],
                pod_sets=partial(workload.pod_sets, pod.owner),
            )

    def _service(self, service: ChartService) -> KubernetesObject:
        at = self._at
        spec = merged(
            pick(service.options, "type", "clusterIP", "loadBalancerIP", "externalIPs"),
            build(at, selector=build(at, **service.selector), ports=[*service.ports]),
        )
        return self._object(
            service.name, build(at, kind="Service", metadata=pick(service.options, "annotations"), spec=spec)
        )

    def _object(self, name: str, body: Table) -> KubernetesObject:
        release = self._release
        return KubernetesObject(
            kind=body.string("kind"),
            api_version=_API_VERSIONS.get(body.string("kind"), "v1"),
            name=self._at.with_value(name),
            namespace=self._namespace or release.namespace,
            body=body,
            has_namespace=bool(self._namespace) or release.has_namespace,
            generated_from=(release.name, self._at),
            release=release,
        )
