"""The rows of a DataFrame have no number and no order. These tests pass them as the driver does, without Spark."""

import os

import pytest

import momlint
from momlint.source.parquet_table import Columns, GivenTable
from tests.checking.large_tables.comparing import check_file, outcome_of
from tests.checking.large_tables.local_executors import LocalExecutors
from tests.run.workers.reports import rendered
from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

TOPICS = 'topics: {all: {for_each: t.csv, topic: "{name}", publishers: [a], subscribers: ["{to}"]}}'


def check_with(body, header, rows, *, product="mosquitto", **options):
    """Check a file in which the table `registry.t` replaces `t.csv`."""
    write({"topology.yaml": f"momlint: 1\nrouting: {{product: {product}}}\n{body}\n"})
    columns = Columns("t.csv", header.split(","), (), frame="registry.t")
    table = GivenTable(columns, None if rows is None else [row.split(",") for row in rows])
    return check_file(tables={os.path.realpath("t.csv"): table}, engine="graph", **options)


def test_a_finding_names_the_table_and_the_cells_of_its_row():
    write({"t.csv": "name,to\noutdated,b\n"})
    body = f"brokers: [a, b, c]\nlinks: [{{from: a, to: b}}]\n{TOPICS}"
    rows = [*(f"t{number},b" for number in range(5)), "t2x,c", "t2x,c"]
    report = check_with(body, "name,to", rows)
    (finding,) = (finding for finding in report.findings if finding.severity == "error")
    assert (finding.code, finding.file) == ("MOM803", "registry.t[name=t2x, to=c]")
    assert rendered(check_with(body, "name,to", rows[::-1])) == rendered(report)
    by_class = check_with(body, "name,to", rows, units_per_slice=1)
    assert (outcome_of(by_class), by_class.proof.without_classes) == (outcome_of(report), ())
    assert rendered(check_with(body, "name,to", rows, units_per_slice=1, executors=LocalExecutors())) == rendered(
        by_class
    )


def test_the_name_of_a_row_has_no_secret():
    body = 'brokers: {"{id}": {for_each: t.csv, address: "{url}", site: "{token}", transit: "{transit}"}}'
    report = check_with(body, "id,url,token,transit", ["a,mqtt://joe:hunter2secret@host,k3yk3yk3y,maybe"])
    output = "".join(rendered(report).values())
    assert "registry.t[id=a" in output
    assert "hunter2secret" not in output
    assert "k3yk3yk3y" not in output


@pytest.mark.parametrize(("rows", "message"), [([], "`registry.t` has no rows"), (None, "more than 100,000 rows")])
def test_a_table_that_the_loader_cannot_take_is_named(rows, message):
    report = check_with(f"brokers: [a]\n{TOPICS}", "name,to", rows)
    assert message in report.findings[0].message


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("filters", "rows", "is_refused"),
    [
        ('{filter: "{name}", deny: "{more}"}', ["b,s/#,false", "b,s/secret,true"], True),
        ('{filter: "{name}", deny: "{more}"}', ["b,s/one,false", "b,s/one,true"], True),
        ('{filter: "{name}", add: "eu/{more}/"}', ["b,s/+/x,one", "b,s/y/+,two"], True),
        ('{filter: "{name}", deny: "{more}"}', ["b,s/#,false", "b,t/secret,true"], False),
        ('{filter: "{name}", deny: "{more}"}', ["b,s/#,false", "c,s/secret,true"], False),
        ('{filter: "{name}", deny: "{more}"}', ["b,s/#,false", "b,s/one,false"], False),
        ('{filter: "{name}/{more}", deny: true}, "{name}/#"', ["b,s,x", "b,t,x"], False),
        ('{filter: "{name}/{more}", deny: true}, "{name}/#"', ["b,s,x", "b,s,y"], True),
    ],
)
def test_filters_whose_order_could_matter_are_refused(filters, rows, is_refused):
    link = f'{{for_each: t.csv, group_by: [to], from: a, to: "{{to}}", topics: [{filters}]}}'
    report = check_with(f"brokers: [a, b, c]\nlinks: [{link}]", "to,name,more", rows)
    errors = [finding.reason for finding in report.findings if finding.severity == "error"]
    assert errors == ["unordered-filters"] * is_refused


@pytest.mark.parametrize(("targets", "reasons"), [('"hub-*"', ["unordered-targets"]), ("hub-2, hub-3", [])])
def test_standbys_in_the_order_of_rows_are_refused(targets, reasons):
    link = f"{{from: a, to: hub-1, alternatives: {{hub-1: [{targets}]}}}}"
    report = check_with(f'brokers: {{a: {{}}, "hub-{{n}}": {{for_each: t.csv}}}}\nlinks: [{link}]', "n", "123")
    assert [finding.reason for finding in report.findings if finding.severity == "error"] == reasons


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--table", "registry.t"], "--table takes FILE=TABLE"),
        (["--table", "t.csv=a", "--table", "t.csv=b"], "replaced twice"),
        (["--table", "t.csv=a", "--runner", "process"], "--table needs Spark"),
        (["--table", "t.csv=a", "--base", "HEAD"], "cannot be used with --base"),
        (["--table", "t.csv=a", "--fix"], "cannot be used with --base, --certificate or --fix"),
        (["--table", "t.csv=a", "--diff"], "cannot be used with --base, --certificate or --fix"),
    ],
)
def test_a_wrong_use_of_the_option_is_refused(arguments, message, capsys):
    write({"topology.yaml": f"momlint: 1\nbrokers: [a]\n{TOPICS}\n"})
    assert run("check", "topology.yaml", *arguments)[0] == 2
    assert message in capsys.readouterr().err


def test_tables_need_a_session():
    with pytest.raises(momlint.UsageError, match="pass `spark`"):
        momlint.check("topology.yaml", tables={"t.csv": "registry.t"})
