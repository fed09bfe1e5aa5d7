"""Test writing and reading recovery tables as YAML, CSV and Parquet, and the errors for invalid files."""

from __future__ import annotations

from pathlib import Path
from random import Random

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.base.errors import UsageError
from momlint.model.recovery.columns import RecoveryProblem
from momlint.model.recovery.read import RecoveryFile, read_recovery
from momlint.model.routed.recovery_tables import RecoveryTable, table_of_rows
from momlint.model.topology import load_source
from momlint.model.topology.resolved import Broker, Link
from momlint.model.topology.takeover import FailoverTargets
from momlint.model.topology.tolerated import Tolerate
from momlint.plan.recovery.tables import RecoveryPlan, plan
from momlint.plan.recovery.write import failures_yaml, uses_except, write_recovery
from momlint.source import read_source
from momlint.source.quoting import cell_name, split_names, yaml_name
from tests.prove.routed.recovery.topologies import NOWHERE, make_topology, random_topology, triangle
from tests.support.budget import SCALE, seeds

BROKERS = ["1", "2", "3"]
COLOURS = ["1", "2", "3", "4"]
HEADER = "broker,to,via,colours\n"


def same(table: RecoveryTable, other: RecoveryTable) -> bool:
    return table.colours == other.colours and all(
        np.array_equal(getattr(table, field), getattr(other, field))
        for field in ("broker", "to", "via", "inverted", "start", "listed")
    )


def csv(tmp_path: Path, text: str | bytes) -> RecoveryFile:
    path = tmp_path / "rows.csv"
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    return read_recovery(str(path), BROKERS, COLOURS)


def parquet(tmp_path: Path, table: pa.Table, **options: object) -> RecoveryFile:
    path = tmp_path / "rows.parquet"
    pq.write_table(table, path, **options)
    return read_recovery(str(path), BROKERS, COLOURS)


def named(made: RecoveryPlan) -> list[str]:
    return [colour.name for colour in made.colours]


# -- round trips --


@pytest.mark.slow
@settings(max_examples=60 * SCALE, deadline=None)
@given(st.integers(0, 2**32), st.sampled_from(["csv", "parquet"]), st.sampled_from(["listed", "except", "auto"]))
# rows survive a round trip
def test_rows_come_back_as_they_were(tmp_path_factory, seed: int, ending: str, form) -> None:
    topology = random_topology(seed, Tolerate(links=1, brokers=1))
    made = plan(topology)
    table = made.table()
    path = str(tmp_path_factory.mktemp("rows") / f"rows.{ending}")
    brokers = [broker.id for broker in topology.brokers]
    write_recovery(path, table, brokers, named(made), form)
    found = read_recovery(path, brokers, named(made))
    assert found.problems == []
    assert found.complete
    assert not found.repeated.size
    assert same(found.table, table)
    assert found.unit == ("line" if ending == "csv" else "row")
    first = 2 if ending == "csv" else 1
    assert found.table.position.tolist() == list(range(first, first + table.rows))
    before = Path(path).read_bytes()
    write_recovery(path, table, brokers, named(made), form)
    assert Path(path).read_bytes() == before


@pytest.mark.parametrize("form", ["listed", "except"])
@pytest.mark.slow
def test_many_row_groups(tmp_path: Path, form, monkeypatch) -> None:  # type: ignore[no-untyped-def]
    monkeypatch.setattr("momlint.plan.recovery.write._GROUP", 50)
    topology = random_topology(5, Tolerate(links=1, brokers=1), most=12)
    made = plan(topology)
    table = made.table()
    path = str(tmp_path / "rows.parquet")
    brokers = [broker.id for broker in topology.brokers]
    write_recovery(path, table, brokers, named(made), form)
    assert pq.ParquetFile(path).num_row_groups > 3
    found = read_recovery(path, brokers, named(made))
    assert not found.problems
    assert same(found.table, table)
    assert found.table.position.tolist() == list(range(1, table.rows + 1))


def test_parquet_has_plain_string_columns(tmp_path: Path) -> None:
    made = plan(triangle())
    path = str(tmp_path / "rows.parquet")
    write_recovery(path, made.table(), BROKERS, named(made), "listed")
    found = pq.read_table(path)
    assert found.schema.field("broker").type == pa.string()
    assert found.schema.field("colours").type.value_type == pa.string()
    assert found.slice(0, 4).to_pylist() == [
        {"broker": "1", "to": "2", "via": "2", "colours": ["1", "3", "4"]},
        {"broker": "1", "to": "3", "via": "3", "colours": ["1", "2", "4"]},
        {"broker": "1", "to": "2", "via": "3", "colours": ["2"]},
        {"broker": "1", "to": "3", "via": "2", "colours": ["3"]},
    ]


def test_csv_lists_colours_with_a_space_between(tmp_path: Path) -> None:
    made = plan(triangle())
    write_recovery(str(tmp_path / "a.csv"), made.table(), BROKERS, named(made), "listed")
    lines = (tmp_path / "a.csv").read_text().splitlines()
    assert lines[:4] == ["broker,to,via,colours", "1,2,2,1 3 4", "1,3,3,1 2 4", "1,2,3,2"]
    write_recovery(str(tmp_path / "b.csv"), made.table(), BROKERS, named(made), "except")
    lines = (tmp_path / "b.csv").read_text().splitlines()
    assert lines[:4] == ["broker,to,via,colours,except", "1,2,2,,2", "1,3,3,,3", "1,2,3,2,"]


@settings(max_examples=60 * SCALE, deadline=None)
@given(st.integers(0, 2**32), st.sampled_from(["listed", "except"]), st.sampled_from([0, 1, 2]))
# the failures section survives a round trip
def test_the_section_is_read_back_by_the_language(seed: int, form, targets: int) -> None:
    topology = random_topology(seed, Tolerate(links=1, brokers=1))
    if 0 < targets < len(topology.brokers):
        # Failover targets are in priority order, so they must not be sorted.
        topology.takeover = {0: FailoverTargets(tuple(range(targets, 0, -1)), (1,))}
    made = plan(topology)
    table = made.table()
    links = [
        {"id": link.id, **({"from": str(link.tail + 1), "to": str(link.head + 1)} if link.one_way else
         {"between": [str(link.tail + 1), str(link.head + 1)]})}
        for link in topology.links
    ]  # fmt: skip
    head = yaml.safe_dump({"momlint": 1, "brokers": {b.id: None for b in topology.brokers}, "links": links})
    section = "".join(failures_yaml(topology, made.colours, table, form=form))
    (loaded,) = load_source(read_source((head + section).encode(), "a.yaml"))
    assert [p for p in loaded.problems if p.code != "MOM105"] == []
    back = loaded.topology
    assert back is not None
    assert back.tolerate == topology.tolerate
    assert back.takeover == topology.takeover
    assert [(c.name, c.failed_links, c.failed_brokers) for c in back.colours] == [
        (c.name, *c.failure) for c in made.colours
    ]
    assert same(table_of_rows(back.recovery_rows or (), len(back.colours)), table)


@pytest.mark.parametrize(("targets", "written"), [((1,), "{1: 2}"), ((2, 1), "{1: [3, 2]}")])
def test_one_or_several_failover_targets(targets: tuple[int, ...], written: str) -> None:
    topology = triangle()
    topology.takeover = {0: FailoverTargets.shared(*targets)}
    assert f"  takeover: {written}\n" in "".join(failures_yaml(topology, plan(topology).colours, None))


def test_the_failures_section_of_the_triangle() -> None:
    topology = triangle()
    made = plan(topology)
    section = "".join(failures_yaml(topology, made.colours, made.table(), form="listed"))
    assert section.startswith(
        "failures:\n"
        "  tolerate: {links: 1, brokers: 0}\n"
        "  colours:\n"
        "    1: []\n"
        "    2: [1--2]\n"
        "    3: [1--3]\n"
        "    4: [2--3]\n"
        "  recovery:\n"
        "    1:\n"
        "      - {to: 2, via: 2, colours: [1, 3, 4]}\n"
        "      - {to: 3, via: 3, colours: [1, 2, 4]}\n"
        "      - {to: 2, via: 3, colours: [2]}\n"
        "      - {to: 3, via: 2, colours: [3]}\n"
        "    2:\n"
    )


def test_colour_sets_use_the_shorter_form() -> None:
    """Six of the triangle's twelve rows hold in three of four colours."""
    table = plan(triangle()).table()
    assert table.set_sizes.sum() == 24
    assert uses_except(table)
    assert not uses_except(table, "listed")


# -- names -------------------------------------------------------------------------------------------------------

NAMES = st.text(st.characters(codec="utf-8"), min_size=1, max_size=6)


@pytest.mark.slow
@given(st.lists(NAMES, max_size=4))
def test_any_names_survive_a_csv_cell(names: list[str]) -> None:
    assert split_names(" ".join(cell_name(name) for name in names)) == names


@given(
    st.lists(st.one_of(NAMES, st.sampled_from(["null", "~", "no", "010", "1.0", "a: b", "- a", "#", "a #b", "'", ""])))
)
def test_any_names_survive_yaml(names: list[str]) -> None:
    names = [name for name in names if name]
    text = f"a: [{', '.join(yaml_name(name) for name in names)}]\n"
    source = read_source(text.encode(), "a.yaml")
    assert not source.problems
    (document,) = source.documents
    items = document.root.get("a").value.items  # type: ignore[union-attr]
    assert [item.text for item in items] == names
    assert all(item.value is not None for item in items)


@pytest.mark.parametrize(
    "cell", ["1 3 4", "1,3,4", "1;3;4", "1|3|4", " 1 , 3 , 4 ", "[1, 3, 4]", "['1', '3', '4']", '["1","3","4"]']
)
def test_alternative_cell_formats(cell: str) -> None:
    assert split_names(cell) == ["1", "3", "4"]


def test_unusual_names_survive_a_round_trip(tmp_path: Path) -> None:
    topology = make_topology(3, [(0, 1), (0, 2), (1, 2)], Tolerate(links=1))
    topology.brokers = [Broker(name, NOWHERE) for name in ("null", 'a "b", c', "ä\n€")]
    topology.links = [Link(f"link {index}", NOWHERE, link.tail, link.head) for index, link in enumerate(topology.links)]
    made = plan(topology)
    table = made.table()
    names = ["F(1,2)", "x y", "[z]", "'"]
    brokers = [broker.id for broker in topology.brokers]
    for ending in ("csv", "parquet"):
        path = str(tmp_path / f"a.{ending}")
        write_recovery(path, table, brokers, names)
        found = read_recovery(path, brokers, names)
        assert not found.problems
        assert same(found.table, table)
    section = "".join(failures_yaml(topology, made.colours, table))
    assert list(yaml.safe_load(section)["failures"]["recovery"]) == brokers


def test_a_name_that_means_two_links_is_refused() -> None:
    topology = make_topology(3, [(0, 1), (0, 2), (1, 2)], Tolerate(links=1))
    topology.links = [*topology.links, Link("spare", NOWHERE, 0, 1)]
    made = plan(topology)
    with pytest.raises(UsageError, match="scenario 2 cannot be written: `1--2` means more than one"):
        list(failures_yaml(topology, made.colours, None))
    topology.brokers = [Broker("spare", NOWHERE), *topology.brokers[1:]]
    topology.tolerate = Tolerate(brokers=1)
    with pytest.raises(UsageError, match="`spare` means more than one link or broker"):
        list(failures_yaml(topology, plan(topology).colours, None))


# -- CSV from other tools --


def test_csv_positions_are_lines(tmp_path: Path) -> None:
    text = '\ufeffvia;"to";broker;note;colours\r\n2;2;1;"two\r\nlines";1 3\r\n\r\n3;3;1;;2\r\n'
    found = csv(tmp_path, text)
    assert not found.problems
    table = found.table
    assert table.position.tolist() == [2, 5]
    assert (table.broker.tolist(), table.to.tolist(), table.via.tolist()) == ([0, 0], [1, 2], [1, 2])
    assert [table.colours_of(row).tolist() for row in (0, 1)] == [[0, 2], [1]]


def test_an_unknown_name_is_reported_once_at_its_first_line(tmp_path: Path) -> None:
    found = csv(tmp_path, HEADER + "1,2,2,1 9\n1,99,2,1\n1,99,2,9\n3,1,,2\n1,3,3,9\n")
    assert found.problems == [
        RecoveryProblem("MOM102", "scenario `9` is not declared", "declare it under `failures.colours`", 2, 3),
        RecoveryProblem("MOM104", "broker `99` is not declared", "declare it under `brokers:`", 3, 2),
        RecoveryProblem("MOM102", "this line has nothing under `via`", "fill in the value", 5, 1),
    ]
    assert not found.complete
    assert found.table.position.tolist() == [2]
    assert found.table.colours_of(0).tolist() == [0]


def test_similar_names_are_suggested(tmp_path: Path) -> None:
    path = tmp_path / "a.csv"
    path.write_text(HEADER + "london,pariss,paris,blue\n")
    found = read_recovery(str(path), ["london", "paris"], ["blues"])
    assert [p.message for p in found.problems] == [
        "scenario `blue` is not declared; did you mean `blues`?",
        "broker `pariss` is not declared; did you mean `paris`?",
    ]


@pytest.mark.parametrize(
    ("text", "message", "position"),
    [
        ("", "recovery rows lack `broker`, `to`, `via`, `colours`; the columns here are none", 1),
        ("broker,to,colours\n1,2,3\n", "recovery rows lack `via`; the columns here are `broker`, `to`, `colours`", 1),
        ("broker,to,via,to,colours\n", "there are two columns `to`", 1),
        (HEADER + "1,2,2,1\n1,2,2,1,3\n", "this line has 5 fields, but the header has 4", 3),
        (HEADER + '1,2,2,1\n1,"2"x,2,1\n', "this is not CSV: ',' expected after '\"'", 3),
        ("broker,to,via,colours,except\n1,2,2,1,2\n", "a row must have `colours` or `except`, not both", 2),
    ],
)
def test_invalid_csv(tmp_path: Path, text: str, message: str, position: int) -> None:
    found = csv(tmp_path, text)
    assert [(p.code, p.message, p.position) for p in found.problems] == [("MOM102", message, position)]
    assert not found.complete


def test_rows_before_the_mistake_are_kept(tmp_path: Path) -> None:
    assert csv(tmp_path, HEADER + "1,2,2,1\n1,2\n").table.position.tolist() == [2]


def test_csv_in_many_pieces(tmp_path: Path, monkeypatch) -> None:  # type: ignore[no-untyped-def]
    made = plan(random_topology(5, Tolerate(links=1, brokers=1), most=12))
    brokers = [str(index + 1) for index in range(made.overlay.n)]
    table = made.table()
    write_recovery(str(tmp_path / "a.csv"), table, brokers, named(made))
    for limit in ("_CSV_ROWS", "_CSV_TEXT"):
        with monkeypatch.context() as patch:
            patch.setattr(f"momlint.model.recovery.csv.{limit}", 5)
            found = read_recovery(str(tmp_path / "a.csv"), brokers, named(made))
        assert same(found.table, table)
        assert found.table.position.tolist() == list(range(2, table.rows + 2))


def test_csv_in_another_encoding(tmp_path: Path) -> None:
    found = csv(tmp_path, HEADER.encode() + "1,2,2,ä\n".encode("latin-1"))
    assert "is not UTF-8" in found.problems[0].message


def test_missing_file_and_unsupported_extension(tmp_path: Path) -> None:
    (problem,) = read_recovery("nowhere/rows.csv", BROKERS, COLOURS).problems
    assert problem.message == "`nowhere/rows.csv` cannot be read: no such file or directory"
    (problem,) = read_recovery("nowhere/rows.parquet", BROKERS, COLOURS).problems
    assert problem.message == "`nowhere/rows.parquet` cannot be read: no such file or directory"
    (problem,) = read_recovery("rows.xlsx", BROKERS, COLOURS).problems
    assert problem.message == "`rows.xlsx` is neither .csv nor .parquet"
    (tmp_path / "a.parquet").write_bytes(b"this is not what it says it is")
    (problem,) = read_recovery(str(tmp_path / "a.parquet"), BROKERS, COLOURS).problems
    assert "is not valid Parquet" in problem.message


def test_colours_named_twice_in_a_row(tmp_path: Path) -> None:
    found = csv(tmp_path, HEADER + "1,2,2,1 3\n1,3,3,4 2 4\n")
    assert not found.problems
    assert found.repeated.tolist() == [1]
    assert found.table.colours_of(1).tolist() == [1, 3]


def test_empty_cells(tmp_path: Path) -> None:
    found = csv(tmp_path, HEADER + "1,2,2,\n")
    assert found.table.set_sizes.tolist() == [0]
    found = csv(tmp_path, "broker,to,via,colours,except\n1,2,2,,\n")
    assert found.table.set_sizes.tolist() == [4]


# -- Parquet from other tools --

ROWS = {"broker": [1, 1, 2], "to": [2, 3, 1], "via": [2, 3, 1], "colours": [[1, 3, 4], [4, 2, 1], [1]]}


@pytest.mark.parametrize(
    "types",
    [
        {"broker": pa.string(), "colours": pa.list_(pa.string())},
        {"broker": pa.int64(), "colours": pa.list_(pa.int32())},
        {"broker": pa.large_string(), "colours": pa.large_list(pa.large_string())},
        {"broker": pa.dictionary(pa.int8(), pa.string()), "colours": pa.list_(pa.dictionary(pa.int16(), pa.string()))},
        {"broker": pa.string(), "colours": pa.string()},
    ],
)
@pytest.mark.parametrize("options", [{}, {"use_dictionary": False}, {"row_group_size": 2}, {"store_schema": False}])
def test_parquet_from_other_tools(tmp_path: Path, types: dict[str, pa.DataType], options: dict[str, object]) -> None:
    columns: dict[str, pa.Array] = {}
    for name, values in ROWS.items():
        kind = types["colours" if name == "colours" else "broker"]
        if name == "colours":
            plain = pa.array([[str(colour) for colour in colours] for colours in values])
            if kind == pa.string():
                plain = pa.array([" ".join(map(str, colours)) for colours in values])
            elif pa.types.is_integer(kind.value_type):
                plain = pa.array(values)
            elif pa.types.is_dictionary(kind.value_type):
                flat = plain.flatten().dictionary_encode().cast(kind.value_type)
                plain = pa.ListArray.from_arrays(plain.offsets, flat)
            columns[name] = plain if plain.type == kind else plain.cast(kind)
        else:
            columns[name] = pa.array(values).cast(pa.string() if not pa.types.is_integer(kind) else kind)
            if pa.types.is_dictionary(kind):
                columns[name] = columns[name].dictionary_encode()
    found = parquet(tmp_path, pa.table(columns), **options)
    assert not found.problems
    assert found.complete
    assert found.table.broker.tolist() == [0, 0, 1]
    assert [found.table.colours_of(row).tolist() for row in range(3)] == [[0, 2, 3], [0, 1, 3], [0]]
    assert found.table.position.tolist() == [1, 2, 3]
    assert not found.repeated.size


def test_parquet_problems_have_rows(tmp_path: Path) -> None:
    table = pa.table(
        {
            "broker": ["1", "1", None, "9", "2"],
            "to": ["2", "3", "1", "1", "1"],
            "via": ["2", "3", "1", "1", "9"],
            "colours": [["1", "x"], [None, "2"], ["1"], ["1"], ["x"]],
        }
    )
    for size in (2, 100):
        found = parquet(tmp_path, table, row_group_size=size)
        assert [(p.code, p.message, p.position, p.places) for p in found.problems] == [
            ("MOM102", "scenario `x` is not declared", 1, 2),
            ("MOM102", "this row has nothing under `colours`", 2, 1),
            ("MOM102", "this row has nothing under `broker`", 3, 1),
            ("MOM104", "broker `9` is not declared", 4, 2),
        ]
        assert found.table.position.tolist() == [1, 2]
        assert [found.table.colours_of(row).tolist() for row in (0, 1)] == [[0], [1]]


def test_parquet_of_the_wrong_shape(tmp_path: Path) -> None:
    found = parquet(tmp_path, pa.table({"broker": ["1"], "to": ["1"], "colours": [["1"]]}))
    assert found.problems[0].message.startswith("recovery rows lack `via`")
    found = parquet(tmp_path, pa.table({"broker": ["1"], "to": ["2"], "via": ["2"], "colours": [1.5]}))
    assert found.problems[0].message == "column `colours` holds double, not a list of failure scenarios"
    found = parquet(tmp_path, pa.table({"broker": [1.5], "to": ["2"], "via": ["2"], "colours": [["1"]]}))
    assert found.problems[0].message == "column `broker` holds double, not names"


def test_parquet_without_rows_and_with_exceptions(tmp_path: Path) -> None:
    texts, sets = pa.array([], pa.string()), pa.array([], pa.list_(pa.string()))
    found = parquet(tmp_path, pa.table({"broker": texts, "to": texts, "via": texts, "colours": sets}))
    assert not found.problems
    assert found.table.rows == 0
    table = pa.table(
        {
            "broker": ["1"] * 4,
            "to": ["2"] * 4,
            "via": ["2"] * 4,
            "colours": pa.array([None, ["2"], None, ["1"]], pa.list_(pa.string())),
            "except": pa.array([["2", "3"], None, [], ["2"]], pa.list_(pa.string())),
        }
    )
    found = parquet(tmp_path, table)
    assert [p.position for p in found.problems] == [4]
    assert [found.table.colours_of(row).tolist() for row in range(3)] == [[0, 3], [1], [0, 1, 2, 3]]


def test_writing_to_an_unsupported_extension_or_a_missing_folder(tmp_path: Path) -> None:
    table = plan(triangle()).table()
    with pytest.raises(UsageError, match=r"must be .yaml, .csv or .parquet"):
        write_recovery("rows.txt", table, BROKERS, COLOURS)
    for ending in ("csv", "parquet"):
        with pytest.raises(UsageError, match="cannot be written"):
            write_recovery(str(tmp_path / "nowhere" / f"a.{ending}"), table, BROKERS, COLOURS)


@pytest.mark.parametrize("seed", seeds(40))
def test_lines_without_quotes_read_as_the_csv_parser_reads_them(tmp_path: Path, monkeypatch, seed: int) -> None:  # type: ignore[no-untyped-def]
    rng = Random(seed)
    usual = ["1,2,2,1,", "2,1,1,,2", " 1 ,2,2, 1 2 ,", "2,1,1, , "]
    unusual = ["", ",,,,", ",2,2,1,", "1,9,2,1,", "9,2,2,x,", "1,2,2,1,2", '1,2,2,"1\n2",', "1,2", "1,2,2,1,,"]
    lines = rng.choices(usual, k=40)
    for line in rng.sample(unusual, rng.randint(0, 3)):
        lines.insert(rng.randrange(41), line)
    text = "".join(rng.choice(("\n", "\r\n", "\r")) + line for line in lines) + rng.choice(("", "\n"))
    monkeypatch.setattr("momlint.model.recovery.csv._CSV_ROWS", rng.choice((3, 7, 100)))
    plain = csv(tmp_path, ("broker,to,via,colours,except" + text).encode())
    # A quoted header sends every line to the parser.
    parsed = csv(tmp_path, ('"broker",to,via,colours,except' + text).encode())
    assert same(plain.table, parsed.table)
    assert plain.table.position.tolist() == parsed.table.position.tolist()
    assert (plain.problems, plain.complete) == (parsed.problems, parsed.complete)
