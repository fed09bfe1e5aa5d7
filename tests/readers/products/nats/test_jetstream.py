"""Tests the JetStream findings and readers. `tests/brokers/test_jetstream.py` compares them with real servers."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.readers.products.nats.jetstream import FORMS, deployment, server, source, stream
from tests.readers.products.nats.jetstream_sources import (
    DOWNWARDS,
    FAR_COPY,
    IMPORTS,
    ORDERS,
    across_accounts,
    restricted_leaf,
)
from tests.support.repositories import check, codes, run, verdict, write

HUB = {"hub": server("hub")}
PAIR = {**HUB, "edge": server("edge", hub="hub")}
STAR = {**PAIR, "dune": server("dune", hub="hub")}
INCOMPLETE = ["MOM816 note"]


def copy_of(*sources, subjects=(), at="hub"):
    return at, stream("COPY", *subjects, sources=[*sources])


def renaming(pattern, target):
    return {"src": pattern, "dest": target}


def both_ways(back=">", **filters):
    hub = stream("H", "h.>", sources=[source("E", "edge", **filters)])
    return [("hub", hub), ("edge", stream("E", "e.>", sources=[source("H", "hub", filter_subject=back)]))]


def merging(second):
    return [ORDERS, ("dune", stream("MORE", second)), copy_of(source("ORDERS", "edge"), source("MORE", "dune"))]


def republishing(target):
    first = stream("A", "a.>", republish=renaming("a.>", "b.>"))
    return [("hub", first), ("hub", stream("B", "b.>", republish=renaming("b.>", target)))]


def scans(target):
    return [("hub", stream("S", "raw.>", subject_transform=renaming("raw.>", "ok.>"), republish=renaming(">", target)))]


def outbox(retention):
    return [("edge", stream("OUT", "log.>", retention=retention)), copy_of(source("OUT", "edge"))]


def office(without):
    return across_accounts(without), [ORDERS, ("office:pw@hub", FAR_COPY)]


RETURNING = [
    ("hub", stream("A", "a.>")),
    ("hub", stream("B", sources=[source("A")], republish=renaming("a.>", "a.>"))),
]
#: The expected finding, the faulty set-up and its corrected twin.
TWINS = {
    "loop across domains": ("MOM801 error", (PAIR, both_ways()), (PAIR, both_ways("h.>", filter_subject="e.>"))),
    "loop by republishing": ("MOM801 error", (HUB, republishing("a.>")), (HUB, republishing("c.>"))),
    "captured twice": ("MOM804 warning", (STAR, merging("order.>")), (STAR, merging("more.>"))),
    "captured and copied": (
        "MOM804 warning",
        (PAIR, [ORDERS, copy_of(source("ORDERS", "edge"), subjects=["order.new"])]),
        (PAIR, [ORDERS, copy_of(source("ORDERS", "edge"), subjects=["refund.new"])]),
    ),
    "filter matches nothing": (
        "MOM805 warning",
        (PAIR, [ORDERS, copy_of(source("ORDERS", filter_subject="orders.late.*"), at="edge")]),
        (PAIR, [ORDERS, copy_of(source("ORDERS", filter_subject="order.late.*"), at="edge")]),
    ),
    "own domain": (
        "MOM808 warning",
        (PAIR, [ORDERS, copy_of(source("ORDERS", "edge"), at="edge")]),
        (PAIR, [ORDERS, copy_of(source("ORDERS"), at="edge")]),
    ),
    "misspelt domain": (
        "MOM808 warning",
        (PAIR, [ORDERS, copy_of(source("ORDERS", "egde"))]),
        (PAIR, [ORDERS, copy_of(source("ORDERS", "edge"), source("ORDERS", "elsewhere"))]),
    ),
    "no domain": (
        "MOM808 warning",
        (PAIR, [ORDERS, copy_of(source("ORDERS"))]),
        (PAIR, [ORDERS, copy_of(source("ORDERS"), source("ORDERS", "edge"))]),
    ),
    "replies denied": ("MOM808 warning", (restricted_leaf("x"), DOWNWARDS), (restricted_leaf("$JSC.R.>"), DOWNWARDS)),
    **{f"{name} not imported": ("MOM808 warning", office(name), office("")) for name in IMPORTS},
    "republishes into itself": ("MOM813 error", (HUB, scans(">")), (HUB, scans("seen.>"))),
    "subjects overlap": (
        "MOM813 error",
        (PAIR, [ORDERS, ("edge", stream("DONE", "order.done.*"))]),
        (PAIR, [ORDERS, ("hub", stream("DONE", "order.done.*"))]),
    ),
    "work queue": ("MOM832 warning", (PAIR, outbox("workqueue")), (PAIR, outbox("limits"))),
    "inboxes": ("MOM833 warning", (HUB, [("hub", stream("J", "_INBOX.>"))]), (HUB, [("hub", stream("J", "job.*"))])),
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def checked(*arguments, **options):
    write(deployment(*arguments, **options))
    return check()


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("name", TWINS)
@pytest.mark.slow
@pytest.mark.sample(7)
def test_a_fault_is_reported_and_its_twin_is_proved(name, form):
    expected, faulty, corrected = TWINS[name]
    report = checked(*faulty, form)
    assert codes(report) == [expected]
    assert not report.findings[0].file.endswith((".conf", "compose.yaml"))
    report = checked(*corrected, form)
    assert (codes(report), verdict(report)[:6]) == ([], "Proved")


@pytest.mark.parametrize(
    ("setup", "versions"),
    [
        ((PAIR, outbox("interest")), {"2.12.8": ["MOM832 warning"], "2.14.0": [], "latest": []}),
        ((HUB, [("hub", stream("J", "*.*"))]), {"2.10.16": ["MOM833 warning"], "2.10.17": ["MOM813 error"]}),
        ((HUB, [("hub", stream("J", ">", no_ack=True))]), {"2.9.10": [], "latest": []}),
        ((HUB, scans(">")), {"2.11.10": ["MOM813 error"], "2.11.11": [], "2.12.1": ["MOM813 error"], "2.12.2": []}),
        ((HUB, RETURNING), {"2.14.6": ["MOM801 error"], "2.15.0": INCOMPLETE}),
        ((HUB, scans("seen.>")), {"2.9.10": ["MOM805 warning"]}),
    ],
)
@pytest.mark.slow
def test_a_finding_is_limited_to_the_versions_that_it_affects(setup, versions):
    assert {version: codes(checked(*setup, version=version)) for version in versions} == versions


def test_an_origin_that_an_application_creates_is_no_fault():
    report = checked(PAIR, [copy_of(source("APP", "edge", filter_subject="a.b"), source("LOCAL"))])
    assert (codes(report), verdict(report)[:6]) == ([], "Proved")


def test_a_leaf_node_that_denies_the_api_stops_a_source():
    servers = {**HUB, "edge": server("edge", hub="hub", remote=', deny_imports: ["$JS.>"]')}
    assert codes(checked(servers, [ORDERS, copy_of(source("ORDERS", "edge"))])) == ["MOM808 warning"]


def test_a_leaf_node_that_shares_the_system_account_and_the_domain_shares_the_streams():
    accounts = "accounts {SYS {users: [{user: s, password: pw}]}}\nsystem_account: SYS\n"
    edge = server("edge", hub="hub", more=accounts, remote='}, {url: "nats-leaf://s:pw@hub:7422", account: SYS')
    servers = {"hub": server("hub", more=accounts), "edge": edge.replace("domain: edge", "domain: hub")}
    assert codes(checked(servers, [ORDERS, ("hub", stream("ALL", "order.*"))])) == ["MOM813 error"]


@pytest.mark.parametrize("form", FORMS)
def test_an_unlisted_setting_is_a_gap(form):
    files = deployment(PAIR, [("hub", stream("A", "a", teleport="yes"))], form)
    write({name: text.replace("--defaults", "--teleport=yes") for name, text in files.items()})
    (finding,) = check().findings
    assert (finding.code, "teleport" in finding.message) == ("MOM816", True)


@pytest.mark.slow
def test_a_transform_that_reorders_tokens_is_a_gap_only_where_it_matters():
    reordering = renaming("e.*.*", "e.{{wildcard(2)}}.{{wildcard(1)}}")
    assert codes(checked(HUB, [("hub", stream("A", "e.*.*", subject_transform=reordering))])) == []
    assert codes(checked(PAIR, both_ways(subject_transforms=[reordering]))) == INCOMPLETE


ADD = "stream add B --subjects 'order.*' --defaults"
OVERLAP = ["MOM813 error"]


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"nats context add e --server edge:4222 --select\nnats {ADD}", OVERLAP),
        (f"nats context add e -s edge\nnats context add h -s hub --select\nnats --context e {ADD}", OVERLAP),
        (f"nats --context other {ADD}", []),
        (f"nats -s hub --js-domain edge {ADD}", OVERLAP),
        (f"docker compose exec edge nats {ADD}", OVERLAP),
        (f"nats -s edge stream info B || nats -s edge {ADD}", OVERLAP),
        (f'if [ "$DEMO" = 1 ]; then nats -s edge {ADD}; fi', []),
        (f"nats -s edge {ADD} --validate", []),
        (f"nats -s edge stream rm -f A\nnats -s edge {ADD}", []),
        (f"nats -s edge stream edit A --subjects a -f\nnats -s edge {ADD}", []),
        ('nats -s edge stream add B --subjects "$SUBJECTS" --defaults', []),
        ('nats -s edge stream add B --source "$ORIGIN" --defaults', INCOMPLETE),
        ("nats -s edge stream add B --source A", INCOMPLETE),
        ("nats -s edge stream add B --config missing.json", INCOMPLETE),
        ("nats -s edge stream add B --mirror '{\"name\": []}'", INCOMPLETE),
        ("nats -s edge kv add B --mirror A", INCOMPLETE),
    ],
)
def test_commands(script, expected):
    first = "#!/bin/sh\nnats -s edge stream add A --subjects 'order.>' --defaults\n"
    write({**deployment(PAIR, []), "setup.sh": f"{first}{script}\n"})
    assert codes(check()) == expected


def test_a_source_that_a_client_container_sends_to_an_unknown_server_is_a_gap():
    files = deployment(PAIR, both_ways())
    files["compose.yaml"] = files["compose.yaml"].replace('"hub": {', '"box": {"image": "natsio/nats-box"}, "hub": {')
    files["setup.sh"] = files["setup.sh"].replace("nats -s nats://hub:4222", "docker compose exec box nats")
    write(files)
    assert {*codes(check())} == {*INCOMPLETE}


def test_a_job_creates_streams():
    script = f"nats stream add A --subjects 'order.>' --defaults\nnats {ADD}"
    container = {"name": "box", "image": "natsio/nats-box", "command": ["sh", "-c", script]}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "streams"}}
    write({"job.yaml": json.dumps({**job, "spec": {"template": {"spec": {"containers": [container]}}}})})
    assert codes(check()) == OVERLAP


@pytest.mark.slow
def test_nack_creates_streams_in_the_cluster_of_a_chart():
    loop = deployment({}, [("nats", config) for _, config in republishing("a.>")], "nack")["streams.yaml"]
    values = "config:\n  cluster: {enabled: true, replicas: 3}\n  jetstream: {enabled: true}\n"
    for text in (loop, loop.replace(', "servers": ["nats://nats:4222"]', "")):
        write({"nats-values.yaml": values, "streams.yaml": text})
        assert codes(check()) == ["MOM505 note", "MOM801 error"]


@pytest.mark.slow
@pytest.mark.parametrize(("selected", "expected"), [("order.>", []), ("order.old", ["MOM803 error"])])
def test_a_requirement_names_a_stream(selected, expected):
    edge = server("edge", hub="hub", remote=', deny_exports: ["order.>"]')
    topic = {"publishers": ["edge"], "subscribers": [{"broker": "hub", "queue": "COPY"}]}
    topology = {"momlint": 1, "deployment": ".", "topics": {"order.new": {**topic, "durable": True}}}
    write({"momlint.yaml": json.dumps(topology)})
    streams = [ORDERS, copy_of(source("ORDERS", "edge", filter_subject=selected))]
    assert codes(checked({**HUB, "edge": edge}, streams)) == expected


@pytest.mark.parametrize(("max_age", "expected"), [(0, []), (3_600 * 10**9, ["MOM820 error"])])
@pytest.mark.slow
def test_an_age_limit_of_the_origin_loses_messages_in_an_outage(max_age, expected):
    topic = {"publishers": ["edge"], "subscribers": [{"broker": "hub", "queue": "COPY"}], "durable": True}
    write({"momlint.yaml": json.dumps({"momlint": 1, "deployment": ".", "topics": {"order.new": topic}})})
    origin = "edge", stream("ORDERS", "order.>", max_age=max_age)
    assert codes(checked(PAIR, [origin, copy_of(source("ORDERS", "edge"))])) == expected


@pytest.mark.slow
def test_trace_follows_a_message_through_streams():
    write(deployment(PAIR, [ORDERS, copy_of(source("ORDERS", "edge", subject_transforms=[renaming(">", "e.>")]))]))
    code, output = run("trace", ".", "--topic", "order.new", "--from", "edge")
    assert code == 0
    assert any("hub/stream:COPY" in line and "e.order.new" in line for line in output.splitlines())


@pytest.mark.slow
def test_fix_leaves_streams_alone():
    files = deployment(STAR, merging("order.>"))
    write(files)
    assert run("fix", ".")[0] == 0
    assert all(Path(name).read_text() == text for name, text in files.items() if not name.endswith(".conf"))
