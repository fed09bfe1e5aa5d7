"""Tests `where`, `group_by`, lists in a cell and Parquet, with which a registry fills topics and allow lists."""

import csv
import io
import json
from pathlib import Path

import pytest
import yaml

from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

REGISTRY = """momlint: 1
routing: {product: kafka}
brokers: [hub-a, hub-b, dc01, dc02, dc03]
links:
  - {for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", kind: identity, topics: ["{name}"]}
topics:
  standard: {for_each: topics.csv, where: {level: std}, topic: "{name}",
             publishers: ["{source}"], subscribers: ["{targets}"], never: ["{never}"]}
  gold: {for_each: topics.csv, where: {level: gold}, topic: "{name}",
         publishers: ["{source}"], subscribers: ["{targets}"],
         duplicates: allow, tolerate: {brokers: 1, among: ["hub-*"]}}
"""
TOPICS = 'name,source,targets,level,never,owner\norders,dc01,"dc02, dc03",gold,,sales\nclicks,dc01,dc02,std,,web\n'
#: A further standard topic, which needs no link.
LOCAL_ROW = "audit,dc01,dc01,std,,web\n"
ALLOW = (
    "from,to,name\ndc01,hub-a,orders\nhub-a,dc02,orders\nhub-a,dc03,orders\ndc01,hub-b,orders\nhub-b,dc02,orders\n"
    "hub-b,dc03,orders\ndc01,hub-a,clicks\nhub-a,dc02,clicks\n"
)


def write_registry(topology: str = REGISTRY, topics: str = TOPICS, allow: str = ALLOW) -> None:
    write({"topology.yaml": topology, "topics.csv": topics, "allow.csv": allow})


def report() -> dict:
    return json.loads(run("check", "--format", "json", "topology.yaml")[1])


def concise() -> list[str]:
    return run("check", "--format", "concise", "topology.yaml")[1].splitlines()


def expanded() -> dict:
    return yaml.safe_load(run("render", "--to", "yaml", "topology.yaml")[1])


def test_a_registry_is_proved() -> None:
    write_registry()
    result = report()
    assert (result["verdict"]["status"], result["findings"]) == ("proved", [])
    assert (result["summary"]["links"], result["summary"]["topics"]) == (6, 2)


def test_a_spreadsheet_gives_the_same_topology() -> None:
    write_registry()
    clean = expanded()
    saved = "Topics;;;;;\r\nName;Source;Targets;Level;Never;Owner\r\norders;dc01;dc02, dc03; gold ;;x\r\n;;;;;\r\n"
    Path("topics.csv").write_bytes(f"{saved}clicks;dc01;dc02;std;;\r\n".encode("utf-16"))
    assert expanded() == clean


def test_a_literal_filter_appears_once_at_its_place() -> None:
    write_registry(REGISTRY.replace('["{name}"]}', '[first, "{name}", "{name}.dlq", "{to}.last"]}'))
    filters = [entry["filter"] for entry in expanded()["links"][0]["topics"]]
    assert filters == ["first", "orders", "orders.dlq", "clicks", "clicks.dlq", "hub-a.last"]


def test_a_filter_is_reported_at_its_own_row() -> None:
    write_registry(allow=ALLOW + "hub-a,dc02,stale\n")
    assert [line.split(" ")[:2] for line in concise()] == [["allow.csv:10:12:", "MOM805"]]


@pytest.mark.parametrize("cell", ['"dc02,dc03"', "dc02; dc03", "dc02 dc03", '"dc02,\ndc03, dc02,"'])
def test_a_cell_lists_brokers(cell: str) -> None:
    write_registry(topics=TOPICS.replace('"dc02, dc03"', cell))
    assert [entry["subscribers"] for entry in expanded()["topics"].values()] == [["dc02"], ["dc02", "dc03"]]


def test_the_name_of_a_broker_is_not_split() -> None:
    write_registry(REGISTRY.replace("dc03]", "dc03, dc02 dc03]"), TOPICS.replace('"dc02, dc03"', "dc02 dc03"))
    assert [entry["subscribers"] for entry in expanded()["topics"].values()] == [["dc02"], ["dc02 dc03"]]


def test_except_removes_one_broker_of_a_list() -> None:
    write_registry(REGISTRY.replace("duplicates: allow", "except: [dc03], duplicates: allow"))
    assert [entry["subscribers"] for entry in expanded()["topics"].values()] == [["dc02"], ["dc02"]]


def test_rows_with_one_label_keep_their_requirements() -> None:
    write_registry(topics=TOPICS + "x,dc01,dc02 dc03,std,,\nx,dc01 dc02,dc03,std,,\n")
    assert report()["summary"]["topics"] == 4


def test_a_filled_never_is_checked() -> None:
    write_registry(topics=TOPICS.replace("std,,", "std,dc03 hub-a,"))
    assert report()["verdict"]["status"] == "failed"
    assert "`hub-a`" in concise()[0]


def test_an_empty_cell_omits_arrives_as() -> None:
    write_registry(REGISTRY.replace('never: ["{never}"]', 'arrives_as: "{never}.{name}"'))
    assert report()["verdict"]["status"] == "proved"


def test_the_verdict_counts_the_rows_that_no_entry_selects() -> None:
    write_registry(topics=TOPICS + "a,dc01,dc02,bronze,,\nb,dc01,dc02,none,,\n")
    assert report()["verdict"]["status"] == "proved"
    assert "2 rows of `topics.csv` that no entry selects" in " ".join(run("check", "topology.yaml")[1].split())


@pytest.mark.parametrize("cell", ["Gold", "glod", "go ld", '"gold, std"'])
def test_a_slip_in_a_tested_cell_is_doubted(cell: str) -> None:
    write_registry(topics=TOPICS + f"refunds,dc01,dc03,{cell},,\n")
    assert [line.split(" ")[:2] for line in concise()] == [["topics.csv:4:19:", "MOM113"]]
    assert report()["verdict"]["status"] == "failed"


@pytest.mark.parametrize(
    ("row", "expected"),
    [("clicks,dc1,dc02,std", ["topics.csv:3:8:", "MOM104"]), ("clicks,dc01,dc02,Std", ["topics.csv:3:18:", "MOM113"])],
)
def test_the_filters_of_a_mistyped_row_are_not_called_unused(row: str, expected: list[str]) -> None:
    write_registry(topics=TOPICS.replace("clicks,dc01,dc02,std", row) + LOCAL_ROW)
    assert [line.split(" ")[:2] for line in concise()] == [expected]


def test_a_missed_row_does_not_hide_another_unused_filter() -> None:
    write_registry(topics=TOPICS.replace("std", "Std") + LOCAL_ROW, allow=ALLOW + "dc01,hub-a,refunds\n")
    expected = [["allow.csv:10:12:", "MOM805"], ["topics.csv:3:18:", "MOM113"]]
    assert [line.split(" ")[:2] for line in concise()] == expected


def test_where_selects_brokers_and_values_of_a_range() -> None:
    brokers = '{"a{n}": {for_each: {n: 1..4}, where: {n: [1, 3]}}, "{id}": {for_each: b.csv, where: {up: true}}}'
    write({"topology.yaml": f"momlint: 1\nbrokers: {brokers}\n", "b.csv": "id,up\nx,TRUE\ny,FALSE\n"})
    assert list(expanded()["brokers"]) == ["a1", "a3", "x"]


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("level: gold", "level: platinum", "`where` selects no row"),
        ("level: gold", "levl: gold", "no column `levl`"),
        ("where: {level: gold}", "where: gold", "a mapping such as {level: gold}"),
        ("where: {level: gold}", "wher: {level: gold}", "`where`"),
        ("[from, to]", "[from]", "`to` is not in `group_by`"),
        ("[from, to]", "[from, too]", "no column `too`"),
        ("group_by", "groupby", "`group_by`"),
        ("topics:\n", "  - {from: dc02, to: dc03, group_by: [to]}\ntopics:\n", "`group_by` needs a table"),
        ("topics:\n", "topics:\n  x: {publishers: [dc01], never: [dc02], where: {a: b}}\n", "`where` needs a table"),
    ],
)
def test_a_mistake_in_the_entry_is_one_error(old: str, new: str, expected: str) -> None:
    write_registry(REGISTRY.replace(old, new))
    (finding,) = [finding for finding in report()["findings"] if finding["severity"] == "error"]
    assert finding["code"] == "MOM102"
    assert expected in finding["message"] + finding["help"]


def test_a_wrong_name_in_a_list_is_reported_at_its_cell() -> None:
    write_registry(topics=TOPICS.replace("dc03", "dc33"))
    assert concise()[0].startswith("topics.csv:2:13: MOM104 error broker `dc33`")


def test_a_list_at_the_end_of_a_link_gets_the_advice_to_write_rows() -> None:
    write_registry(allow=ALLOW + "hub-b,dc02; dc03,clicks\n")
    (finding,) = report()["findings"]
    assert finding["help"] == "the end of a link is not split into names; give each broker its own row or list item"


def test_parallel_rows_get_the_advice_to_group() -> None:
    write_registry(REGISTRY.replace("group_by: [from, to], ", ""))
    assert "`group_by: [from, to]`" in report()["findings"][0]["help"]


def write_parquet(path: str, topics: str = TOPICS) -> None:
    pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    rows = []
    for row in csv.DictReader(io.StringIO(topics)):
        rows.append(row | {"targets": row["targets"].split(", "), "never": None, "owner": {"secret": 1}})
    write_registry(REGISTRY.replace("topics.csv", path))
    if path == "topics.parquet":
        parquet.write_table(pyarrow.Table.from_pylist(rows), path)
    else:
        parquet.write_to_dataset(pyarrow.Table.from_pylist(rows), path, partition_cols=["level"])


@pytest.mark.parametrize("path", ["topics.parquet", "registry/", "folder.parquet"])
def test_parquet_gives_the_topics_of_csv(path: str) -> None:
    write_registry()
    from_csv = [*expanded()["topics"].values()]
    write_parquet(path)
    assert [*expanded()["topics"].values()] == from_csv
    assert report()["verdict"]["status"] == "proved"


def test_a_parquet_finding_names_the_row_and_the_column() -> None:
    write_parquet("topics.parquet", TOPICS.replace("clicks,dc01", "clicks,hub-aa"))
    before = Path("topics.parquet").read_bytes()
    output = run("check", "topology.yaml")[1]
    assert "topics.parquet:2:14" in output
    assert "source=hub-aa" in output
    assert "secret" not in output
    assert "Traceback" not in run("fix", "topology.yaml")[1]
    assert Path("topics.parquet").read_bytes() == before


def test_a_missing_filter_in_a_parquet_folder_is_reported() -> None:
    csv, parquet = pytest.importorskip("pyarrow.csv"), pytest.importorskip("pyarrow.parquet")
    write_registry(REGISTRY.replace("allow.csv", "allow/"), allow=ALLOW.replace("hub-a,dc02,clicks\n", ""))
    parquet.write_to_dataset(csv.read_csv("allow.csv"), "allow")
    assert [finding["code"] for finding in report()["findings"]] == ["MOM803"]


def test_a_damaged_parquet_file_is_an_error() -> None:
    write_parquet("topics.parquet")
    Path("topics.parquet").write_text(TOPICS)
    assert "`topics.parquet` is not a valid Parquet file" in concise()[-1]
