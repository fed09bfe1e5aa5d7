"""Test the inventory tables of a small topology, and the queries in docs/guides/check-large-inputs.md."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pyarrow.dataset as ds
import pytest

from momlint.base.errors import UsageError
from momlint.checking import Options
from momlint.checking.units import units_of
from momlint.readers.inputs.discovery.discover import discover
from momlint.tools.inventory.export import check_output, tables_of, write_inventory
from momlint.tools.inventory.rows import TABLES
from tests.run.workers.topologies import write_many
from tests.support.paths import CHECKOUT
from tests.support.repositories import write

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark

#: A triangle 1–2–3 with broker 4 attached to 3. The costs route 1 → 3 through 2.
TOPOLOGY = """\
momlint: 1
name: ring
brokers:
  1: {site: london, processing_ms: 1}
  2: {site: london, tags: [eu, core]}
  3: {site: paris}
  4: {site: paris, processing_ms: 2}
links:
  - {between: [1, 2], latency_ms: 5}
  - {between: [2, 3], latency_ms: 5}
  - {id: slow, between: [1, 3], cost: 3, latency_ms: 50}
  - {between: [3, 4], latency_ms: 1}
topics:
  alpha: {publishers: [1], subscribers: [3, 4], max_latency_ms: 20}
  beta: {publishers: [1], subscribers: [4]}
failures:
  colours:
    calm: []
    cut: [1--2]
"""


@pytest.fixture
def topology(tmp_path: Path) -> str:
    path = tmp_path / "ring.mom.yaml"
    path.write_text(TOPOLOGY)
    return str(path)


def test_the_tables_of_a_file(topology: str) -> None:
    tables = tables_of(topology, Options())
    assert [(row.broker, row.site, row.tags, row.processing_ms) for row in tables.brokers] == [
        ("1", "london", (), 1.0),
        ("2", "london", ("eu", "core"), 0.0),
        ("3", "paris", (), 0.0),
        ("4", "paris", (), 2.0),
    ]
    assert [(row.link, row.tail, row.head, row.cost) for row in tables.links] == [
        ("1--2", "1", "2", 1.0),
        ("2--3", "2", "3", 1.0),
        ("slow", "1", "3", 3.0),
        ("3--4", "3", "4", 1.0),
    ]
    assert [(row.topic, row.publishers, row.subscribers, row.max_latency_ms) for row in tables.topics] == [
        ("alpha", ("1",), ("3", "4"), 20.0),
        ("beta", ("1",), ("4",), None),
    ]
    # 1 → 3 takes 1 + 5 + 5 ms, or 1 + 50 ms without 1--2, and survives any single failure. 1 → 4 takes 1 + 2 ms more
    # and depends on 3--4.
    assert [
        (row.source, row.destination, row.topics, row.hops, row.latency_ms, row.worst_latency_ms, row.worst_colour)
        for row in tables.pairs
    ] == [
        ("1", "3", ("alpha",), 2, 11.0, 51.0, "cut"),
        ("1", "4", ("alpha", "beta"), 3, 14.0, 54.0, "cut"),
    ]
    assert [(row.links, row.protected) for row in tables.pairs] == [
        (("1--2", "2--3"), True),
        (("1--2", "2--3", "3--4"), False),
    ]
    assert {("MOM601", 14), ("MOM501", 12), ("MOM501", 6)} <= {(row.code, row.line) for row in tables.findings}
    assert {row.file for row in tables.findings} == {topology}


def test_credentials_in_addresses_are_masked(topology: str) -> None:
    Path(topology).write_text(TOPOLOGY.replace("3: {site: paris}", '3: {address: "amqp://app:s3cr3t@hub.example"}'))
    tables = tables_of(topology, Options())
    assert "@hub.example" in str(tables.brokers[2].address)
    assert "s3cr3t" not in repr(tables)


def test_a_file_that_cannot_be_read(tmp_path: Path) -> None:
    assert (
        tables_of(str(tmp_path / "none.yaml"), Options()).failure == f"{tmp_path}/none.yaml: No such file or directory"
    )


def test_existing_output_is_not_overwritten(tmp_path: Path) -> None:
    check_output(str(tmp_path), force=False)
    (tmp_path / "file").touch()
    with pytest.raises(UsageError, match="is not empty"):
        check_output(str(tmp_path), force=False)
    check_output(str(tmp_path), force=True)
    check_output("hdfs://host/folder", force=False)
    with pytest.raises(UsageError, match="is a file"):
        check_output(str(tmp_path / "file"), force=False)


def read(folder: Path, table: str) -> list[dict[str, Any]]:
    return ds.dataset(folder / table, format="parquet").to_table().to_pylist()


@pytest.mark.slow
def test_spark_writes_the_same_rows_as_a_local_run(spark: OnSpark, tmp_path: Path) -> None:
    paths = write_many(tmp_path / "many", 10, broken_every=10, fault_every=5)
    out = tmp_path / "tables"
    failures = write_inventory(spark, [*paths, str(tmp_path / "gone.yaml")], Options(), str(out))
    assert failures == [f"{tmp_path}/gone.yaml: No such file or directory"]
    expected = [tables_of(path, Options()) for path in paths]
    for table in TABLES:
        rows = [
            {name: list(v) if isinstance(v := getattr(row, name), tuple) else v for name in row.__dataclass_fields__}
            for tables in expected
            for row in getattr(tables, table)
        ]
        assert sorted(map(json.dumps, read(out, table))) == sorted(map(json.dumps, rows)), table
    with pytest.raises(UsageError, match="already exists"):
        write_inventory(spark, paths[:2], Options(), str(out))
    write_inventory(spark, paths[:2], Options(), str(out), force=True)
    assert {row["estate"] for row in read(out, "brokers")} == {"estate-0", "estate-1"}


@pytest.mark.slow
def test_the_queries_in_the_documentation(spark: OnSpark, topology: str, tmp_path: Path) -> None:
    out = tmp_path / "inventory"
    write_inventory(spark, [topology], Options(), str(out))
    session = spark.session.spark
    for table in TABLES:
        session.read.parquet(f"{out}/{table}").createOrReplaceTempView(table)
    text = (CHECKOUT / "docs" / "guides" / "check-large-inputs.md").read_text()
    queries = re.findall(r"```sql\n(.*?)```", text, re.DOTALL)
    found = [[tuple(row) for row in session.sql(query).collect()] for query in queries]
    assert found == [[("paris", 2)]]  # The topics without protection, by the site of their subscribers.


def test_a_bridged_topology_has_no_routed_pairs(tmp_path: Path) -> None:
    path = tmp_path / "bridged.mom.yaml"
    path.write_text("momlint: 1\nbrokers: {a: , b: }\nlinks: [{between: [a, b]}]\nrouting: {protocol: relay}\n")
    tables = tables_of(str(path), Options())
    assert (len(tables.brokers), tables.pairs) == (2, [])
    assert [(row.link, row.filter, row.line) for row in tables.filters] == [("a--b", None, 3)]


@pytest.fixture
def bridged(tmp_path: Path) -> list[Any]:
    """Return a Compose project with an external peer, and a manifest with a subscription."""
    service = "{image: eclipse-mosquitto, volumes: ['./%s.conf:/mosquitto/config/mosquitto.conf']}"
    files = {
        "plant/compose.yaml": f"services:\n  edge: {service % 'one'}\n  hub: {service % 'two'}\n",
        "plant/one.conf": 'listener 1883\nconnection up\naddress hub\ntopic t/# out 1 "" site/\n',
        "plant/two.conf": "listener 1883\nconnection o\naddress me:hunter2@cloud.example\ntopic # out\n${OPTIONS}\n",
        "shop/till.conf": "listener 1883\n",
        "shop/a.mom.yaml": "momlint: 1\nbrokers: {till: {config: till.conf}}\nsubscriptions: [{at: till, filter: a}]",
    }
    write(files, tmp_path)
    return units_of(discover([str(tmp_path)]).files, Options().workspace())


def test_deployments_have_products_filters_and_inputs(bridged: list[Any]) -> None:
    shop, plant = (tables_of(unit, Options(engine="graph")) for unit in bridged)
    assert [(row.broker, row.filter, row.line) for row in shop.subscriptions] == [("till", "a", 3)]
    assert {row.broker: row.product for row in plant.configs if not row.external} == {
        "edge": "mosquitto",
        "hub": "mosquitto",
    }
    link, row = plant.links[0], plant.filters[0]
    assert (link.estate, link.tail, link.head, link.link) == ("plant", "edge", "hub", row.link)
    assert (row.filter, row.add_prefix, Path(row.defined_in).name, row.line) == ("t/#", "site/", "one.conf", 4)
    statuses = {Path(row.input).name: row.status for row in plant.inputs}
    assert statuses == {"compose.yaml": "read", "one.conf": "read", "two.conf": "partial"}
    assert "hunter2" not in repr(plant)


@pytest.mark.slow
def test_spark_writes_the_rows_of_deployments(spark: OnSpark, bridged: list[Any], tmp_path: Path) -> None:
    assert write_inventory(spark, bridged, Options(engine="graph"), str(tmp_path / "out")) == []
    expected = [tables_of(unit, Options(engine="graph")) for unit in bridged]
    for table in ("brokers", "configs", "filters", "subscriptions", "inputs"):
        assert (
            ds.dataset(tmp_path / "out" / table).count_rows()
            == sum(len(getattr(file_tables, table)) for file_tables in expected)
            > 0
        )


@pytest.mark.slow
def test_spark_writes_a_row_for_each_topic_of_a_large_table(spark: OnSpark, tmp_path: Path) -> None:
    names = [f"t{number}" for number in range(100_001)]
    rows = "".join(f"{name},{'c' if name == 't500' else 'b'}\n" for name in names)
    (tmp_path / "topics.csv").write_text(f"name,to\n{rows}")
    (tmp_path / "topology.yaml").write_text(
        "momlint: 1\nrouting: {product: mosquitto}\nbrokers: [a, b, c]\nlinks: [{from: a, to: b}]\n"
        'topics: {"{name}": {for_each: topics.csv, publishers: [a], subscribers: ["{to}"], tolerate: {brokers: 1}}}\n'
    )
    assert write_inventory(spark, [str(tmp_path / "topology.yaml")], Options(), str(tmp_path / "out")) == []
    requirements = ds.dataset(tmp_path / "out" / "requirements").to_table().sort_by("line").to_pydict()
    assert (requirements["topic"], requirements["line"]) == (names, [*range(2, 100_003)])
    assert requirements["state"] == ["fails" if name == "t500" else "holds" for name in names]
    for table in ("topics", "service_levels"):
        assert sorted(ds.dataset(tmp_path / "out" / table).to_table()["topic"].to_pylist()) == sorted(names)
