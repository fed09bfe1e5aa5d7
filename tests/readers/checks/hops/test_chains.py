"""The chain of conditions in `why`, `inspect` and the verdict, and the requirements that a broken one fails."""

import json

import jsonschema
import pytest

from momlint.findings.verdict import Assumption, State, Status
from momlint.report.schema import inspect_schema, why_schema
from tests.checking.deployments import CLOSED, OPEN, TO_HUB, bridge, compose, definitions, mosquittos, topology
from tests.readers.checks.hops.chains import standings
from tests.support.repositories import check, run, write

MISSING_FILE = "listener 1883\nallow_anonymous true\npassword_file /mosquitto/config/passwd\n"
ALL_MET = dict.fromkeys(("start", "connect", "login", "permission", "accept"), "met")


def why(source="edge", target="hub", topic="t/1"):
    """Return the exit code, and the state and location of each condition by hop."""
    code, output = run("why", ".", "--from", source, "--to", target, "--topic", topic, "--format", "json")
    answer = json.loads(output)
    jsonschema.validate(answer, why_schema())
    hops = {
        (hop["from"], hop["to"]): [
            (entry["condition"], entry["state"], entry.get("file"), entry.get("line")) for entry in hop["conditions"]
        ]
        for hop in answer["hops"]
    }
    return code, hops


def first_broken(conditions):
    return next(entry for entry in conditions if entry[1] == "broken")


@pytest.mark.slow
def test_stock_containers_on_one_network_need_no_assumption():
    write(mosquittos(hub=OPEN, edge=OPEN + bridge("hub:1883")) | topology(TO_HUB))
    assert standings("edge", "hub") == ALL_MET
    verdict = check().verdict
    assert (verdict.status, verdict.assumptions) == (Status.PROVED, ())
    jsonschema.validate(json.loads(run("inspect", "--format", "json")[1]), inspect_schema())


def test_loose_files_show_the_login_but_not_the_start_or_the_network():
    write({"hub.conf": OPEN, "edge.conf": OPEN + bridge("hub:1883")} | topology(TO_HUB))
    assert standings("edge", "hub") == ALL_MET | {"start": "assumed", "connect": "assumed"}
    report = check()
    assert (report.verdict.status, [*report.findings]) == (Status.PROVED, [])
    assert {*report.verdict.assumptions} == {Assumption("start", 1), Assumption("connect", 1)}
    assert "edge → hub  edge.conf:5  assumed: start, connect\n" in run("inspect")[1]


def test_an_external_broker_is_assumed_to_meet_every_condition():
    write(mosquittos(edge=OPEN + bridge("cloud.example.com:1883")))
    assert {*standings("edge", "cloud.example.com:1883").values()} == {"assumed"}


def test_a_link_of_the_topology_file_is_assumed_beside_the_configured_ones():
    manifest = (
        "momlint: 1\nbrokers:\n  edge: {config: edge.conf}\n  hub: {config: hub.conf}\n  archive:\n"
        'links:\n  - {from: hub, to: archive}\ntopics:\n  "t/#": {publishers: [edge], subscribers: [archive]}\n'
    )
    write({"hub.conf": OPEN, "edge.conf": OPEN + bridge("hub:1883"), "topology.yaml": manifest})
    assert dict(check("topology.yaml").verdict.assumptions) == {"start": 2, "connect": 2, "login": 1, "written-only": 0}


def test_a_standby_address_counts_only_with_failures():
    files = mosquittos(hub=OPEN, edge=OPEN + bridge("hub:1883 cloud.example.com:1883"))
    write(files | topology(TO_HUB))
    assert standings("edge", "hub") == ALL_MET
    write(topology(TO_HUB, more="failures:\n  tolerate: {links: 1}\n"))
    assert standings("edge", "hub")["login"] == "assumed"


def test_why_lists_six_conditions_for_each_hop_with_their_lines():
    write(mosquittos(hub=OPEN, middle=OPEN + bridge("hub:1883"), edge=OPEN + bridge("middle:1883")))
    code, hops = why()
    assert (code, [*hops]) == (0, [("edge", "middle"), ("middle", "hub")])
    for conditions in hops.values():
        assert [entry[:2] for entry in conditions] == [
            (name, "met") for name in ("start", "connect", "login", "permission", "filter", "accept")
        ]
    lines = {name: (file, line) for name, _, file, line in hops["middle", "hub"]}
    assert lines["connect"] == ("hub/mosquitto.conf", 1)
    assert lines["login"] == ("hub/mosquitto.conf", 2)
    assert lines["filter"] == ("middle/mosquitto.conf", 5)


@pytest.mark.parametrize(
    ("hub", "middle", "expected"),
    [
        (MISSING_FILE, bridge("hub:1883"), ("start", "broken", "hub/mosquitto.conf", 3)),
        (OPEN, bridge("hub:1884"), ("connect", "broken", "middle/mosquitto.conf", 4)),
        (CLOSED, bridge("hub:1883"), ("login", "broken", "hub/mosquitto.conf", 2)),
        (OPEN, bridge("hub:1883", "other/#"), ("filter", "broken", "middle/mosquitto.conf", 5)),
    ],
    ids=["start", "connect", "login", "filter"],
)
@pytest.mark.slow
def test_why_leads_to_the_broken_condition_of_a_later_hop(hub, middle, expected):
    write(mosquittos(hub=hub, middle=OPEN + middle, edge=OPEN + bridge("middle:1883")))
    code, hops = why()
    assert code == 1
    assert {state for _, state, _, _ in hops["edge", "middle"]} == {"met"}
    assert first_broken(hops["middle", "hub"]) == expected


def test_the_error_is_at_the_first_broken_hop_of_the_route():
    # The files are read in the order of their names, which is the reverse of the route's.
    files = mosquittos(a=CLOSED, b=CLOSED + bridge("a:1883"), c=OPEN + bridge("b:1883"))
    write(files | topology('"t/#": {publishers: [c], subscribers: [a]}'))
    assert [finding.file for finding in check().findings if finding.affected] == ["c/mosquitto.conf"]


def test_a_broker_that_does_not_start_is_blamed_before_a_refused_login():
    hub = "listener 1883\nallow_anonymous false\npassword_file /mosquitto/config/passwd\n"
    write(mosquittos(hub=hub, edge=OPEN + bridge("hub:1883")) | topology(TO_HUB))
    errors = [(finding.file, finding.span.start.line) for finding in check().findings if finding.affected]
    assert errors == [("hub/mosquitto.conf", 3)]


def test_a_broker_that_does_not_start_fails_only_the_requirements_that_need_it():
    files = mosquittos(hub=OPEN, edge=OPEN + bridge("hub:1883"), spare=MISSING_FILE + bridge("hub:1883", "s/#"))
    entries = (
        TO_HUB,
        '"s/#": {publishers: [spare], subscribers: [hub]}',
        "own: {publishers: [spare], subscribers: [spare]}",
    )
    write(files | topology(*entries))
    states = {entry.topic: entry.state for entry in check().verdict.requirements}
    assert states == {"t/#": State.HOLDS, "s/#": State.FAILS, "own": State.FAILS}


@pytest.mark.slow
def test_a_standby_does_not_replace_a_subscriber_that_does_not_start():
    files = mosquittos(main=MISSING_FILE, hub=OPEN, edge=OPEN + bridge("main:1883 hub:1883"))
    write(files | topology('"t/#": {publishers: [edge], subscribers: [main]}'))
    assert [entry.state for entry in check().verdict.requirements] == [State.FAILS]
    code, output = run("why", ".", "--from", "edge", "--to", "main", "--topic", "t/1")
    assert (code, "does not arrive, because a link does not work" in output) == (1, True)


def test_a_broker_that_does_not_start_still_closes_a_loop():
    write(mosquittos(hub=MISSING_FILE + bridge("edge:1883"), edge=OPEN + bridge("hub:1883")))
    assert {"MOM801", "MOM835"} <= {finding.code for finding in check().findings}


def test_a_required_queue_fails_with_its_broker():
    mounts = {"hub": {"/etc/rabbitmq/definitions.json": definitions(["ledger"])}}
    entry = '"sales.#": {publishers: [hub], subscribers: [{broker: hub, queue: ledger}]}'
    write(compose("rabbitmq:4.2", mounts) | topology(entry))
    report = check()
    assert [requirement.state for requirement in report.verdict.requirements] == [State.FAILS]
    (error,) = report.findings
    assert [error.code, *(repeat.code for repeat in error.repeats)] == ["MOM803", "MOM835"]


@pytest.mark.slow
def test_why_explains_a_path_that_avoids_a_broken_link():
    edge = OPEN + bridge("hub:1884") + bridge("middle:1883").replace("connection ", "connection other-")
    write(mosquittos(hub=OPEN, middle=OPEN + bridge("hub:1883"), edge=edge))
    code, hops = why()
    assert (code, [*hops]) == (0, [("edge", "middle"), ("middle", "hub")])
