"""Tests that a small check loads only the products, formats and libraries that its files need."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.readers.inputs.packagings.workloads import PRODUCTS, compose
from tests.support.paths import CHECKOUT, TESTS
from tests.support.repositories import write

TRIANGLE = CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml"
SHOP = TESTS / "journeys" / "shop"

pytestmark = pytest.mark.slow


def loaded_by_check(path: Path) -> set[str]:
    return loaded_by("--no-cache", str(path))


def loaded_by(*arguments: str) -> set[str]:
    code = (
        "import sys; from momlint.cli import main; from momlint.base import recording; "
        # The cache would refuse files that the test has just written.
        "recording.TICK_NANOSECONDS = recording._COARSE_TICK_NANOSECONDS = -1; "
        "assert main(['check', *sys.argv[1:]]) == 0; print(*sys.modules)"
    )
    done = subprocess.run([sys.executable, "-c", code, *arguments], capture_output=True, text=True, check=True)
    return set(done.stdout.splitlines()[-1].split())


def test_a_topology_loads_no_packaging() -> None:
    loaded = loaded_by_check(TRIANGLE)
    assert {"numpy", "z3"} <= loaded
    assert loaded.isdisjoint({"numpy.ma", "momlint.readers.formats.packaging"})


def test_the_first_example_loads_no_product_and_no_pass_about_deployments() -> None:
    loaded = loaded_by_check(TRIANGLE.parents[2] / "first" / "topology.yaml")
    unused = "momlint.readers.products", "momlint.readers.checks", "momlint.deployments"
    assert [module for module in loaded if module.startswith(unused)] == []


def test_a_stock_image_loads_no_other_reader(tmp_path: Path) -> None:
    mount = "./hub.conf:/mosquitto/config/mosquitto.conf"
    services = f"services:\n  hub:\n    image: eclipse-mosquitto:2\n    volumes: [{mount}]\n"
    (tmp_path / "compose.yaml").write_text(services)
    (tmp_path / "hub.conf").write_text("listener 1883\nallow_anonymous true\n")
    loaded = loaded_by_check(tmp_path)
    assert "momlint.readers.products.mqtt.mosquitto" in loaded
    assert loaded.isdisjoint(
        {"momlint.readers.products.rabbitmq.launch", "momlint.readers.products.qpid.launch", "numpy"}
    )


def test_kafka_with_two_clients_loads_no_other_reader(tmp_path: Path) -> None:
    kafka = PRODUCTS["kafka"]
    address = kafka.client().environment
    writer = kafka.client()._replace(environment={**address, "KAFKA_PRODUCER_TOPIC": "tickets"})
    reader = writer._replace(name="ledger", environment={**address, "KAFKA_CONSUMER_TOPIC": "tickets"})
    write(compose(kafka.broker, writer, reader), tmp_path)
    own = {name for name in loaded_by_check(tmp_path) if name.partition(".")[0] == "momlint"}
    assert {"momlint.readers.products.kafka.nodes.server_reader", "momlint.readers.checks.applications"} <= own
    assert len(own) <= 560
    # Discovery needs the description of each product: its package, its `Packaging` and its link signatures.
    folders = (
        name.split(".", 4)[3:] for name in own if name.startswith("momlint.readers.products.") and name.count(".") > 3
    )
    others = {module for folder, module in folders if folder not in ("kafka", "applications", "catalogues")}
    assert others == {"packaging", "packaging.signatures"}


def test_the_shop_loads_no_library_of_other_commands() -> None:
    loaded = loaded_by_check(SHOP)
    assert "z3" in loaded
    assert loaded.isdisjoint({"numpy", "networkx", "rustworkx", "pygraphviz", "pysmt"})


def test_the_hook_loads_readers_only_for_a_file_that_matters(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(SHOP, tmp_path / "shop"))
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    Path("README.md").touch()
    for command in (["init", "-q"], ["add", "."], ["commit", "-qm", "Add the shop"]):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *command], check=True)
    hook = "--force-exclude", "--changed", "--deletions"
    readers = {
        "yaml",
        "tree_sitter",
        "momlint.model.topology",
        "momlint.model.network.model",
        "z3",
        "jinja2",
    }
    assert readers <= loaded_by(*hook, "compose.yaml")

    Path("README.md").write_text("# Shop\n")
    for base in ([], ["--base", "HEAD"]):
        loaded = loaded_by(*hook, *base, "README.md")
        assert not loaded & {*readers, "momlint.readers.formats.model", "numpy"}
    assert readers <= loaded_by(*hook, "kafka/create-topics.sh")
