"""Each test is a way in which a class or a slice could prove too much. The ordinary check gives the expected result."""

import json
from pathlib import Path

import pytest

from momlint.checking.large_tables.slices import ClassIndex, Slice
from tests.checking.large_tables.comparing import check_file, differences
from tests.support.repositories import write

pytestmark = pytest.mark.usefixtures("empty_folder")

LINKS = '{for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", KIND topics: [FILTERS]}'
ENTRY = 'for_each: topics.csv, topic: "{name}", publishers: ["{from}"], subscribers: ["{to}"], never: ["{never}"]'


def write_estate(topics=(), allow=(), *, kind="kind: identity,", filters='"{name}"', keys="", more="", **sections):
    """Write a Kafka design in which `a` sends six plain topics to `b`. The further rows lie between theirs.

    The first and the last rows are anchors, and the further rows are not.
    """
    routing = sections.get("routing", "{product: kafka}")
    link = LINKS.replace("KIND", kind).replace("FILTERS", filters)
    topic_rows = [f"plain{number},a,b,,std" for number in range(6)]
    allow_rows = [f"a,b,plain{number}" for number in range(6)]
    write(
        {
            "topology.yaml": f"momlint: 1\nrouting: {routing}\nbrokers: [a, b, c]\n"
            f"links:\n  - {link}\n{sections.get('links', '')}"
            f"topics:\n  std: {{{ENTRY}, where: {{level: std}}, {keys}}}\n{more}",
            "topics.csv": "\n".join(["name,from,to,never,level", *topic_rows[:4], *topics, *topic_rows[4:], ""]),
            "allow.csv": "\n".join(["from,to,name", *allow_rows[:4], *allow, *allow_rows[4:], ""]),
        }
    )


def by_class(status, units_per_slice=1):
    """Return the report of the check by class, which must agree with the ordinary check, and have a status."""
    different, report = differences(units_per_slice=units_per_slice, engine="graph")
    assert (different, report.proof.without_classes) == ({}, ())
    assert report.verdict.status.value == status
    return report


def located(report):
    return [(finding.code, finding.file, finding.span.start.line) for finding in report.findings]


def codes(report):
    return {finding.code for finding in report.findings if finding.severity != "note"}


@pytest.mark.slow
def test_counts_are_multiplied_and_a_written_entry_counts_once():
    write_estate(
        [f"t{number},a,b,c,std" for number in range(5)],
        [f"a,b,{name}" for name in ("t0", "t1", "t2", "t3", "t4", "audit")],
        more="  audit: {publishers: [a], subscribers: [b]}\n",
    )
    report = by_class("proved")
    assert (report.summary.topics, report.proof.required_routes) == (12, 12)
    assert sorted(entry.alike for entry in report.verdict.requirements) == [1, 1, 1, 1, 3, 5]
    assert list(report.proof.claims.values()) == [5]


@pytest.mark.slow
def test_never_applies_in_the_failures_of_every_level():
    write_estate(
        ["s/secret,a,a,c,std", "core,a,b,,gold"],
        ["a,b,core"],
        kind="",
        routing="{protocol: relay}",
        links='  - {from: b, to: c, alternatives: {b: [a]}, topics: ["s/#"]}\n',
        more=f"  gold: {{{ENTRY}, where: {{level: gold}}, tolerate: {{brokers: 1}}}}\n",
    )
    assert "MOM819" in codes(by_class("failed"))


@pytest.mark.slow
def test_a_wide_arrival_name_meets_the_other_stem():
    # `eu.orders` reaches `b` twice, and only the subscription `*.orders` gets it there.
    topics = ["one,c,b,,std", "two,c,a,,std", "orders,a,b,,std", "eu.orders,c,a,,std"]
    allow = ["c,b,one", "c,a,two", "a,b,orders", "c,b,eu.orders", "c,a,eu.orders", "a,b,c.eu.orders"]
    write_estate(topics, allow, kind="", keys='arrives_as: "*.{name}"')
    expected = check_file().verdict.status.value
    assert expected != "proved"
    assert "MOM804" in codes(by_class(expected))


@pytest.mark.slow
def test_a_misspelt_never_is_compared_with_the_filters_of_other_stems():
    write_estate(["plant.alarm,a,a,b,std", "plant.other,a,a,b,std"], ["a,b,plant.alarms"])
    assert ("MOM834", "topics.csv", 6) in located(by_class("failed"))


@pytest.mark.slow
def test_an_alias_inside_a_stem_makes_another_class():
    names = "orders.all.t1", "orders.b.t2"
    write_estate(
        [f"{name},a,b,,std" for name in names],
        [f"a,b,{name}" for name in names],
        kind="",
        keys='arrives_as: "a.{name}"',
    )
    assert [entry.line for entry in by_class("failed", 100).verdict.requirements if entry.state == "fails"] == [7]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["t.replica", "__t", "mm2-t.internal", "private.t"])
def test_a_hidden_or_written_exclusion_makes_another_class(name):
    filters = '{filter: "private.*", deny: true}, "{name}"' if name == "private.t" else '"{name}"'
    write_estate([f"{name},a,b,,std"], [f"a,b,{name}"], filters=filters)
    assert [entry.line for entry in by_class("failed", 100).verdict.requirements if entry.state == "fails"] == [6]


@pytest.mark.slow
def test_a_link_forwards_nothing_more_in_a_slice_without_its_rows():
    filters = '{filter: "private.*", deny: true}, "{name}"'
    write_estate(["secret,a,b,c,std", "public,a,c,,std"], ["a,b,secret", "a,c,public"], filters=filters)
    by_class("proved")


@pytest.mark.slow
def test_a_slice_of_listed_names_does_not_check_their_duplicates():
    allow = [f"{ends},{name}" for name in ("old1", "old2") for ends in ("a,b", "a,c", "c,b")]
    write_estate(allow=allow)
    assert codes(by_class("proved")) == {"MOM805"}


@pytest.mark.slow
def test_a_listed_name_without_a_topic_can_loop():
    write_estate(["back,b,a,,std"], ["b,a,back", "a,b,debug", "b,a,debug"])
    assert "MOM801" in codes(by_class("not-proved"))


@pytest.mark.slow
@pytest.mark.parametrize(("topics", "expected"), [(["logs.web,a,b,,std"], set()), ([], {"MOM805"})])
def test_a_written_filter_is_unused_only_if_every_slice_says_so(topics, expected):
    write_estate([*topics, "t,a,b,c,std"], ["a,b,t"], filters='"{name}", "logs.*"')
    assert codes(by_class("proved")) == expected


@pytest.mark.parametrize(("topics", "expected"), [(["t,c,b,,std"], set()), ([], {"MOM503"})])
def test_a_scenario_is_empty_only_if_every_slice_says_so(topics, expected):
    links = '  - {from: c, to: b, kind: identity, topics: ["t*"]}\n' * bool(topics)
    write_estate(topics, links=links, more="failures: {colours: {normal: [], down: [a]}}\n")
    assert codes(by_class("failed" if expected else "proved")) == expected


def test_parallel_federation_links_are_compared_in_every_class():
    rows = [f"{link},t{number}" for number in range(5) for link in "xy" if (link, number) != ("y", 2)]
    link = '{for_each: allow.csv, group_by: [id], id: "{id}", from: a, to: b, kind: federation, topics: ["{name}"]}'
    write(
        {
            "topology.yaml": f"momlint: 1\nrouting: {{product: rabbitmq}}\nbrokers: [a, b]\nlinks: [{link}]\n"
            "topics: {t0: {publishers: [a], subscribers: [b]}}\n",
            "allow.csv": "\n".join(["id,name", *rows, ""]),
        }
    )
    assert "MOM206" in codes(by_class("failed"))


@pytest.mark.slow
def test_each_topic_of_a_failing_class_gets_its_own_finding():
    write_estate([f"t{number},a,c,,std" for number in range(3)])
    report = by_class("failed", 100)
    assert [entry.line for entry in report.verdict.requirements if entry.state == "fails"] == [6, 7, 8]
    assert located(report) == located(check_file())


@pytest.mark.slow
def test_each_leaking_topic_is_named_beside_an_input_error():
    names = [f"t{number}" for number in range(3)]
    write_estate([*(f"{name},a,a,b,std" for name in names), "typo,a,bb,,std"], [f"a,b,{name}" for name in names])
    report = by_class("failed", 100)
    assert [entry.line for entry in report.verdict.requirements if entry.state == "fails"] == [6, 7, 8]


@pytest.mark.slow
def test_a_written_wildcard_entry_binds_the_listed_names():
    write_estate(allow=["a,b,pii.one", "a,c,first", "a,c,pii.two"], more='  "pii.*": {publishers: [a], never: [c]}\n')
    assert "MOM819" in codes(by_class("failed"))


@pytest.mark.parametrize(
    ("row", "code", "status"),
    [
        ("t,a,bb,,std", "MOM104", "failed"),
        ("t,,b,,std", "MOM102", "failed"),
        (",a,b,,std", "MOM102", "failed"),
        ("t,a,b,,Std", "MOM113", "failed"),
        ("# t,a,b,,std", "MOM113", "failed"),
        ("# a remark", "MOM113", "failed"),
        ("Total,,,,", "MOM113", "failed"),
        ('"t, u",a,a,,std', "MOM113", "failed"),
    ],
)
def test_a_mistake_is_found_in_a_row_that_is_no_anchor(row, code, status):
    write_estate([row])
    assert (code, "topics.csv", 6) in located(by_class(status))


@pytest.mark.parametrize("row", ["t,a,b", 't,"a,b,,std', "t,a,b,,std,more"])
def test_a_malformed_row_is_an_error_at_its_line(row):
    write_estate([row])
    report = check_file(units_per_slice=1)
    assert (located(report), report.verdict.status.value) == ([("MOM102", "topics.csv", 6)], "failed")


@pytest.mark.parametrize(
    ("file", "old", "new"), [("allow.csv", "a,b,core", "a,core"), ("topology.yaml", '"{never}"', '"{nowhere}"')]
)
def test_an_unreadable_table_gets_no_error_about_its_unread_rows(file, old, new):
    write_estate(["core,a,b,,gold"], ["a,b,core"], more=f"  gold: {{{ENTRY}, where: {{level: gold}}}}\n")
    Path(file).write_text(Path(file).read_text().replace(old, new, 1))
    (expected,) = (error for error in located(check_file()) if error[0] == "MOM102")
    assert located(check_file(units_per_slice=1)) == [expected]


def test_a_malformed_row_leaves_the_brokers_of_another_table_declared():
    write_estate(allow=["a,b"])
    topology = Path("topology.yaml").read_text().replace("[a, b, c]", '{"{id}": {for_each: brokers.csv}}')
    write({"topology.yaml": topology, "brokers.csv": "id\nc\nb\na\n"})
    assert located(check_file(units_per_slice=1)) == [("MOM102", "allow.csv", 6)]


@pytest.mark.slow
def test_a_table_from_a_spreadsheet_keeps_its_lines():
    write_estate()
    rows = [f'plain{number} ;a;b;;std;"two\r\nlines"\r\n;;;;;\r\n' for number in range(6)]
    rows.insert(3, "lost;a;c;;std;\r\n")
    Path("topics.csv").write_bytes("".join(["Topics\r\nName;From;To;Never;Level;Note\r\n", *rows]).encode("utf-16"))
    assert located(by_class("failed")) == [("MOM803", "topics.csv", 12)]


def test_an_undecodable_name_is_an_error():
    write_estate(["caf?,a,b,,std"])
    Path("topics.csv").write_bytes(Path("topics.csv").read_bytes().replace(b"?", b"\xe9"))
    assert ("MOM101", "topics.csv", 6) in located(check_file(units_per_slice=1))


@pytest.mark.slow
def test_an_unused_column_reaches_no_class_and_no_excerpt():
    write_estate()
    rows = [f"plain{number},a,{'c' if number == 2 else 'b'},,std,hidden-{number}" for number in range(6)]
    write({"topics.csv": "\n".join(["name,from,to,never,level,owner", *rows, ""])})
    report = by_class("failed")
    assert max(entry.alike for entry in report.verdict.requirements) == 2
    assert "plain2,a,c" in report.sources["topics.csv"][3]
    assert "hidden" not in json.dumps(list(report.sources["topics.csv"]))


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("estate", "reason"),
    [
        ({"filters": '{filter: "{name}.x", deny: true}'}, "its rows deny topics"),
        ({"filters": '"{name}", "{name}.dlq"'}, "different names"),
        ({"filters": '"{name}", "old.{name}"'}, "differ in `old.`"),
        ({"allow": ["a,b,logs.*"]}, "`logs.*`, which is a wildcard filter"),
        ({"keys": 'arrives_as: "*{name}"'}, "ends inside a level"),
        ({"keys": "durable: true, max_outage: 1h"}, "the key `max_outage`"),
        ({"keys": "min_matches: 2"}, "the key `min_matches`"),
        ({"more": "publications: [{at: a, filter: x}]\n"}, "the key `publications`"),
        ({"more": "specs: [{ctl: AF loc = b}]\n"}, "the key `specs`"),
    ],
)
def test_what_may_relate_topics_gets_the_ordinary_check(estate, reason):
    write_estate(**estate)
    report = check_file(units_per_slice=1, engine="graph")
    assert reason in "".join(report.proof.without_classes)
    assert {entry.alike for entry in report.verdict.requirements} == {1}


@pytest.mark.slow
def test_a_repeated_header_stands_for_no_class():
    write_estate()
    rows = ["name,owner", *(f"plain{number},sales" for number in range(4)), "name,owner", "lost,sales", "plain4,sales"]
    entry = 'topics: {all: {for_each: topics.csv, topic: "{name}", publishers: [a], subscribers: [b]}}\n'
    text = Path("topology.yaml").read_text().partition("topics:\n")[0] + entry
    write({"topology.yaml": text, "topics.csv": "\n".join([*rows, "plain5,sales"])})
    assert [entry.line for entry in by_class("failed").verdict.requirements if entry.state == "fails"] == [7]


@pytest.mark.slow
def test_the_default_exchange_has_a_class_of_its_own():
    names = ["a0", "a1", "a2", *(f"amq.default.jobs{number}" for number in range(3)), "a3"]
    write(
        {
            "topology.yaml": "momlint: 1\nrouting: {product: rabbitmq}\nbrokers: [a, b]\n"
            "links: [{from: a, to: b, kind: federation}]\n"
            'topics: {all: {for_each: topics.csv, topic: "{name}", publishers: [a], subscribers: [b]}}\n',
            "topics.csv": "\n".join(["name", *names]),
        }
    )
    assert [entry.line for entry in by_class("failed").verdict.requirements if entry.state == "fails"] == [5, 6, 7]


def test_heartbeats_have_no_class_under_the_identity_policy():
    write_estate(["eu.heartbeats,a,b,,std"], ["a,b,eu.heartbeats"])
    assert [entry.line for entry in by_class("failed").verdict.requirements if entry.state == "fails"] == [6]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "name"),
    [("pii.*", "PII.customers"), ("plant.alarm.*", "plant.alarms.x"), ("plant.alarm.*", "plant_alarm.x")],
)
def test_a_misspelt_wildcard_is_compared_with_the_declared_topics(key, name):
    write_estate([f"{name},a,b,,std"], [f"a,b,{name}"], more=f'  "{key}": {{publishers: [a], never: [b]}}\n')
    assert "MOM834" in codes(by_class("failed"))


def test_a_level_whose_only_row_is_doubtful_is_in_every_slice():
    write_estate(allow=["a,b,core"], more=f"  gold: {{{ENTRY}, where: {{level: gold}}, max_hops: 1}}\n")
    rows = [f"plain{number},a,b,,std," for number in range(6)]
    rows.insert(3, 'core,a,b,,gold,"Payments\none, two, three, four, five, six"')
    write({"topics.csv": "\n".join(["name,from,to,never,level,note", *rows, ""])})
    assert by_class("proved").summary.topics == 7


@pytest.mark.parametrize("lost", ["a row of a class", "a class", "a requirement"])
def test_classes_that_lose_something_prove_nothing(lost, monkeypatch):
    write_estate()
    classify, check = ClassIndex._classify, Slice.check

    def miscounting(index, surveys):
        classify(index, surveys)
        (unit,) = index.sizes
        index.sizes = {} if lost == "a class" else {unit: index.sizes[unit] - 1}

    def without_requirement(slice_, stages):
        outcome = check(slice_, stages)
        proof = outcome.result.proof
        proof.requirements = tuple(entry for entry in proof.requirements if "plain2" not in entry.topic)
        return outcome

    if lost == "a requirement":
        monkeypatch.setattr(Slice, "check", without_requirement)
    else:
        monkeypatch.setattr(ClassIndex, "_classify", miscounting)
    (reason,) = check_file(units_per_slice=1, engine="graph").proof.without_classes
    assert reason.endswith("has no requirement" if lost == "a requirement" else "rows of `allow.csv`, which has 6")


def test_the_reason_names_a_key_that_a_column_fills():
    write_estate(keys='rate: "{never}"')
    assert check_file(units_per_slice=1).proof.without_classes[0].endswith("a column fills the key `rate`")


def write_shared_flow(source):
    """Write a design whose weak topic `logs` comes from a `source`. The anchors of its level stay outside `core`."""
    entry = 'for_each: topics.csv, topic: "{name}", publishers: ["{from}"], subscribers: ["{to}"]'
    safe = "replicas: 3, min_insync_replicas: 2, tolerate: {zones: 1}"
    rows = ["w0,a,b,weak", "g0,a,b,gold", "orders,a,core,gold", "refunds,a,core,gold", f"logs,{source},core,weak"]
    rows += "g1,a,b,gold", "w1,a,b,weak"
    write(
        {
            "topology.yaml": "momlint: 1\nrouting: {product: kafka}\n"
            'brokers: {a: {}, b: {}, c: {}, "core-{z}": {for_each: {z: [x, y, z]}, cluster: core, zone: "{z}"}}\n'
            "links:\n  - {from: a, to: b, kind: identity}\n"
            "  - {from: a, to: core, kind: identity}\n  - {from: c, to: core, kind: identity}\n"
            f"topics:\n  gold: {{{entry}, where: {{level: gold}}, {safe}}}\n"
            f"  weak: {{{entry}, where: {{level: weak}}, replicas: 1}}\n",
            "topics.csv": "\n".join(["name,from,to,level", *rows, ""]),
        }
    )


@pytest.mark.slow
@pytest.mark.parametrize("units_per_slice", [1, 100])
def test_a_weak_mirror_stops_the_units_of_other_slices(units_per_slice):
    write_shared_flow("a")
    report = check_file(units_per_slice=units_per_slice)
    assert "can stop the flow of others" in report.proof.without_classes[0]
    assert [finding.code for finding in report.findings if finding.severity == "error"] == ["MOM504"]


@pytest.mark.slow
def test_a_mirror_that_fails_its_own_tolerate_allows_classes():
    write_shared_flow("a")
    text = Path("topology.yaml").read_text()
    write({"topology.yaml": text.replace("replicas: 1}", "replicas: 1, tolerate: {brokers: 1, among: [core]}}")})
    report = check_file(units_per_slice=1)
    assert not report.proof.without_classes
    (error,) = [finding for finding in report.findings if finding.severity == "error"]
    assert (error.code, "flow" in error.data) == ("MOM504", False)


@pytest.mark.slow
def test_a_weak_mirror_in_another_flow_allows_classes():
    write_shared_flow("c")
    by_class("proved")
