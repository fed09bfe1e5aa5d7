"""Tests the key `partitions`: the numbers in the written files, and their comparison with the design."""

import re
from pathlib import Path

import pytest

from tests.deployments.designs.round_trip import check, round_trip
from tests.tools.compose.designs import render

ENDS = "publishers: [east], subscribers: [west]"


def design(*entries, product="kafka", kind="identity"):
    head = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: [east, west]\n"
    head += f"links: [{{from: east, to: west, kind: {kind}}}]\n"
    return head + "topics:\n" + "".join(f"  {entry}\n" for entry in entries)


def created(cluster):
    plan = Path("deploy", cluster, "plan.txt").read_text()
    return {name: int(count) for name, count in re.findall(r"(?m)^topic (\S+) partitions=(\d+)", plan)}


def test_the_narrowest_entry_decides_for_a_topic_and_its_mirror():
    text = design(
        f'"orders-?": {{{ENDS}, partitions: 12}}',
        f"orders-a: {{{ENDS}, partitions: 1}}",
        "orders-b: {publishers: [east], subscribers: [west]}",
        f"stock: {{{ENDS}}}",
    )
    trip = round_trip(text, Path.cwd())
    assert (trip.outcome, trip.details) == ("confirmed", ())
    assert created("east") == {"orders-a": 1, "orders-b": 12, "stock": 1}
    assert created("west")["orders-b"] == 12
    assert "num.partitions=12" in trip.files["east/east.properties"].splitlines()


@pytest.mark.parametrize(
    ("key", "file", "old"),
    [("orders", "plan.txt", "partitions=6"), ('"orders-?"', "east.properties", "num.partitions=6")],
)
def test_another_number_in_the_files_fails_at_its_line(key, file, old):
    assert round_trip(design(f"{key}: {{{ENDS}, partitions: 6}}"), Path.cwd()).outcome == "confirmed"
    path = Path("deploy/east", file)
    text = path.read_text()
    path.write_text(text.replace(old, old.replace("6", "3")))
    (finding,) = (finding for finding in check(Path.cwd()).findings if finding.severity == "error")
    assert "has 3 partitions instead of 6" in finding.message
    assert (Path(finding.file).name, finding.span.start.line) == (file, text[: text.index(old)].count("\n") + 1)


@pytest.mark.parametrize("fewer", [", partitions: 4", ""])
def test_partitions_can_only_grow(run, fewer):
    for count in (3, 6):
        assert render(run, design(f"orders: {{{ENDS}, partitions: {count}}}")).code == 0
    result = render(run, design(f"orders: {{{ENDS}{fewer}}}"))
    assert result.code == 1
    assert "write `partitions: 6`" in result.out + result.err
    assert created("east") == {"orders": 6}


def test_the_wildcards_of_a_cluster_share_one_number(run):
    result = render(run, design(f'"a?": {{{ENDS}, partitions: 2}}', f'"b?": {{{ENDS}, partitions: 3}}'))
    assert result.code == 1
    assert "topology.yaml:6:" in result.out + result.err


def test_another_product_has_no_partitions():
    Path("topology.yaml").write_text(design(f"orders: {{{ENDS}, partitions: 2}}", product="rabbitmq", kind="shovel"))
    messages = [finding.message for finding in check(Path.cwd()).findings]
    assert "`partitions` cannot apply: it is only for `kafka`" in messages
