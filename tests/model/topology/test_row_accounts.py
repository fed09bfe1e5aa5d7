"""Each row is checked, reported or counted, in a small table and in a large one alike."""

from pathlib import Path

import pytest

from momlint.model.topology.short_forms import row_values
from tests.checking.large_tables.comparing import check_file, differences
from tests.support.repositories import write

pytestmark = pytest.mark.usefixtures("empty_folder")

GROUPED = 'for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", kind: identity, topics: ["{name}"]'
TOPIC = 'for_each: topics.csv, topic: "{name}", publishers: [a], subscribers: ["{to}"]'
NAMES = [f"t{number}" for number in range(6)]


def write_tables(*, allow=(), topics=(), link=GROUPED, topic=TOPIC, brokers="[a, b, c]"):
    """Write six sound topics. The further rows start at line 6 of each table."""
    allow_rows, topic_rows = [f"a,b,{name},on" for name in NAMES], [f"{name},b,gold,x" for name in NAMES]
    write(
        {
            "topology.yaml": f"momlint: 1\nrouting: {{product: kafka}}\nbrokers: {brokers}\nlinks:\n  - {{{link}}}\n"
            f"topics:\n  all: {{{topic}}}\n",
            "allow.csv": "\n".join(["from,to,name,state", *allow_rows[:4], *allow, *allow_rows[4:], ""]),
            "topics.csv": "\n".join(["name,to,level,note", *topic_rows[:4], *topics, *topic_rows[4:], ""]),
        }
    )


def located(report):
    return [(finding.code, finding.file, finding.span.start.line) for finding in report.findings]


def unselected(report):
    return [subject for limit in report.proof.limits if limit.name == "unselected-rows" for subject in limit.subjects]


def both_reports():
    """Return the ordinary report and that of the classes, which must agree."""
    different, by_class = differences(units_per_slice=1, engine="graph")
    assert (different, by_class.proof.without_classes) == ({}, ())
    return check_file(engine="graph"), by_class


@pytest.mark.slow
def test_the_rows_of_links_that_no_entry_selects_are_counted():
    write_tables(allow=[f"a,c,old{number},off" for number in range(3)], link=f'{GROUPED}, where: {{state: "on"}}')
    for report in both_reports():
        assert (report.verdict.status.value, unselected(report)) == ("proved", ["3 rows of `allow.csv`"])


@pytest.mark.slow
def test_an_unselected_row_counts_once_for_each_topic_of_its_class_and_for_an_anchor():
    rows = ["t0,b,none,x", *(f"u{number},b,none,x" for number in range(4)), "u3,b,none,x"]
    write_tables(topics=rows, topic=f"{TOPIC}, where: {{level: gold}}")
    for report in both_reports():
        assert unselected(report) == ["6 rows of `topics.csv`"]


@pytest.mark.slow
def test_a_row_without_a_link_is_counted_unless_another_entry_uses_it():
    links = (
        'for_each: links.csv, from: a, to: "{to}", kind: identity}\n  - {for_each: links.csv, from: a, to: "{backup}"'
    )
    write_tables(link=links + ', id: "{id}", kind: identity')
    write({"links.csv": "id,to,backup\nx,b,\ny,,c\nz,,\n"})
    for report in both_reports():
        assert unselected(report) == ["1 row of `links.csv`"]


@pytest.mark.slow
def test_the_rows_that_except_removes_are_counted():
    brokers = '{a: {}, "{id}": {for_each: sites.csv, except: [c]}}'
    write_tables(allow=["a,c,t0,on", "a,c,t1,on"], brokers=brokers)
    write({"sites.csv": "id\nb\nc\n"})
    for report in both_reports():
        assert sorted(unselected(report)) == ["1 row of `sites.csv`", "2 rows of `allow.csv`"]


def test_a_topic_that_except_removes_is_counted():
    write_tables(topics=["old,c,gold,x"], topic=f"{TOPIC}, except: [c]")
    assert unselected(check_file(engine="graph")) == ["1 row of `topics.csv`"]


@pytest.mark.slow
@pytest.mark.parametrize("row", [",,secret,on", "a,,secret,on", ",b,secret,on"])
def test_a_filter_below_merged_cells_is_reported(row):
    write_tables(allow=[row])
    for report in both_reports():
        assert (located(report), report.verdict.status.value) == ([("MOM113", "allow.csv", 6)], "failed")


def test_a_topic_without_a_mirror_needs_no_link():
    link = 'for_each: topics.csv, group_by: [to], from: a, to: "{to}", kind: identity, topics: ["{name}"]'
    write_tables(topics=["local,,gold,x"], link=link, topic=TOPIC.replace('"{to}"', "a"))
    assert "MOM113" not in {code for code, _, _ in located(check_file(engine="graph"))}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tables", "file"),
    [
        ({"topics": ["late,b,#N/A,x"], "topic": f"{TOPIC}, where: {{level: gold}}"}, "topics.csv"),
        ({"allow": ["a,b,late,#REF!"], "link": f'{GROUPED}, where: {{state: "on"}}'}, "allow.csv"),
    ],
)
def test_an_error_value_does_not_deselect_a_row(tables, file):
    write_tables(**tables)
    for report in both_reports():
        assert (located(report), report.verdict.status.value) == ([("MOM102", file, 6)], "failed")


@pytest.mark.slow
def test_an_error_value_does_not_matter_if_another_condition_rejects_its_row():
    write_tables(topics=["late,b,#N/A,draft"], topic=f"{TOPIC}, where: {{level: gold, note: x}}")
    for report in both_reports():
        assert (report.verdict.status.value, unselected(report)) == ("proved", ["1 row of `topics.csv`"])


def test_a_row_that_the_loader_loses_ends_the_proof(monkeypatch):
    write_tables()
    model = row_values._RowReader.__init__

    def losing(reader, *arguments):
        model(reader, *arguments)
        reader._distinct.popitem()

    monkeypatch.setattr(row_values._RowReader, "__init__", losing)
    report = check_file(engine="graph")
    assert [finding.code for finding in report.findings] == ["MOM902"]


@pytest.mark.slow
@pytest.mark.parametrize("rows", [["name,to,level,note"], [",,,only a note"], [f"t0,b,gold,{'y' * 140_000}"]])
def test_a_repeated_header_and_unused_cells_change_nothing(rows):
    write_tables(topics=rows)
    for report in both_reports():
        assert (located(report), report.verdict.status.value, report.summary.topics) == ([], "proved", 6)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("t4,b", "\x1b[32mt4,b", "U+001B"),
        ("t4,b", f"{'t' * 140_000},b", "more than 131,072 characters"),
        ("t4,b,gold,x", 't4,b,gold,"the \\"main\\" feed"', "backslash"),
        ("name,to,level,note", "Exported,2027-01-04,,\nname,to,level,note", "no column"),
    ],
    ids=["control character", "long cell", "escaped quote", "title"],
)
def test_a_table_of_any_size_gets_the_same_refusal(old, new, said):
    write_tables()
    Path("topics.csv").write_text(Path("topics.csv").read_text().replace(old, new))
    small, large = check_file(engine="graph"), check_file(units_per_slice=1, engine="graph")
    errors = [[finding for finding in report.findings if finding.severity == "error"] for report in (small, large)]
    assert errors[0] == errors[1]
    assert said in errors[0][0].message + errors[0][0].help


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("delimiter", "rate", "expected"),
    [
        (";", "1.000/min", "write `1000/min` for thousands, or `1.0000/min` for decimals"),
        ("\t", "1,000/min", "write `1000/min` for thousands, or `1,0000/min` for decimals"),
        (";", "0,5/min", "proved"),
        (",", "1.000/min", "proved"),
        (";", "1000/min", "failed"),
    ],
)
def test_a_rate_has_the_marks_of_any_other_number(delimiter, rate, expected):
    link = "{from: a, to: b, durable: true, backlog: {max_messages: 10000}}"
    topic = 'topic: "{name}", publishers: [a], subscribers: [b], durable: true, max_outage: 8h, rate: "{rate}"'
    write(
        {
            "topology.yaml": f"momlint: 1\nrouting: {{product: mosquitto}}\nbrokers: [a, b]\nlinks: [{link}]\n"
            f"topics: {{logs: {{for_each: logs.csv, {topic}}}}}\n",
            "logs.csv": f"name{delimiter}rate\nlog/engine{delimiter}{rate}\n",
        }
    )
    report = check_file(engine="graph")
    assert expected in (report.verdict.status.value, *(finding.help for finding in report.findings))


@pytest.mark.parametrize(
    ("keys", "number"),
    [("rate: 1,200/min", "1200/min"), ("max_hops: 1,000,500, tags: [x]", "1000500")],
)
def test_a_thousands_comma_in_braces_is_named(keys, number):
    write_tables(topic=f"{TOPIC}, {keys}")
    helps = [finding.help for finding in check_file().findings]
    assert any(help_.startswith(f"write `{number}` without a thousands separator") for help_ in helps)


@pytest.mark.parametrize("file", ["registry.yaml", "topics.json"])
def test_a_registry_in_another_format_is_told_the_formats(file):
    write_tables(topic=TOPIC.replace("topics.csv", file))
    assert "a CSV or Parquet file" in "".join(finding.message for finding in check_file().findings)
