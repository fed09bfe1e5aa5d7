"""A warning about a topology's input turns no check off: a broken requirement beside it still fails the run."""

import json
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

import momlint

RULES = Path(__file__).parents[2] / "rules"


class Mistake(NamedTuple):
    """The code of a warning, and what causes it: one entry for some sections, further sections, and ``rows.csv``."""

    code: str
    broker: str = ""
    link: str = ""
    topic: str = ""
    rest: str = ""
    rows: str = ""
    only: str = ""


_FROM_ROWS = '"shop-{n}": {for_each: rows.csv, site: "{site}"}'
_TOLERATE = "tolerate: {brokers: 1, among: [hub-2]}"
MISTAKES = {
    "no version": Mistake("MOM102"),
    "idle key": Mistake("MOM102", rest="closed: true"),
    "idle pattern": Mistake("MOM102", only="routed"),
    "invalid release": Mistake("MOM102", broker="old: {version: newest}", only="bridged"),
    "range in a name": Mistake("MOM102", broker='"shop-{1..3}":'),
    "mistyped range": Mistake("MOM102", broker='"shop-{n}": {for_each: {n: [1-3]}}'),
    "missing comma": Mistake("MOM102", broker='"shop-{n}": {for_each: {n: [eu us, ap]}}'),
    "unbound in a broker": Mistake("MOM102", broker='"shop-{n}": {for_each: {n: 1..2}, site: "{m}"}'),
    "unbound in a link": Mistake("MOM102", link='{from: "hub-{n}", to: sink, id: "{n}-{m}"}'),
    "unbound in a topic": Mistake("MOM102", topic='"t/{n}/{m}": {publishers: [hq], subscribers: ["hub-{n}"]}'),
    "one id for two links": Mistake("MOM105", link='{id: feed, from: "hub-*", to: sink}'),
    "one id in two rows": Mistake("MOM105", link='{id: feed, from: "hub-{n}", to: sink, for_each: [{n: 1}, {n: 2}]}'),
    "id of another entry": Mistake("MOM105", link="{id: main, from: hub-1, to: sink}"),
    "id like a name": Mistake("MOM105", link='{id: "hq->hub-1", from: hub-1, to: sink}'),
    "parallel links": Mistake("MOM105", link="{from: hq, to: sink}"),
    "unused suppression": Mistake("MOM109", broker="idle:  # momlint: ignore[MOM105]"),
    "ambiguous variable": Mistake(
        "MOM110", broker="a-x-y-1:\n  a-x-z-1:\n  b-x-y-1:\n  b-x-z-1:", link='["a-{t}-*", "b-{t}-*"]'
    ),
    "unshared variable": Mistake("MOM111", broker='"shop-{r}": {for_each: {r: 1..2}}', link='["shop-{r}", "hub-{s}"]'),
    "repeated row": Mistake(
        "MOM112", link='{from: "{h}", to: sink, latency_ms: "{ms}", for_each: [{h: hub-1, ms: 1}, {h: hub-1, ms: 2}]}'
    ),
    "commented row": Mistake("MOM113", broker=_FROM_ROWS, rows="n,site\n1,eu\n# 2,eu\n3,eu\n"),
    "error value": Mistake("MOM113", broker=_FROM_ROWS, rows="n,site\n1,eu\n#REF!,eu\n"),
    "ditto marks": Mistake("MOM113", broker=_FROM_ROWS, rows='n,site\n1,eu\n2,"\n3,"\n'),
    "missed cell": Mistake("MOM113", broker=_FROM_ROWS, link="[hq, {site: eu}]", rows="n,site\n1,eu\n2,EU\n"),
    "list of topics": Mistake(
        "MOM113", topic='"{t}": {for_each: rows.csv, publishers: [hq], subscribers: [sink]}', rows='t,n\n"a, b",1\n'
    ),
    "no subscriber": Mistake("MOM201", topic="idle: {publishers: [hq]}", only="routed"),
    "no publisher": Mistake("MOM202", topic="idle: {subscribers: [hq]}", only="routed"),
    "isolated broker": Mistake("MOM203", broker="idle:", only="routed"),
    "two parts": Mistake("MOM204", broker="x:\n  y:", link="[x, y]", only="routed"),
    "empty key": Mistake("MOM205", rest="failures: {tolerate: }"),
    "idle exception": Mistake("MOM205", link='{from: {name: "hub-*", except: [hq]}, to: sink}'),
    "link to itself": Mistake("MOM205", link='["hub-{n}", "hub-{n}"]'),
    "route to itself": Mistake("MOM205", topic='"t/{n}": {publishers: ["hub-{n}"], subscribers: ["hub-{n}"]}'),
    "only exclusions": Mistake(
        "MOM205", link="{from: hub-1, to: sink, topics: [{filter: x, deny: true}]}", only="bridged"
    ),
    "own target": Mistake("MOM205", rest=f'failures: {{{_TOLERATE}, takeover: {{"hub-{{n}}": ["hub-{{n}}"]}}}}'),
    "idle takeover": Mistake("MOM205", rest=f"failures: {{{_TOLERATE}, takeover: {{hq: [hub-1]}}}}"),
    "idle unprotected": Mistake("MOM205", rest="failures: {unprotected: [sink]}"),
    "other product": Mistake("MOM206", broker="other: {kind: kafka}"),
    "other wildcard": Mistake("MOM806", link='{from: hub-1, to: sink, topics: ["a.>"]}', only="bridged"),
}
#: Each broken requirement, with the kind of its topology and the code of its finding.
BROKEN = {
    "unreachable": ("routed", "{publishers: [sink], subscribers: [hq]}", "MOM301"),
    "undelivered": ("bridged", "{publishers: [sink], subscribers: [hq]}", "MOM803"),
    "forbidden": ("bridged", "{publishers: [hq], never: [sink]}", "MOM819"),
}
CASES = [(name, fault) for name in MISTAKES for fault in BROKEN if MISTAKES[name].only in ("", BROKEN[fault][0])]


def topology(name, kind, requirement):
    mistake = MISTAKES[name]
    lines = [] if name == "no version" else ["momlint: 1"]
    if kind == "bridged":
        lines.append("routing: {product: mosquitto}")
    elif name == "idle pattern":
        lines.append('routing: {protocol: shortest-path, tables: {hq: {hub-1: ["shop-*"]}}}')
    lines += ["brokers:", "  hq:", "  sink:", "  hub-1:", "  hub-2:", f"  {mistake.broker}"]
    lines += ["links:", "  - {id: main, from: hq, to: sink}", '  - {from: hq, to: "hub-*"}']
    if mistake.link:
        lines.append(f"  - {mistake.link}")
    return "\n".join([*lines, "topics:", f"  orders: {requirement}", f"  {mistake.topic}", mistake.rest, ""])


@pytest.mark.parametrize(("name", "fault"), CASES)
@pytest.mark.sample(13)
def test_a_broken_requirement_beside_a_warning_fails_the_run(name, fault, run, tmp_path, monkeypatch):
    kind, requirement, code = BROKEN[fault]
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(topology(name, kind, requirement), encoding="utf-8")
    Path("rows.csv").write_text(MISTAKES[name].rows, encoding="utf-8")
    ran = run("check", "topology.yaml", "--format", "json")
    found = {(finding["code"], finding["severity"]) for finding in json.loads(ran.out)["findings"]}
    assert (code, "error") in found, found
    assert MISTAKES[name].code in dict(found), found  # It is an error too if it puts a requirement in doubt.
    assert ran.code == 1


def test_each_rule_that_warns_about_input_has_a_mistake_here():
    files = [*RULES.glob("input/*.yaml"), *RULES.glob("topology/*.yaml")]
    rules = [yaml.safe_load(file.read_text(encoding="utf-8")) for file in files]
    warning = {rule["code"] for rule in rules if rule["severity"] == "warning"}
    assert warning
    assert warning <= {mistake.code for mistake in MISTAKES.values()}


def test_the_links_that_share_an_id_are_checked_and_no_colour_can_mean_just_one():
    text = topology("one id for two links", "bridged", "{publishers: [hub-2], never: [sink]}")
    assert "MOM819" in {finding.code for finding in momlint.check_text(text).findings}
    assert "MOM108" in {finding.code for finding in momlint.check_text(text + "colours: {down: [feed]}\n").findings}


@pytest.mark.parametrize(
    ("cell", "is_list"),
    [
        *((cell, True) for cell in ("a/x, b/y", "a;b", "a/x|b/y", "a | b", "a\nb", "a/x b/x", "a.x and a.y")),
        *((cell, False) for cell in ("a/north east", "a/north east/x", "St. Ives", "(a|b)", "a|b", "1,5")),
    ],
)
def test_a_cell_that_lists_topics_withholds_the_proof(cell, is_list):
    entry = f"{{for_each: [{{t: {json.dumps(cell)}}}], publishers: [a], subscribers: [b]}}"
    report = momlint.check_text(f'momlint: 1\nbrokers: [a, b]\nlinks: [[a, b]]\ntopics:\n  "{{t}}": {entry}\n')
    assert ("MOM113" in {finding.code for finding in report.findings}) == is_list
    assert (report.verdict.status is momlint.Status.PROVED) != is_list
