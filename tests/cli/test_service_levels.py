"""Tests that the commands follow the `tolerate` of each entry of `topics`."""

import json
import re
from pathlib import Path

import pytest
import z3

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.routed.routes import RoutedAnswers
from momlint.api import check_text
from momlint.checking import Options
from momlint.findings.verdict import Status
from momlint.model.topology import load_source
from momlint.solvers.nusmv import run as run_nusmv
from momlint.source import read_source
from momlint.tools.inventory.export import tables_of
from momlint.tools.lsp.completing import DeclaredNames, offers
from momlint.tools.lsp.hovering import on_topic
from momlint.tools.studio.requests import parse_edit
from tests.prove.routed.engines.nusmv import nusmv
from tests.prove.stores.racks import strimzi
from tests.support.paths import CHECKOUT
from tests.support.repositories import run, write
from tests.support.service_levels import BRIDGED, ROUTED, both_kinds, topology
from tests.support.verdicts import verdict_in
from tests.tools.lsp.renaming import renamed
from tests.tools.studio.editing import edited
from tests.tools.view.deployments import journey
from tests.tools.view.pages import Page

pytestmark = pytest.mark.usefixtures("repository")
slow = pytest.mark.slow

#: The link without which `logs` is lost.
ONLY_LINK = {ROUTED: "bern--lab", BRIDGED: "east->edge"}
#: Both topics take one hop, or two without the link `a--b`.
TRIANGLE = """momlint: 1
brokers: [a, b, c]
links: [[a, b], [a, c], [c, b]]
topics:
  alarms: {publishers: [a], subscribers: [b]ALARMS}
  logs: {publishers: [a], subscribers: [b], max_hops: 1LOGS}
"""
#: The tables lose `logs` without the link `a--c`, although a path remains. `alarms` has two parallel links.
TABLES = """momlint: 1
brokers: [a, b, c]
links: [{id: left, between: [a, b]}, {id: right, between: [a, b]}, [a, c], [b, c]]
routing: {protocol: tables, tables: {a: {b: [b], c: [c]}}}
topics:
  alarms: {publishers: [a], subscribers: [b]ALARMS}
  logs: {publishers: [a], subscribers: [c]LOGS}
"""


def loaded(text):
    return load_source(read_source(text.encode(), "topology.yaml"))[0].topology


def as_json(*arguments):
    code, out = run(*arguments, "--format", "json")
    return code, json.loads(out)


def status(file="topology.yaml"):
    return as_json("check", file)[1]["verdict"]["status"]


def statuses(text, failed):
    answers = (BridgedAnswers if "relay" in text else RoutedAnswers)(loaded(text))
    scenario = answers.scenario([failed])
    return {(route.topic, answers.of(route, scenario).status) for route in answers.routes()}


# Answers


@both_kinds
@pytest.mark.parametrize(("logs", "expected"), [(None, "exempt"), ("single-link", "lost")])
def test_a_loss_is_exempt_in_the_failures_of_another_level(network, logs, expected):
    text = topology(network, alarms="single-link", logs=logs)
    assert statuses(text, ONLY_LINK[network]) == {("alarms", "holds"), ("logs", expected)}


@both_kinds
def test_a_written_colour_binds_the_answers_of_every_entry(network):
    text = topology(network, alarms="single-link", more=f"colours: {{red: ['{ONLY_LINK[network]}']}}")
    assert ("logs", "lost") in statuses(text, ONLY_LINK[network])


@pytest.mark.parametrize(("logs", "expected"), [(None, "holds"), ("single-link", "late")])
def test_a_budget_applies_only_in_the_failures_of_its_entry(logs, expected):
    text = topology(TRIANGLE, alarms="single-link", logs=logs)
    assert statuses(text, "a--b") == {("alarms", "holds"), ("logs", expected)}


@slow
@pytest.mark.parametrize("command", ["trace", "why"])
def test_a_query_says_that_a_lost_route_is_not_required(command):
    write({"routed.yaml": topology(ROUTED, alarms="single-link"), "bridged.yaml": topology(BRIDGED, "single-link")})
    code, out = run(command, "routed.yaml", "--from", "lab", "--to", "hq", "--fail", "bern--lab")
    assert (code, "the `tolerate` of its topics does not cover it" in out) == (1, True)
    code, out = run(
        command, "bridged.yaml", "--from", "proxy", "--to", "edge", "--topic", "logs", "--fail", "east->edge"
    )
    assert (code, "does not require it to survive this failure" in out) == (1, True)


@slow
@pytest.mark.parametrize("logs", [None, "single-link"])
def test_why_measures_a_budget_only_in_the_failures_of_its_entry(logs):
    write({"topology.yaml": topology(TRIANGLE, alarms="single-link", logs=logs)})
    assert ("over_budget_in" in as_json("why", "topology.yaml", "--from", "a", "--to", "b")[1]) == bool(logs)


@slow
@pytest.mark.parametrize("logs", [None, "single-link"])
@pytest.mark.parametrize(
    ("network", "old", "new"),
    [
        (ROUTED, "[bern, lab]]", "[bern, lab], [oslo, lab]]"),
        (BRIDGED, ", topics: [alarms]", ""),
        (TRIANGLE, "[[a, b],", "[[a, b], {id: spare, between: [a, b]},"),
    ],
    ids=["routed", "bridged", "budget"],
)
def test_a_change_breaks_only_the_failures_of_its_entry(network, old, new, logs):
    text = topology(network, alarms="single-link", logs=logs)
    write({"old.yaml": text.replace(old, new), "new.yaml": text})
    assert run("diff", "old.yaml", "new.yaml")[0] == bool(logs)


@slow
@both_kinds
def test_the_page_agrees_with_the_verdict(network):
    write({"topology.yaml": topology(network, alarms="single-link")})
    run("view", "topology.yaml", "--output", "page.html")
    data = Page(Path("page.html").read_text()).data
    entries = {entry["topic"]: entry for entry in data["requirements"]}
    assert {topic: entry["survives"] for topic, entry in entries.items()} == {
        "alarms": "the loss of any one link",
        "logs": "",
    }
    assert entries["alarms"]["worst"]["result"] == "holds"
    states, others = data["estates"][0]["states"], entries["logs"]["others"]
    results = {summary[0] for state, summary in others.items() if states[int(state)]["kind"] == "promised"}
    assert results - {"holds"} == {"exempt"}


# Plans

PLANNED = {
    "contract": topology(ROUTED, alarms="single-link"),
    "file and entry": topology(ROUTED, logs="none", more="failures: {tolerate: single-link}\n"),
    "tables": topology(TABLES, alarms="single-link"),
    "budget": topology(TRIANGLE, alarms="single-link"),
    "takeover": topology(
        ROUTED, alarms="{brokers: 1, among: [oslo, bern]}", more="failures: {takeover: {oslo: hq, bern: hq}}\n"
    ),
}


@slow
@pytest.mark.parametrize("name", PLANNED)
def test_a_plan_keeps_the_proof_and_gets_a_certificate(name):
    write({"topology.yaml": PLANNED[name]})
    assert run("plan", "topology.yaml", "--in-place", *(["--output", "routes.csv"] if name == "budget" else []))[0] == 0
    assert as_json("check", "topology.yaml", "--certificate", "proof")[1]["verdict"]["status"] == "proved"
    code, out = run("verify", "proof")
    assert (code, "only in the failures that its topics must survive" in out, "except" in out) == (0, True, False)


def test_a_printed_plan_has_only_the_tolerate_of_the_file():
    write({"topology.yaml": topology(ROUTED, alarms="single-link"), "other.yaml": PLANNED["file and entry"]})
    assert "tolerate" not in run("plan", "topology.yaml")[1]
    assert "tolerate: {links: 1, brokers: 0}" in run("plan", "other.yaml")[1]


@slow
def test_planning_again_follows_the_entries():
    def edit(old, new):
        write({"topology.yaml": Path("topology.yaml").read_text().replace(old, new)})

    write({"topology.yaml": PLANNED["contract"]})
    run("plan", "topology.yaml", "--in-place")
    edit("tolerate: single-link", "tolerate: {brokers: 1, among: lab}")
    assert "MOM411" in run("check", "topology.yaml")[1]
    run("plan", "topology.yaml", "--in-place")
    assert [len(colour.failed_brokers) for colour in loaded(Path("topology.yaml").read_text()).colours] == [0, 1]
    assert status() == "proved"


# Certificates and exports


@slow
def test_a_certificate_requires_each_pair_in_the_failures_of_its_level():
    from momlint.checking.certificates.routed import read_records
    from momlint.prove.certificates.routed.checker import check_record
    from momlint.prove.certificates.routed.form import InvalidCertificate

    write({"topology.yaml": topology(TABLES, alarms="single-link")})
    assert run("check", "topology.yaml", "--certificate", "proof")[0] == 0
    assert run("verify", "proof")[0] == 0
    with pytest.raises(InvalidCertificate, match="`a--c` is down, there is no proof that messages from `a` to `c`"):
        check_record(loaded(topology(TABLES, alarms="single-link", logs="single-link")), read_records("proof")[0])


def exported(name, logs, language):
    network = {"triangle": TRIANGLE, "planned": ROUTED, "tables": TABLES.replace("[c]LOGS", "[c], max_hops: 1LOGS")}
    write({"topology.yaml": topology(network[name], alarms="single-link", logs=logs)})
    if name == "planned":
        run("plan", "topology.yaml", "--in-place")
    return run("render", "topology.yaml", "--to", language)[1]


@slow
@pytest.mark.parametrize("name", ["triangle", "planned", "tables"])
@pytest.mark.parametrize("logs", [None, "single-link"])
def test_z3_refutes_the_export_only_in_the_failures_of_an_entry(name, logs):
    context = z3.Context()
    answers = z3.Z3_eval_smtlib2_string(context.ref(), exported(name, logs, "smt2")).split()
    assert {*answers} - {"unsat"} == ({"sat"} if logs else set())


@slow
@pytest.mark.parametrize("name", ["triangle", "planned"])
@pytest.mark.parametrize("logs", [None, "single-link"])
def test_nusmv_refutes_the_export_only_in_the_failures_of_an_entry(name, logs):
    answers = run_nusmv(nusmv(), exported(name, logs, "smv"), traces=False)
    assert all(answer.holds for answer in answers) == (not logs)


@both_kinds
def test_an_export_names_the_failures_that_it_omits(network):
    write({"topology.yaml": topology(network, alarms="single-link")})
    assert "Omitted in whole or in part: tolerate" in run("render", "topology.yaml", "--to", "smv")[1]


@slow
@pytest.mark.parametrize(("logs", "covered"), [(None, "2 of 5"), ("single-link", "4 of 5")])
def test_coverage_counts_only_the_failures_of_each_entry(logs, covered):
    """Only `logs` needs the two links of `lab`, and only if the other one fails."""
    network = ROUTED.replace("[bern, lab]]", "[bern, lab], [oslo, lab]]").replace("[hq]LOGS", "[bern]LOGS")
    write({"topology.yaml": topology(network, alarms="single-link", logs=logs)})
    assert covered in run("check", "topology.yaml", "--coverage")[1]


@slow
def test_availability_counts_the_loss_in_a_colour_of_another_level():
    write({"topology.yaml": PLANNED["contract"].replace("[bern, lab]]", "{between: [bern, lab], availability: 0.9}]")})
    run("plan", "topology.yaml", "--in-place")
    assert re.search(r"logs +lab → hq +0\.90+ +0\.90+\n", run("check", "topology.yaml", "--report", "availability")[1])


@slow
def test_a_simulation_has_the_colours_of_an_entry():
    folder = CHECKOUT / "examples" / "topologies" / "simulation"
    in_file = (folder / "busy.yaml").read_text()
    in_entry = in_file.replace("}\nfailures: {tolerate: {links: 1}}", ", tolerate: {links: 1}}")
    assert "\nfailures:" not in in_entry
    results = []
    for text in (in_file, in_entry):
        write({"topology.yaml": text})
        results.append(
            run("simulate", "topology.yaml", "--failures", str(folder / "short-outage.txt"), "--until", "40")
        )
    assert results[0] == results[1]
    assert results[0][0] == 0


def test_the_sites_keep_the_tolerate_of_the_file():
    sites = "sites: {north: {brokers: [hq]}, south: {parent: north, brokers: [oslo]}}\n"
    text = topology(ROUTED, alarms="{brokers: 1}", more=sites + "delivery: {routing: flooding, order: fifo}\n")
    assert "MOM825" not in {finding.code for finding in check_text(text).findings}
    assert "MOM825" in {finding.code for finding in check_text(text + "failures: {tolerate: {brokers: 1}}").findings}


# Deployments


def shop(tolerate, orders=3, payments=3):
    files = journey("shop", ("topology.yaml", "failures:.*", ""))
    files["topology.yaml"] = files["topology.yaml"].replace(
        "durable: true", f"durable: true\n    tolerate: {tolerate}", 1
    )
    create = "kafka-topics.sh --bootstrap-server kafka-1:29092 --create --topic {} --replication-factor {}\n"
    script = "#!/bin/sh\n" + create.format("orders.created", orders) + create.format("payments.settled", payments)
    return files | {"kafka/create-topics.sh": script}


@slow
@pytest.mark.parametrize(("weaker", "is_breaking"), [("payments", False), ("orders", True)])
def test_a_store_survives_only_the_failures_of_its_entries(weaker, is_breaking):
    write(shop("{brokers: 1}"), "old")
    write(shop("{brokers: 1}", **{weaker: 2}), "new")
    assert status("new") == ("failed" if is_breaking else "proved")
    assert run("diff", "old", "new")[0] == is_breaking


@slow
def test_the_verdict_and_the_certificate_of_a_deployment_name_only_its_levels():
    write(shop("{brokers: 1, restarts: 1}"))
    out = run("check", ".", "--certificate", "proof")[1]
    _, created, settled, *_ = verdict_in(out).splitlines()
    assert "also delivered if any one broker of a cluster is lost. Its messages survive the restart of" in created
    assert ("No further failure is covered." in settled, "restart" in settled) == (True, False)
    assert "orders.created" in re.search(r'"stores":.*', Path("proof").read_text())[0]
    assert "payments.settled" not in re.search(r'"stores":.*?\]\]', Path("proof").read_text())[0]
    assert run("verify", "proof")[0] == 0


@slow
@pytest.mark.parametrize("key", ["machines", "zones"])
def test_only_its_entry_must_survive_a_machine_or_a_zone(key):
    ends = "publishers: [kafka], subscribers: [kafka]"
    topics = f"topics:\n  orders: {{{ends}, tolerate: {{{key}: 1}}}}\n  logs: {{{ends}}}\n"
    write(strimzi({"main": (3, {})}) | {"topology.yaml": f"momlint: 1\ndeployment: .\n{topics}"})
    run("view", ".", "--output", "page.html")
    entries = Page(Path("page.html").read_text()).data["requirements"]
    shown = {entry["topic"]: (entry["state"], entry["survives"], entry["others"]["1"][0]) for entry in entries}
    assert shown == {"orders": ("fails", f"`{key}: 1`", "fails"), "logs": ("holds", "", "exempt")}


# Forms and editors


@slow
def test_a_column_fills_tolerate_and_the_long_form_keeps_it():
    entry = '  "{name}": {for_each: levels.csv, publishers: [hq], subscribers: ["{to}"], tolerate: "{level}"}\n'
    text = ROUTED.partition("  alarms")[0] + entry
    write({"topology.yaml": text, "levels.csv": "name,to,level\nalarms,oslo,single-link\nlogs,lab,none\n"})
    verdict = check_text(run("render", "topology.yaml", "--to", "yaml")[1]).verdict
    assert verdict.status is Status.PROVED
    assert {level.topics: level.survives for level in verdict.service_levels} == {
        ("alarms",): "the loss of any one link",
        ("logs",): "",
    }


@pytest.mark.parametrize("tolerate", ["{brokers: 1, among: lab}", "[{links: 1}, {brokers: 1, among: [lab]}]"])
def test_a_broker_is_renamed_in_the_among_of_an_entry(tolerate):
    text = topology(ROUTED, alarms=tolerate)
    assert renamed(text, "lab", "broker", "shed") == text.replace("lab", "shed")


def test_the_language_server_completes_and_describes_the_key():
    def labels(entry):
        return {offer.label for offer in offers(f"momlint: 1\ntopics:\n  alarms: {entry}", DeclaredNames(["hub"]))}

    assert "tolerate" in labels("{")
    assert "single-link" in labels("{tolerate: ")
    assert "hub" in labels("{tolerate: {brokers: 1, among: [")
    hover = on_topic(loaded(topology(ROUTED, alarms="single-link")), "alarms")
    assert hover.endswith("must survive the loss of any one link")


@pytest.mark.parametrize(
    ("before", "chosen", "after"),
    [(None, "none", "none"), ("single-link", "", None), ("{links: 2}", "as-written", "{links: 2}")],
)
def test_the_studio_changes_the_tolerate_of_a_topic(before, chosen, after):
    request = {
        "do": "change-topic",
        "old": "logs",
        "name": "logs",
        "publishers": ["lab"],
        "subscribers": ["hq", "oslo"],
    }
    text = edited(topology(ROUTED, logs=before), parse_edit(request | {"tolerate": chosen}).do)
    assert text == topology(ROUTED, logs=after).replace("subscribers: [hq]", "subscribers: [hq, oslo]")


@slow
def test_an_inventory_lists_the_level_of_each_topic():
    write({"topology.yaml": topology(ROUTED, alarms="single-link")})
    rows = tables_of("topology.yaml", Options()).service_levels
    assert {row.topic: row.survives for row in rows} == {"alarms": "the loss of any one link", "logs": None}
