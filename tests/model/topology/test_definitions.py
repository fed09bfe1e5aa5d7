"""Tests how `owner`, `description` and `config` are read, also from tables."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.checking.reading import open_file
from momlint.model.topology.resolved import Topology
from momlint.model.topology.topic_configs import texts_of
from tests.support.repositories import check, mosquitto, verdict, write

ENDS = "publishers: [east], subscribers: [east]"
ROWS = "topic,team,about,keep,policy\norders,payments,Paid {orders},14d,\nstock,,,,compact\n"
FROM_ROWS = (
    f'"{{topic}}": {{for_each: topics.csv, {ENDS}, owner: "{{team}}", description: "{{about}}", '
    'config: {retention.ms: "{keep}", cleanup.policy: "{policy}"}}'
)


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_design(*entries: str, product: str = "kafka") -> None:
    head = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: [east, west]\ntopics:\n"
    write({"topology.yaml": head + "".join(f"  {entry}\n" for entry in entries)})


def resolved(*entries: str) -> Topology:
    write_design(*entries)
    (loaded,) = open_file("topology.yaml", Access.of("topology.yaml")).topologies
    assert loaded.topology is not None
    assert not loaded.problems
    return loaded.topology


def config_of(topology: Topology, name: str, cluster: int = 0) -> dict[str, str]:
    assert topology.topic_configs is not None
    return texts_of(topology.topic_configs.of(name, cluster))


def errors(*entries: str, product: str = "kafka") -> list[tuple[int, str]]:
    write_design(*entries, product=product)
    findings = (finding for finding in check("topology.yaml").findings if finding.severity == "error")
    return [(finding.span.start.line, f"{finding.message}: {finding.help}") for finding in findings]


def test_a_value_is_read_as_kafka_prints_it() -> None:
    numbers = 'retention.ms: 1.5h, segment.ms: "60000", retention.bytes: 5.0'
    config = f'{{{numbers}, preallocate: TRUE, cleanup.policy: "delete, compact"}}'
    assert config_of(resolved(f"orders: {{{ENDS}, config: {config}}}"), "orders") == {
        "retention.ms": "5400000",
        "segment.ms": "60000",
        "retention.bytes": "5",
        "preallocate": "true",
        "cleanup.policy": "compact,delete",
    }


def test_the_columns_of_a_table_fill_the_keys_and_an_empty_cell_leaves_one_unset() -> None:
    write({"topics.csv": ROWS})
    assert [(topic.name, topic.owner, topic.description, topic.config) for topic in resolved(FROM_ROWS).topics] == [
        ("orders", "payments", "Paid {orders}", {"retention.ms": "1209600000"}),
        ("stock", None, None, {"cleanup.policy": "compact"}),
    ]


def test_an_owner_is_no_part_of_the_name_of_a_row() -> None:
    entry = 'orders: {for_each: rows.csv, publishers: ["{site}"], subscribers: ["{site}"]%s}'
    write({"rows.csv": "site,team\neast,a\nwest,b\n"})
    with_owner, without = ([topic.name for topic in resolved(entry % key).topics] for key in (', owner: "{team}"', ""))
    assert with_owner == without


def test_the_narrowest_entry_wins_for_each_key() -> None:
    topology = resolved(
        '"orders.*": {config: {retention.ms: 14d, compression.type: zstd}}',
        f"orders.audit: {{{ENDS}, config: {{retention.ms: -1}}}}",
        f"orders.eu: {{{ENDS}}}",
    )
    assert config_of(topology, "orders.audit") == {"retention.ms": "-1", "compression.type": "zstd"}
    assert config_of(topology, "orders.eu") == {"retention.ms": "1209600000", "compression.type": "zstd"}


def test_the_rows_of_different_clusters_are_different_topics() -> None:
    write({"rows.csv": "site,keep\neast,1000\nwest,\n"})
    topology = resolved('orders: {for_each: rows.csv, publishers: ["{site}"], config: {retention.ms: "{keep}"}}')
    assert [config_of(topology, "orders", cluster) for cluster in (0, 1)] == [{"retention.ms": "1000"}, {}]


@pytest.mark.parametrize(
    ("entries", "line", "words"),
    [
        ([f"a: {{{ENDS}, config: {{min.insync.replicas: 2}}}}"], 5, "write `min_insync_replicas: 2`"),
        ([f"a: {{{ENDS}, config: {{min.insync.replicas: 2}}}}"], 5, "both need brokers with `cluster`"),
        ([f"a: {{{ENDS}, retention: 7d}}"], 5, "as in `config: {retention.ms: 14d}`"),
        ([f"a: {{{ENDS}, cleanup_policy: compact}}"], 5, "write `config: {cleanup.policy: compact}`"),
        ([f"a: {{{ENDS}, config: {{cleanup.policy: [compact]}}}}"], 5, "one value"),
        ([f'"a*": {{{ENDS}, config: {{retention.ms: 1d}}}}'], 5, "no entry names a topic of `a*`"),
        (
            [f"ab: {{{ENDS}}}", '"a*": {config: {segment.ms: 1d}}', '"*b": {config: {segment.ms: 2d}}'],
            7,
            "different values of `segment.ms`",
        ),
    ],
)
@pytest.mark.every_case
def test_a_mistake_is_one_error_at_its_line(entries: list[str], line: int, words: str) -> None:
    ((found_line, text),) = errors(*entries)
    assert found_line == line
    assert words in text


def test_only_kafka_has_config() -> None:
    ((_, text),) = errors(f"a: {{{ENDS}, owner: me, config: {{retention.ms: 1d}}}}", product="rabbitmq")
    assert "`config` cannot apply: it is only for `kafka`" in text


@pytest.mark.parametrize(
    "head",
    [
        "brokers: [a, b]\nlinks: [[a, b]]",
        "routing: {product: mosquitto}\nbrokers: [a, b]\nlinks: [{from: a, to: b}]",
        "deployment: mqtt",
    ],
    ids=["routed", "bridged", "deployment"],
)
@pytest.mark.every_case
def test_an_owner_changes_no_proof(head: str) -> None:
    write({"mqtt/a.conf": mosquitto("b:1883"), "mqtt/b.conf": mosquitto()})
    results = []
    for keys, further in (("", ""), (", owner: me, description: Sales.", '  "t/#": {owner: you}\n')):
        entries = f"  t/x: {{publishers: [a], subscribers: [b]{keys}}}\n{further}"
        write({"topology.yaml": f"momlint: 1\n{head}\ntopics:\n{entries}"})
        report = check("topology.yaml")
        results.append(([finding.message for finding in report.findings], verdict(report)))
    assert results[0] == results[1]
