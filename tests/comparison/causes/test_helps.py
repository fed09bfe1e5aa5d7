"""Tests that the help of a changed line quotes the base, and keeps what a check without a base shows."""

import re

import pytest

from momlint.comparison.causes.undoing import Undoing
from momlint.report import render
from momlint.report.causes import by_cause
from momlint.source.revisions.hunks import hunks_of
from tests.comparison.estates import PUMPS, change, compared, start_from, text_of
from tests.support.repositories import check

DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{z}{n}":
    for_each: {c: [north, south], z: [a, b, c], n: 1..2}
    cluster: "{c}"
    zone: "{c}-{z}"
    rack: "{z}"    # one copy in each zone
links:
  - from: north
    to: south
    topics: [stock, prices]
topics:
  stock: {publishers: [north], subscribers: [south], arrives_as: north.stock, replicas: 3, min_insync_replicas: 2}
  prices:
    publishers: [north]
    subscribers: [south]
    arrives_as: north.prices
    replicas: 3
    min_insync_replicas: 2
    durable: true
failures:
  tolerate: {zones: 1}
"""
LINK = "  - from: north\n    to: south\n    topics: [stock, prices]\n"
RETURNS = "  returns: {publishers: [north], subscribers: [south], arrives_as: north.returns, replicas: 3}\n"
FLEET = """\
momlint: 1
routing: {product: nats}
brokers:
  "hub-{n}": {for_each: {n: 1..3}, cluster: hub, site: hub}
  "ship-{n}": {for_each: {n: 1..8}}
links:
  - {between: ["ship-*", hub], kind: leaf, durable: true}
topics:
  "log.{n}": {publishers: ["ship-{n}"], subscribers: [hub, "ship-{n}"], replicas: 1, durable: true}
failures:
  tolerate: {sites: 1}
  unprotected: [hub]
"""


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def undoing(old, new, file="topology.yaml"):
    lines = new.splitlines()
    (hunk,) = hunks_of(file, old.splitlines(), lines)
    return Undoing(hunk, lines, lines, hunk.text)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("old", "new", "instruction"),
    [
        ('add: "eu/{n}/"', 'add: "eu/{n}"', 'change `"eu/{n}"` back to `"eu/{n}/"`'),
        ("topic flow/# out 1", "topic flow out 1", "change `flow` back to `flow/#`"),
        ("address works:1883", "address works:1884", "change `works:1884` back to `works:1883`"),
        ("zone: a", "zne: a", "change `zne` back to `zone`"),
        ("n: {n: 1..30}", "n: {n: 1..3}", "change `1..3` back to `1..30`"),
        ("topics: [a, b, c]", "topics: [a, c]", "change `[a, c]` back to `[a, b, c]`"),
        ("topics: [a]", "topics: [a, b]", "change `[a, b]` back to `[a]`"),
        ("- {to: b, durable: true}", "- {to: b}", "change `{to: b}` back to `{to: b, durable: true}`"),
        ("topic t out 1  # x", "topic t out  # x", "change `topic t out` back to `topic t out 1`"),
        ('a:\n  b: 1\n  c: "x #y"  # z\nd:', "a:\n  b: 1\nd:", 'restore `c: "x #y"` after this line'),
        ("a:\n  b: 1\n  c: 2", "a:\n  c: 2", "restore `b: 1` before this line"),
        ("a:\n  b: 1\nc:", "a:\nc:", "restore `b: 1` after this line, indented by 2 spaces"),
        ("a:\n  b: 1", "  b: 1", "restore `a:` before this line, not indented"),
    ],
)
def test_an_instruction_quotes_whole_values(old, new, instruction):
    assert undoing(old, new).instruction() == instruction


def test_a_long_removal_is_cut():
    old = "".join(f"  key{number}: 1\n" for number in range(25))
    listed = undoing(f"a:\n{old}b:", "a:\nb:").with_old_lines("restore it").splitlines()
    assert (listed[:2], listed[-2:]) == (["restore it; the base has:", "key0: 1"], ["key19: 1", "... and 5 more lines"])


def first_block(report):
    return next(block for block in by_cause(report.findings) if block.severity == "error")


def lines_of(block):
    return {(place.file, place.span.start.line) for place in (block, *block.related)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "file", "old", "new", "quoted"),
    [
        (DESIGN, "topology.yaml", '    rack: "{z}"    # one copy in each zone\n', "", 'restore `rack: "{z}"` after'),
        (DESIGN, "topology.yaml", "[stock, prices]", "[stock]", "`[stock, prices]`"),
        (DESIGN, "topology.yaml", "[stock, prices]", "[stock, prcies]", "`prcies`"),
        (DESIGN, "topology.yaml", f"links:\n{LINK}", "", f"the base has:\nlinks:\n{LINK.rstrip()}"),
        (DESIGN, "topology.yaml", "failures:", f"{RETURNS}failures:", "`returns`"),
        (PUMPS, "east.conf", "topic flow/east/# out 1\n", "", "restore `topic flow/east/# out 1` after"),
        (PUMPS, "east.conf", "flow/east/#", "flow/east", "back to `flow/east/#`"),
        (PUMPS, "east.conf", "works:1883", "works:1884", "back to `works:1883`"),
    ],
    ids=["key", "item", "slip", "entry", "new topic", "deployed line", "deployed value", "deployed port"],
)
@pytest.mark.sample(3)
def test_a_base_adds_to_the_plain_block(files, file, old, new, quoted):
    start_from(files if isinstance(files, dict) else {file: files})
    change(file, old, new)
    plain, block = first_block(check()), first_block(compared())
    assert block.is_at_change
    assert quoted in block.help
    assert plain.help in block.help
    assert lines_of(plain) <= lines_of(block)


@pytest.mark.slow
def test_a_removed_last_key_is_shown_in_its_own_entry():
    start_from({"topology.yaml": DESIGN})
    change("topology.yaml", '    rack: "{z}"    # one copy in each zone\n', "")
    block = first_block(compared())
    assert (block.span.start.line, block.label) == (7, "the change removes a line after this one")


@pytest.mark.slow
def test_a_slip_in_a_pattern_quotes_the_whole_pattern():
    start_from({"topology.yaml": FLEET.replace("kind: leaf,", 'kind: leaf, topics: ["log.>", "charts.>"],')})
    change("topology.yaml", '["log.>"', '["lgo.>"')
    assert first_block(compared()).help.startswith('change `"lgo.>"` back to `"log.>"`')


@pytest.mark.slow
def test_an_invalid_requirement_is_undone_first():
    start_from({"topology.yaml": DESIGN.replace("durable: true", "durable: true\n    max_outage: 1h")})
    change("topology.yaml", "durable: true", "durable: false")
    assert first_block(compared()).help.startswith("change `false` back to `true`")


@pytest.mark.slow
def test_the_error_of_a_change_precedes_an_older_one():
    start_from({"topology.yaml": DESIGN.replace("[stock, prices]", "[prices]")})
    change("topology.yaml", "    min_insync_replicas: 2\n", "")
    assert "restore `min_insync_replicas: 2`" in text_of(compared()).partition("= see")[0]


@pytest.mark.slow
def test_a_weaker_promise_quotes_the_removed_line():
    start_from({"topology.yaml": DESIGN})
    change("topology.yaml", "    durable: true\n", "")
    assert "restore `durable: true` after line 20, unless" in text_of(compared())


@pytest.mark.slow
def test_the_streams_of_one_entry_share_a_note():
    start_from({"topology.yaml": FLEET})
    change("topology.yaml", "leaf, durable: true", "leaf")
    (note,) = [finding for finding in compared().findings if finding.code == "MOM857"]
    assert "the streams of `log.1`" in note.message


STORES = """\
momlint: 1
brokers:
  hq:
  hub:
  standby:
  "store-{n}": {for_each: {n: 1..4}, transit: false}
links:
  - [hq, hub]
  - [hq, standby]
  - ["store-*", hub]
  - ["store-*", standby]
  - [hub, standby]
topics:
  prices: {publishers: [hq], subscribers: ["store-*"]}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: [hub, standby]}]
"""


def test_only_the_changed_line_gets_an_annotation():
    start_from({"topology.yaml": STORES})
    change("topology.yaml", '  - ["store-*", standby]\n', "")
    annotations = re.findall(r"^::error file=topology.yaml,line=(\d+)", render("github", compared()).text, re.MULTILINE)
    assert annotations == ["11"]
