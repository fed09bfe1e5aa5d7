"""Test what the product pages say about their examples, where the page shows no command."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

import momlint
from tests.docs.walking import Walk, steps
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow

DOCS = CHECKOUT / "docs"


def outcome(path: Path) -> tuple[str, set[str]]:
    """Return the status of a check, and the codes of its errors and warnings."""
    report = momlint.check(str(path))
    codes = {finding.code for finding in report.findings if finding.severity.value != "note"}
    return report.verdict.status.value, codes


def write_files(page: str, folder: Path) -> None:
    """Write the topology files of a page, as they are after the page's last repair."""
    walk = Walk(folder, "")
    for step in steps(DOCS / f"{page}.md"):
        is_file_of_page = step.language != "diff" or (folder / step.title).exists()
        if step.title and is_file_of_page:
            walk.save(step.language, step.title, step.body)


@pytest.mark.parametrize("page", ["support", "products/nats-reference", "products/rabbitmq-reference"])
def test_the_topology_of_a_reference_page_is_proved(page: str, tmp_path: Path) -> None:
    examples = [step for step in steps(DOCS / f"{page}.md") if step.language == "yaml" and not step.title]
    assert examples
    for example in examples:
        (tmp_path / "topology.yaml").write_text(example.body, encoding="utf-8")
        assert outcome(tmp_path / "topology.yaml") == ("proved", set())


@pytest.mark.parametrize(
    ("page", "name"),
    [
        ("products/kafka", "mirror.yaml"),
        ("products/kafka", "active.yaml"),
        ("products/kafka-reference", "chain.yaml"),
        ("products/kafka-reference", "private.yaml"),
        ("products/nats", "regions.yaml"),
        ("products/nats-reference", "private.yaml"),
        ("products/nats-reference", "racks.yaml"),
        ("products/nats", "local.yaml"),
        ("products/nats", "depots.yaml"),
        ("products/nats", "topology.yaml"),
        ("products/activemq", "design.yaml"),
        ("products/activemq", "stock"),
    ],
)
def test_a_repair_that_prints_no_finding_is_proved(page: str, name: str, tmp_path: Path) -> None:
    write_files(page, tmp_path)
    assert outcome(tmp_path / name) == ("proved", set())


@pytest.mark.parametrize(
    ("page", "name", "old", "new", "status"),
    [
        ("products/mqtt-reference", "overlap.yaml", '"2.1"', '"2.0"', "proved"),
        ("products/mqtt-reference", "overlap.yaml", '{version: "2.1"}', "", "incomplete"),
        ("products/mqtt-reference", "overlap.yaml", ', "+/b"', "", "proved"),
        ("products/kafka-reference", "controllers.yaml", "roles: [broker]", "roles: [broker, controller]", "proved"),
        ("products/nats", "regions.yaml", "placement: xr", "placement: xr\n    durable: true", "failed"),
        (
            "products/nats",
            "local.yaml",
            '"orders.us.>": {publishers: [us]',
            '"orders.us.>": {publishers: [us, ap]',
            "failed",
        ),
    ],
)
def test_an_edit_has_the_stated_effect(page: str, name: str, old: str, new: str, status: str, tmp_path: Path) -> None:
    write_files(page, tmp_path)
    text = (tmp_path / name).read_text(encoding="utf-8")
    assert old in text
    (tmp_path / name).write_text(text.replace(old, new), encoding="utf-8")
    assert outcome(tmp_path / name)[0] == status


TWO_RETENTIONS = """\
momlint: 1
routing: {product: kafka}
brokers: [east, west]
links:
  - {id: long-retention, from: east, to: west, topics: [orders], backlog: {max_age: 4d}}
  - {id: short-retention, from: east, to: west, topics: [clicks], backlog: {max_age: 1d}}
topics:
  orders: {publishers: [east], subscribers: [west], arrives_as: east.orders, durable: true, max_outage: 3d}
  clicks: {publishers: [east], subscribers: [west], arrives_as: east.clicks, durable: true, max_outage: 3h}
"""


def test_each_retention_can_have_its_own_link(tmp_path: Path) -> None:
    file = tmp_path / "topology.yaml"
    file.write_text(TWO_RETENTIONS, encoding="utf-8")
    assert outcome(file) == ("proved", set())
    file.write_text(TWO_RETENTIONS.replace("max_outage: 3h", "max_outage: 3d"), encoding="utf-8")
    assert outcome(file) == ("failed", {"MOM820"})


@pytest.mark.parametrize(
    ("example", "old", "new"),
    [
        ("rabbitmq", '"max-hops": 2', '"max-hops": 1'),
        ("activemq", 'networkTTL="2"', 'networkTTL="1"'),
        ("artemis", 'name="prices"', 'name="prices" max-hops="1"'),
    ],
)
def test_one_hop_repairs_a_full_mesh(example: str, old: str, new: str, tmp_path: Path) -> None:
    folder = shutil.copytree(CHECKOUT / "examples" / "products" / example, tmp_path / example)
    for file in folder.iterdir():
        file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
    assert outcome(folder) == ("proved", set())
