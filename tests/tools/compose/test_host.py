"""Tests what a written project asks of its host. The trials under Docker test what the engine then does."""

from pathlib import Path

import pytest
import yaml

from tests.brokers.trials.change_series import old_files
from tests.tools.compose.designs import render

#: The ``VOLUME`` instructions of the official Dockerfiles.
DECLARED_VOLUMES = {
    "apache/kafka": {"/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"},
    "eclipse-mosquitto": {"/mosquitto/data", "/mosquitto/log"},
    "rabbitmq": {"/var/lib/rabbitmq"},
}
KAFKA = """\
momlint: 1
routing: {{product: kafka}}
brokers: {{main: {{version: "{version}"}}, lake: {{}}}}
links: [{{from: main, to: lake, kind: identity}}]
topics:
  orders: {{publishers: [main], subscribers: [lake]}}
"""


def services():
    return yaml.safe_load(Path("deploy/compose.yaml").read_text())["services"]


def targets(service):
    mounts = service.get("volumes", ())
    return [mount["target"] if isinstance(mount, dict) else mount.split(":")[1] for mount in mounts]


@pytest.mark.every_case
@pytest.mark.parametrize("product", ["kafka", "mosquitto", "nats", "rabbitmq"])
def test_no_service_burdens_its_host(run, product):
    assert render(run, old_files("pair", product)["topology.yaml"]).code == 0
    for name, service in services().items():
        assert "max-size" in service["logging"]["options"], name
        assert DECLARED_VOLUMES.get(service["image"].partition(":")[0], set()) <= set(targets(service)), name
        assert len(set(targets(service))) == len(targets(service)), name
    brokers = [service for service in services().values() if "ports" in service]
    assert len(brokers) == 2
    assert all("healthcheck" in broker and "stop_grace_period" in broker for broker in brokers)


@pytest.mark.parametrize(
    ("version", "option", "logging_file"),
    [
        ("3.9.1", "--producer.config", "log4j.properties"),
        ("4.1.0", "--producer.config", "log4j2.yaml"),
        ("4.2.0", "--command-config", "log4j2.yaml"),
    ],
)
def test_kafka_gets_the_option_and_the_logging_file_of_its_release(run, version, option, logging_file):
    assert f"--topic orders {option} secrets/" in render(run, KAFKA.format(version=version)).out
    assert f"/mnt/shared/config/{logging_file}" in targets(services()["main"])
    assert Path("deploy", logging_file).is_file()


def test_a_flow_does_not_wait_for_a_lost_worker(run):
    assert render(run, KAFKA.format(version="4.4.0")).code == 0
    assert "\nlake.scheduled.rebalance.max.delay.ms = 0\n" in Path("deploy/mirrors/main-to-lake.properties").read_text()
