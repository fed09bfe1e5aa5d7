"""Translates the resources of the Artemis (ArkMQ, AMQ Broker) operator to pods that run broker properties."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.filesystem import Volume
from momlint.readers.formats.kubernetes.addresses.networks import route_host
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, tables
from momlint.readers.formats.strings import unknown_value
from momlint.readers.products.artemis.image import POD_HOME
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar

#: The largest number of pods that are read from one resource.
MAX_SIZE: Final = 16
_FOLDER: Final = "/amq/properties/"
_ORDINAL: Final = re.compile(r"broker-([0-9]{1,9})\.")
_STOCK_INIT: Final = re.compile(r"(?:artemiscloud|arkmq-org|amq7)/[\w-]*broker-init|^placeholder$")


def read(cluster: KubernetesCluster) -> None:
    """Add a pod for each broker of each resource."""
    for resource in cluster.of_kind("ActiveMQArtemis", "Broker", group="broker.a"):
        with cluster.reading(resource):
            size = _size(resource, cluster)
            cluster.pods += [_pod(resource, cluster, ordinal, size) for ordinal in range(size)]


def _size(resource: KubernetesObject, cluster: KubernetesCluster) -> int:
    size = resource.spec.table("deploymentPlan").scalar("size")
    if size is None:
        return 1
    if size.unset:
        cluster.project.problems.append(unknown_value(size, "the number of brokers", size.unset))
        return 1
    if not re.fullmatch("[0-9]{1,9}", size.value) or int(size.value) > MAX_SIZE:
        raise Invalid(size, phrase("invalid-size", limit=MAX_SIZE))
    return int(size.value)


def _pod(resource: KubernetesObject, cluster: KubernetesCluster, ordinal: int, size: int) -> Pod:
    """Return the pod with the index `ordinal` in a deployment of `size` brokers.

    Its files of broker properties are numbered in the order in which they apply: the resource's own, then the mounted.
    """
    at, name, spec = resource.name, resource.name.value, resource.spec
    plan, host = spec.table("deploymentPlan"), f"{name}-ss-{ordinal}"
    # AMQ Broker numbers its releases from 7, which does not give the Artemis release.
    image = f"apache/artemis:{spec.string('version') if spec.string('version').startswith('2.') else 'latest'}"
    pod = Pod(resource, name if size == 1 else host, "artemis", image, hosts=[f"{host}.{name}-hdls-svc"])
    pod.labels = labels(plan.table("labels")) | {"ActiveMQArtemis": name, "application": f"{name}-app"}
    pod.labels["statefulset.kubernetes.io/pod-name"] = host
    pod.services = [f"{name}-{acceptor.string('name')}-{ordinal}-svc" for acceptor in tables(spec, "acceptors")]
    pod.shared_services = [f"{name}-hdls-svc"]
    if ordinal == 0:
        pod.services = [*pod.shared_services, *pod.services]
    pod.replica_names, pod.volumes = [host], [*_volumes(resource)]
    pod.routes = [*_routes(resource, ordinal)]
    pod.container.put(at.with_value("env"), spec.get("env"))
    variables = {"STATEFUL_SET_ORDINAL": str(ordinal), "HOSTNAME": host, "CR_NAME": name, "ARTEMIS_PROPERTIES": _FOLDER}
    pod.environment = {key: at.with_value(value) for key, value in variables.items()}
    layers: list[Scalar | TextBuilder] = [
        _properties(resource, cluster, ordinal, size),
        *_mounted(pod, cluster, ordinal),
    ]
    pod.files = {f"{_FOLDER}{number:04}.properties": layer for number, layer in enumerate(layers)}
    if (init := plan.scalar("initImage")) and init.value and not _STOCK_INIT.search(init.value):
        help_ = "keep connections in `brokerProperties`, and then suppress this note"
        pod.problems.append(init.problem(phrase("custom-init-image"), help_))
    return pod


def _data_folder(resource: KubernetesObject) -> Scalar:
    """Return the folder of a pod's stores, located at ``persistenceEnabled`` or else at the resource's name."""
    stated = resource.spec.table("deploymentPlan").scalar("persistenceEnabled")
    if resource.spec.string("restricted").lower() == "true":
        path = "/app/data"
    elif stated is None or stated.value.lower() == "false":
        path = f"{POD_HOME}/data"
    else:
        path = f"/opt/{resource.name.value}/data"
    return (stated or resource.name).with_value(path)


def _volumes(resource: KubernetesObject) -> Iterator[Volume]:
    """Yield the claim that each pod gets for its data. Any other folder may be on an extra volume."""
    plan, folder = resource.spec.table("deploymentPlan"), _data_folder(resource)
    if any(plan.get(key) for key in ("extraVolumes", "extraVolumeMounts", "extraVolumeClaimTemplates")):
        yield Volume("/", resource.name, is_lasting=None)
    stated = plan.string("persistenceEnabled").lower()
    if stated not in ("", "false"):
        yield Volume(folder.value, folder, is_lasting=stated == "true" or None, name=resource.name.value)


def _routes(resource: KubernetesObject, ordinal: int) -> Iterator[str]:
    """Yield the host of the Route or Ingress of each exposed acceptor."""
    name, domain = resource.name.value, resource.spec.string("ingressDomain")
    for acceptor in tables(resource.spec, "acceptors"):
        if acceptor.string("expose").lower() != "true":
            continue
        mode, item = acceptor.string("exposeMode"), acceptor.string("name")
        for kind in {"route": ["rte"], "ingress": ["ing"]}.get(mode, ["rte", "ing"]):
            host = acceptor.string("ingressHost")[:500]
            values = {"CR_NAME": name, "CR_NAMESPACE": resource.namespace, "BROKER_ORDINAL": str(ordinal)}
            for key, value in (values | {"ITEM_NAME": item, "RES_TYPE": kind, "INGRESS_DOMAIN": domain}).items():
                host = host.replace(f"$({key})", value)[:500]
            yield host.lower() or route_host(f"{name}-{item}-{ordinal}-svc-{kind}", resource.namespace, domain)


def _properties(resource: KubernetesObject, cluster: KubernetesCluster, ordinal: int, size: int) -> TextBuilder:
    """Return the properties of one pod: the operator's own settings, the shared ones and then the pod's own."""
    text = TextBuilder(resource.name)
    text.add("# Generated\n")
    for line, at in (*_generated(resource, ordinal, size), *_addresses(resource, cluster)):
        text.add(f"{line}\n", at)
    for setting in sorted(
        resource.spec.scalars("brokerProperties"), key=lambda setting: bool(_ORDINAL.match(setting.value))
    ):
        prefix = _ORDINAL.match(setting.value)
        if prefix is None or int(prefix[1]) == ordinal:
            text.copy(setting, prefix.end() if prefix else 0)
            text.add("\n")
    return text


def _generated(resource: KubernetesObject, ordinal: int, size: int) -> Iterator[tuple[str, Scalar]]:
    """Yield the properties that stand for the ``broker.xml`` that the operator generates."""
    spec, name = resource.spec, resource.name.value
    plan = spec.table("deploymentPlan")
    at = plan.scalar("size") or resource.name
    yield f"connectorConfigurations.artemis.params.host={name}-ss-{ordinal}.{name}-hdls-svc", at
    if size > 1 and plan.string("clustered").lower() != "false" and spec.string("restricted").lower() != "true":
        yield f"connectorConfigurations.first-pod.params.host={name}-ss-0.{name}-hdls-svc", at
        yield "clusterConfigurations.my-cluster.staticConnectors=first-pod", at
    folder = _data_folder(resource)
    for key in ("journal", "bindings", "paging", "largeMessages"):
        yield f"{key}Directory={folder.value}/{key.lower()}", folder
    for connector in tables(spec, "connectors"):
        for key in ("host", "port"):
            if value := connector.scalar(key):
                yield f'connectorConfigurations."{connector.string("name")}".params.{key}={value.value}', value
    for setting in tables(spec.table("addressSettings"), "addressSetting"):
        if delay := setting.scalar("redistributionDelay"):
            yield f'addressSettings."{setting.string("match")}".redistributionDelay={delay.value}', delay


def _addresses(broker: KubernetesObject, cluster: KubernetesCluster) -> Iterator[tuple[str, Scalar]]:
    """Yield the properties for the ``ActiveMQArtemisAddress`` resources that apply to a broker."""
    for resource in cluster.of_kind("ActiveMQArtemisAddress"):
        spec = resource.spec
        address = spec.scalar("addressName")
        targets = {target.value for target in spec.scalars("applyToCrNames")} or {"*"}
        names_broker = not targets.isdisjoint(("*", "", broker.name.value))
        if address is None or resource.namespace != broker.namespace or not names_broker:
            continue
        key = f'addressConfigurations."{_escaped(address)}"'
        yield f"{key}.routingTypes={spec.string('routingType') or 'MULTICAST'}", address
        if queue := spec.scalar("queueName"):
            selector = spec.table("queueConfiguration").scalar("filterString") or queue.with_value("")
            yield f'{key}.queueConfigs."{_escaped(queue)}".filterString={_escaped(selector)}', selector
            if durable := spec.table("queueConfiguration").scalar("durable"):
                yield f'{key}.queueConfigs."{_escaped(queue)}".durable={_escaped(durable)}', durable


def _escaped(text: Scalar) -> str:
    return re.sub(r"[\\:=\s]", r"\\\g<0>", text.value)


def _mounted(pod: Pod, cluster: KubernetesCluster, ordinal: int) -> Iterator[Scalar]:
    """Yield the property files in the mounted Secrets whose names end with ``-bp``."""
    mounts = pod.owner.spec.table("deploymentPlan").table("extraMounts")
    for name in mounts.scalars("secrets"):
        data = cluster.data("Secret", name.value, pod.owner.namespace) if name.value.endswith("-bp") else {}
        if data is None:
            help_ = "add the Secret to the repository, or keep connections in `brokerProperties`"
            pod.problems.append(name.problem(phrase("broker-properties-unknown", name=name.value[:80]), help_))
            continue
        for key in sorted(data, key=lambda key: (bool(_ORDINAL.match(key)), key)):
            prefix = _ORDINAL.match(key)
            if key.endswith((".properties", ".json")) and (prefix is None or int(prefix[1]) == ordinal):
                yield data[key]
