"""Compares the chart adapters with the output of ``helm template``, as `record_chart_facts.py` recorded it."""

import json
import re
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.base.hosts import CLUSTER_NETWORK
from momlint.readers.formats.kubernetes.projects import read
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.text import optional_file
from tests.readers.formats.kubernetes.manifests import manifest
from tests.support.repositories import write

RECORDS = [json.loads(line) for line in Path(__file__).with_name("chart_facts.jsonl").read_text().splitlines()]


def derived(record):
    template = {"chart": record["chart"], "version": record["version"], "sourceRef": {"name": "bitnami"}}
    spec = {"chart": {"spec": template}, "releaseName": record["release"], "targetNamespace": "mq"}
    write(
        {
            "mq.yaml": manifest(
                "helm.toolkit.fluxcd.io/v2", "HelmRelease", "mq", spec=spec | {"values": record["values"]}
            )
        }
    )
    (project,) = read(["mq.yaml"], Access("."), {}, known_products())
    return project


def differs_within_major(record):
    """Return whether the values use an option that only some releases of their major version apply."""
    major, values = int(record["version"].partition(".")[0]), record["values"]
    if record["chart"] == "rabbitmq":
        return major < 12 and "servicenameOverride" in values
    exposes_brokers = "externalAccess" in values and "replicaCount" in values["broker"]
    return (major < 30 and "extraListeners" in values.get("listeners", {})) or (major < 27 and exposes_brokers)


def compare_kafka(service, facts):
    server, expected = service.container.declared, facts["settings"]
    settings = {key: value.value for key, value in server.settings.items()}
    assert settings.get("process.roles") == expected.get("process.roles")
    assert settings.get("num.partitions") == expected.get("num.partitions")
    if settings.get("process.roles") == "controller":
        return  # No client connects to it.
    assert settings["listeners"] == expected["listeners"]
    protocols = "listener.security.protocol.map"
    assert set(settings[protocols].split(",")) <= set(expected[protocols].split(","))
    # The chart's init container fills in the pod's name, and adds the external address.
    host = f"{service.name}-0.{facts['subdomain']}.{facts['namespace']}.svc.cluster.local"
    advertised = expected["advertised.listeners"].replace("advertised-address-placeholder", host)
    assert settings["advertised.listeners"].partition(",EXTERNAL")[0] == advertised
    logins = {key.split(".")[2]: text for key, text in settings.items() if key.endswith(".jaas.config")}
    users = {listener: sorted(re.findall(r" user_(\w+)=", text)) for listener, text in logins.items()}
    assert users == {listener: names for listener, names in facts["users"].items() if listener != "controller"}
    if users.keys() - {"internal"}:
        assert settings["sasl.enabled.mechanisms"] == expected["sasl.enabled.mechanisms"]
        assert sorted(server.scram_users.values()) == facts["passwords"]


def compare_rabbitmq(service, facts):
    text = optional_file(service.files, "", "/etc/rabbitmq/rabbitmq.conf").data.decode()
    assert dict(re.findall(r"(?m)^(?!cluster)(\S+) = (.*)", text)) == facts["settings"]
    assert [service.container.environment["RABBITMQ_DEFAULT_PASS"].value] == (facts["passwords"] or ["${password}"])


def test_every_supported_version_is_recorded():
    charts = known_products().kubernetes.derived_charts
    recorded = {(record["chart"], int(record["version"].partition(".")[0])) for record in RECORDS}
    assert recorded == {(chart.name, major) for chart in charts for major in chart.versions}


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("record", RECORDS, ids=lambda record: f"{record['chart']}-{record['version']}")
@pytest.mark.sample(39)
def test_a_release_has_the_workloads_that_helm_renders(record):
    project = derived(record)
    services = {service.name: service for service in project.services}
    if differs_within_major(record):
        assert (services, len(project.unread)) == ({}, 1)
        return
    assert services.keys() == record["workloads"].keys()
    forwarded = {host: ports for service in services.values() for host, ports in service.ports.items()}
    for name, facts in record["workloads"].items():
        service = services[name]
        assert service.container.replicas == facts["replicas"]
        assert any(volume.is_lasting for volume in service.container.volumes) == facts["is_persistent"]
        hosts = service.networks[f"{CLUSTER_NETWORK}/{facts['namespace']}"] | service.balanced
        assert f"{name}-{facts['replicas'] - 1}.{facts['subdomain']}" in hosts
        of_first_pod = (host for host in hosts if not re.search(r"[./]|[1-9]-external", host))
        ports = {host: {str(port): to for port, to in forwarded.get(host, {}).items()} for host in of_first_pod}
        assert ports == facts["services"]
        compare = compare_kafka if record["chart"] == "kafka" else compare_rabbitmq
        compare(service, facts)
