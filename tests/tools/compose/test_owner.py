"""Tests that an owner's settings outlast changes of each product's starter. Compose says what each service gets."""

from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from tests.brokers.trials.running_project import resolved_services
from tests.tools.compose.designs import contents, render


class Owner(NamedTuple):
    """`settings` has a heap size and a log level by file, and `breaking` is a further line for the first file."""

    service: str
    link: dict
    settings: dict
    breaking: str


OWNERS = {
    "kafka": Owner(
        "east-a1",
        {"from": "lab", "to": "east"},
        {"brokers.env": ["KAFKA_HEAP_OPTS=-Xmx2g", "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN"]},
        "KAFKA_BROKER_RACK=one",
    ),
    "mosquitto": Owner(
        "office",
        {"from": "lab", "to": "office"},
        {"mosquitto/settings.conf": ["memory_limit 500000000", "log_type warning"]},
        "max_queued_messages 10",
    ),
    "nats": Owner(
        "hub-a1",
        {"between": ["lab", "hub"], "kind": "leaf"},
        {"nats.conf": ["debug: true"], "brokers.env": ["GOMEMLIMIT=1GiB"]},
        'server_tags: ["rack:one"]',
    ),
    "rabbitmq": Owner(
        "eu-a",
        {"from": "lab", "to": "eu", "kind": "shovel"},
        {"rabbitmq.conf": ["vm_memory_high_watermark.absolute = 1GB", "log.console.level = warning"]},
        "listeners.ssl.default = 5999",
    ),
}
pytestmark = [pytest.mark.slow, pytest.mark.every_case, pytest.mark.parametrize("product", OWNERS)]


def starter_with_settings(run, product):
    run("init", "--product", product, "topology.yaml")
    assert render(run).code == 0
    for file, lines in OWNERS[product].settings.items():
        with Path("deploy/overrides", file).open("a") as stream:
            stream.writelines(f"{line}\n" for line in lines)
    port = {"services": {OWNERS[product].service: {"ports": ["127.0.0.1:9404:9404"]}}}
    Path("deploy/compose.override.yaml").write_text(yaml.safe_dump(port))
    return yaml.safe_load(Path("topology.yaml").read_text())


def lines_of(service):
    """Return the variables of a service, and the lines of the owner's files that it mounts."""
    lines = {f"{name}={value}" for name, value in service.get("environment", {}).items()}
    for source in (
        Path(volume["source"]) for volume in service["volumes"] if "/overrides/" in volume.get("source", "")
    ):
        for file in source.iterdir() if source.is_dir() else [source]:
            lines.update(file.read_text().splitlines())
    return lines


def five_changes(design, owner):
    design["brokers"]["lab"] = None
    design["topics"]["probes"] = {"publishers": ["lab"], "subscribers": ["lab"]}
    yield
    design["links"].append({**owner.link, "topics": ["probes"]})
    yield
    design["name"] = "renamed"
    yield
    design["topics"]["samples"] = design["topics"].pop("probes")
    design["links"][-1]["topics"] = ["samples"]
    yield
    del design["links"][-1]
    yield


@pytest.mark.sample(2)
def test_the_settings_outlast_five_changes_and_reach_a_further_broker(run, product):
    owner, design = OWNERS[product], starter_with_settings(run, product)
    before = contents("deploy/overrides")
    wanted = {line for lines in owner.settings.values() for line in lines}
    for _ in five_changes(design, owner):
        ran = render(run, yaml.safe_dump(design, sort_keys=False))
        assert "and checked them against the design" in ran.out, ran.out + ran.err
        services = resolved_services(Path("deploy").resolve())
        assert wanted <= lines_of(services[owner.service])
        assert wanted <= lines_of(services["lab"])
        assert 9404 in [port["target"] for port in services[owner.service]["ports"]]
    assert contents("deploy/overrides") == before


@pytest.mark.sample(2)
def test_a_setting_that_breaks_a_promise_is_an_error_at_its_line(run, product):
    starter_with_settings(run, product)
    file = Path("deploy/overrides", next(iter(OWNERS[product].settings)))
    file.write_text(f"{file.read_text()}{OWNERS[product].breaking}\n")
    before = contents()
    code, output, _ = render(run)
    assert (code, contents()) == (1, before)
    assert f"--> {file}:{len(file.read_text().splitlines())}:" in output
