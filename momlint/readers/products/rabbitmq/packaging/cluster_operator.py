"""Reads the RabbitMQ Cluster Operator's clusters, and applies the Messaging Topology Operator's objects to them.

A `RabbitmqCluster` becomes a `Pod`. Objects such as `Queue` and `Shovel` become API calls to that pod. If their cluster
is declared elsewhere, a `Setup` collects the calls together with the cluster's address.

`pod_sets` describes the pods of a cluster, as the operator's ``statefulset.go`` and ``label.go`` build them.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.readers.formats.filesystem import Volume
from momlint.readers.formats.kubernetes.addresses.claims import addresses_in
from momlint.readers.formats.kubernetes.model.cluster import (
    ZONE,
    KubernetesCluster,
    Pod,
    PodSet,
    dns_names,
    doubt_about,
)
from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, number, tables
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.readers.formats.kubernetes.placement.selectors import stateful_pods
from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.nodes.node_config import OPERATOR_PLUGINS_FILE
from momlint.readers.products.rabbitmq.nodes.node_facts import DATA_FOLDER, ENVIRONMENT_FILE
from momlint.readers.products.rabbitmq.packaging.operator_validation import (
    idle_user_problems,
    misspelt_vhosts,
    operator_problems,
)
from momlint.readers.products.rabbitmq.packaging.topology_operator import (
    GROUP,
    KINDS,
    lacks_reference,
    missing_reference,
    misspelt_references,
    requests_of,
    setup_elsewhere,
    setup_of,
    user_requests,
)
from momlint.source.gaps import Gap
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar, Table, Value, text_at, walk

#: The brokers of a project, by the host and port of their API.
_Brokers: TypeAlias = dict[tuple[str, int | None], Pod | Setup]

#: The container paths of the files in ``spec.rabbitmq``.
_FILES = {
    "additionalConfig": "/etc/rabbitmq/conf.d/90-userDefinedConfiguration.conf",
    "advancedConfig": "/etc/rabbitmq/advanced.config",
    "envConfig": ENVIRONMENT_FILE,
}
_REQUIRED_PLUGINS = ("rabbitmq_peer_discovery_k8s", "rabbitmq_prometheus", "rabbitmq_management")
_MAX_REPLICAS = 100
#: The parts of ``rabbitmq-env.conf`` that select other config files, or set the parameters of an application.
_OTHER_CONFIG = re.compile(r"(?m)^[^#\n]*(?:CONFIG_FILE|-rabbit\w* |-config )")

_NAME: Final = "app.kubernetes.io/name"
_GRACE: Final = "terminationGracePeriodSeconds"
_NO_DEFAULT_SPREAD: Final = "rabbitmq.com/disable-default-topology-spread-constraints"
#: The hook waits a week by default. With less than this many seconds, it may end before another member is back.
_MIN_GRACE: Final = 600


def read(cluster: KubernetesCluster) -> None:
    """Add a pod for each ``RabbitmqCluster``, and API calls for the objects that refer to a cluster."""
    brokers: _Brokers = {}
    for resource in _objects(cluster, "RabbitmqCluster"):
        with cluster.reading(resource):
            cluster.pods.append(_pod(resource))
            cluster.pods[-1].problems += operator_problems(resource, cluster)
            brokers.update(
                {(name, None): cluster.pods[-1] for name in dns_names(resource.name.value, resource.namespace)}
            )
    members: dict[tuple[str, int | None], list[KubernetesObject]] = defaultdict(list)
    owners: dict[KubernetesObject, Pod | Setup] = {}
    unreferenced = []
    for resource in _objects(cluster, *KINDS, "User"):
        if resource.body.get("spec") in (None, {}):
            continue  # A scaffold names no cluster, so the operator cannot apply it.
        if lacks_reference(resource):
            unreferenced.append(resource)
        elif resource.kind in KINDS:
            with cluster.reading(resource):
                setup = setup_of(resource, cluster)
                owners[resource] = _register_setup(setup, brokers, cluster)
                members[setup.host, setup.port].append(resource)
    _apply_all(owners, cluster)
    _add_users(brokers, cluster)
    for address, resources in members.items():
        if isinstance(broker := brokers.get(address), Setup):
            broker.problems += misspelt_references(resources, cluster)
    for resource in unreferenced:
        _report_stray(resource, brokers, cluster)


def _register_setup(setup: Setup, brokers: _Brokers, cluster: KubernetesCluster) -> Pod | Setup:
    """Add an empty set-up to the project, unless its address has a known broker. Return the broker there."""
    broker = brokers.get((setup.host, None)) or brokers.setdefault((setup.host, setup.port), setup)
    if broker is setup:
        cluster.project.setups.append(setup)
    return broker


def _apply_all(owners: Mapping[KubernetesObject, Pod | Setup], cluster: KubernetesCluster) -> None:
    """Add the calls of each object to its broker, unless the object misspells a virtual host."""
    by_broker: dict[int, list[KubernetesObject]] = defaultdict(list)
    for resource, broker in owners.items():
        by_broker[id(broker)].append(resource)
    for resources in by_broker.values():
        misspelt = misspelt_vhosts(resources)
        for resource in resources:
            if resource in misspelt:
                owners[resource].problems.append(misspelt[resource])
            else:
                with cluster.reading(resource):
                    _apply(resource, owners[resource], cluster)


def _apply(resource: KubernetesObject, broker: Pod | Setup, cluster: KubernetesCluster) -> None:
    problems = operator_problems(resource, cluster)
    broker.problems += problems
    try:
        broker.requests += requests_of(resource, cluster)
    except Invalid as error:
        if any(problem.code == "MOM813" for problem in problems):
            return
        # As a problem of the broker, this prevents findings about the missing object.
        broker.problems.append(
            replace(error.problem, message=phrase("resource-not-read", kind=resource.kind, why=error))
        )


def _add_users(brokers: _Brokers, cluster: KubernetesCluster) -> None:
    """Add each ``User`` and its faults to its broker. A user alone implies no broker, and can hide no link."""
    by_address: dict[tuple[str, int | None], list[KubernetesObject]] = defaultdict(list)
    for user in _objects(cluster, "User"):
        reference = ("spec", "rabbitmqClusterReference")
        if text_at(user.body, *reference, "name") or text_at(user.body, *reference, "connectionSecret", "name"):
            with cluster.reading(user):
                setup = setup_of(user, cluster)
                by_address[setup.host, setup.port].append(user)
    for address, users in by_address.items():
        if broker := brokers.get(address):
            problems = (problem for user in users for problem in operator_problems(user, cluster))
            broker.problems += (problem for problem in problems if not isinstance(problem, Gap))
            broker.problems += idle_user_problems(users, cluster)
            broker.requests += (request for user in users for request in user_requests(user, cluster))


def _report_stray(resource: KubernetesObject, brokers: _Brokers, cluster: KubernetesCluster) -> None:
    """Report an object without a reference at any broker. If the repository shows none, the object is a gap."""
    broker = next(iter(brokers.values()), None)
    if broker is None and (setup := setup_elsewhere(resource, cluster)):
        broker = _register_setup(setup, brokers, cluster)
    if broker is not None:
        broker.problems.append(missing_reference(resource))
    elif resource.kind in KINDS:
        with cluster.reading(resource):
            raise Invalid(resource.name, phrase("no-cluster-reference"))


def _objects(cluster: KubernetesCluster, *kinds: str) -> list[KubernetesObject]:
    """Return the objects that the operators watch. They ignore other API groups."""
    return [resource for resource in cluster.of_kind(*kinds) if resource.api_version.partition("/")[0] == GROUP]


def _pod(resource: KubernetesObject) -> Pod:
    """Return one pod that stands for all replicas, because they form one cluster."""
    name, spec = resource.name.value, resource.spec
    template = spec.table("override").table("statefulSet").table("spec").table("template").table("spec")
    replicas = replica_count(spec)
    pods = [f"{name}-server-{number}" for number in range(min(replicas or 1, _MAX_REPLICAS))]
    variables = spec.table("rabbitmq").scalar("envConfig")
    problems = []
    if variables and _OTHER_CONFIG.search(variables.value):
        help_ = "keep the broker's settings in `additionalConfig` or `advancedConfig`"
        problems.append(variables.problem(phrase("key-not-evaluated", key="envConfig"), help_))
    files: dict[str, Scalar | TextBuilder] = {**_tls_settings(spec)}
    files.update({path: text for key, path in _FILES.items() if (text := spec.table("rabbitmq").scalar(key))})
    labels = {
        "app.kubernetes.io/name": name,
        "app.kubernetes.io/component": "rabbitmq",
        "app.kubernetes.io/part-of": "rabbitmq",
    }
    return Pod(
        resource,
        name,
        product="rabbitmq",
        image=spec.string("image") if "rabbitmq:" in spec.string("image") else "rabbitmq",
        files=files,
        environment=_environment(resource),
        labels=labels,
        pod_sets=partial(pod_sets, resource, pods, labels),
        services=[name, f"{name}-nodes"],
        hosts=[f"{pod}.{name}-nodes" for pod in pods],
        replicas=replicas,
        size_setting=spec.scalar("replicas"),
        replica_names=pods,
        volumes=[_data_volume(resource)],
        container=next(
            (container for container in tables(template, "containers") if container.string("name") == "rabbitmq"),
            Table(),
        ),
        spec=template,
        addresses=sorted(addresses_in([spec.get("service"), spec.table("override").get("service")])),
        problems=problems,
    )


def _data_volume(resource: KubernetesObject) -> Volume:
    """Return the claim of each pod. With a size of zero, the operator mounts an ``emptyDir`` instead."""
    size = resource.spec.table("persistence").scalar("storage")
    if size is None:
        return Volume(DATA_FOLDER, resource.name, is_lasting=True)
    return Volume(DATA_FOLDER, size, None if size.unset else not re.fullmatch(r"[0.]+[A-Za-z]*", size.value))


def _environment(resource: KubernetesObject) -> dict[str, Scalar]:
    """Return variables that stand for the plugin list and the environment file that the operator writes."""
    settings, name = resource.spec.table("rabbitmq"), resource.name
    plugins = [*_REQUIRED_PLUGINS, *(plugin.value for plugin in settings.scalars("additionalPlugins"))]
    environment = {
        "RABBITMQ_ENABLED_PLUGINS_FILE": name.with_value(OPERATOR_PLUGINS_FILE),
        "RABBITMQ_ENABLED_PLUGINS": settings.at.get("additionalPlugins", name).with_value(",".join(plugins)),
    }
    if variables := settings.scalar("envConfig"):
        environment["RABBITMQ_CONF_ENV_FILE"] = variables.with_value(ENVIRONMENT_FILE)
    return environment


def _tls_settings(spec: Table) -> dict[str, TextBuilder]:
    """Return the file with the listeners that the operator derives from ``spec.tls``."""
    tls = spec.table("tls")
    secret = tls.scalar("secretName")
    if secret is None or not secret.value:
        return {}
    text = TextBuilder(secret)
    text.add("listeners.ssl.default = 5671\nmqtt.listeners.ssl.default = 8883\n", secret)
    if (switch := tls.scalar("disableNonTLSListeners")) and switch.value.lower() == "true":
        text.add("listeners.tcp = none\nmqtt.listeners.tcp = none\n", switch)
    if authority := tls.scalar("caSecretName"):
        text.add("ssl_options.verify = verify_peer\n", authority)
    return {"/etc/rabbitmq/conf.d/10-operatorDefaults.conf": text}


def pod_sets(resource: KubernetesObject, pods: Sequence[str], own_labels: Mapping[str, str]) -> list[PodSet]:
    """Return the members, which get `own_labels` from the operator. May raise `Invalid`."""
    name, override = resource.name.value, section(resource.spec, "override.statefulSet.spec")
    spec = merged(pick(resource.spec, "affinity", _GRACE), section(override, "template.spec"))
    all_labels = {**own_labels, **labels(section(override, "template.metadata.labels"))}
    override_place = f"`spec.override.statefulSet.spec.template.spec` of `{name}`"
    if "containers" not in spec:
        override_place += ", beside `containers: []`"
    members = PodSet(
        owner=resource,
        cluster_names=[name],
        at=resource.spec.scalar("replicas") or resource.name,
        pods=stateful_pods(pods),
        labels=all_labels,
        spec=_with_default_selector(spec, resource),
        selector={_NAME: all_labels[_NAME]},
        affinity_place=override_place if section(override, "template.spec").get("affinity") else f"`spec` of `{name}`",
        spread_place=override_place,
        stop_hook=resource.name if _waits_for_copies(spec, all_labels) else None,
        is_size_known=replica_count(resource.spec) == len(pods) == replica_count(override, len(pods)),
        doubt=doubt_about(resource),
    )
    return [members]


def _with_default_selector(spec: Table, resource: KubernetesObject) -> Table:
    """Merge the user's constraint for zones into the operator's own, which prefers to spread the members."""
    at, written = resource.name, spec.get("topologySpreadConstraints")
    is_disabled = text_at(resource.body, "metadata", "annotations", _NO_DEFAULT_SPREAD) == "true"
    if is_disabled or not isinstance(written, list):
        return spec
    constraints: list[Value] = []
    for constraint in tables(spec, "topologySpreadConstraints"):
        default = Table()
        if constraint.string("topologyKey") == ZONE:
            place = constraint.at.get("labelSelector", constraint.at["topologyKey"])
            default = build(place, labelSelector=build(place, matchLabels=build(place, **{_NAME: at.value})))
        constraints.append(merged(default, constraint))
    return merged(spec, build(at, topologySpreadConstraints=constraints))


def _waits_for_copies(spec: Table, pod_labels: Mapping[str, str]) -> bool:
    """Return whether the pods keep the stop hook that waits until each quorum queue has a spare copy."""
    if pod_labels.get("skipPreStopChecks") or (spec.get(_GRACE) and (number(spec.string(_GRACE)) or 0) < _MIN_GRACE):
        return False
    for container in tables(spec, "containers"):
        if container.string("name") == "rabbitmq" and (hook := section(container, "lifecycle.preStop")):
            return any("await_online_quorum_plus_one" in word.value for _, word in walk(hook))
    return True
