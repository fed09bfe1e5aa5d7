"""Tests the state of the requirements that need a link which is refused or in doubt, and their certificates."""

import json
from pathlib import Path

import pytest

from momlint.findings.verdict import Status
from tests.checking.deployments import (
    CLOSED,
    ON_A_REQUIRED_ROUTE,
    OPEN,
    REFUSED,
    TO_HUB,
    bridge,
    cluster_member,
    compose,
    mosquittos,
    nats_servers,
    topology,
)
from tests.support.repositories import check, codes, run, write

TO_CLOUD = '"t/#": {publishers: [edge], subscribers: [cloud]}'
HUB_DOWN = "failures:\n  colours: {normal: [], hub-down: [hub]}\n"


def states(report):
    return {entry.topic: entry.state for entry in report.verdict.requirements}


def errors(report):
    return [finding for finding in report.findings if finding.severity == "error"]


@pytest.mark.parametrize("name", REFUSED)
def test_a_requirement_over_a_refused_link_is_an_error_at_the_cause(name):
    code, files = REFUSED[name]
    write(files)
    report = check()
    (error,) = errors(report)
    (repeat,) = error.repeats
    assert ({error.code, repeat.code}, error.file, error.span) == ({code, "MOM803"}, repeat.file, repeat.span)
    assert "topology.yaml" in [related.file for related in error.related]
    assert [*error.affected.topics] == [*states(report)]
    assert (report.verdict.status, [*states(report).values()]) == (Status.FAILED, ["fails"])


@pytest.mark.slow
def test_a_hidden_cause_fails_no_run():
    write(REFUSED["anonymous"][1])
    assert run("check", ".")[0] == 1
    assert run("check", ".", "--strict", "--ignore", "MOM808")[0] == 0
    assert check(ignore=["MOM808"]).verdict.status is Status.NOT_PROVED
    assert codes(check(ignore=["MOM803"])) == ["MOM808 error"]


def test_a_hidden_cause_does_not_hide_the_error_of_a_reported_one():
    ignored = "# momlint: ignore[MOM808]\naddress"
    edge = OPEN + bridge("hub:1883").replace("address", ignored)
    write(mosquittos(edge=edge, hub=CLOSED + bridge("cloud:1883"), cloud=CLOSED) | topology(TO_CLOUD))
    assert [error.file for error in errors(check())] == ["hub/mosquitto.conf"]


def test_only_the_requirements_that_need_the_link_fail():
    edge = OPEN + bridge("hub:1883") + bridge("cloud:1883", "u/#") + bridge("spare:1883", "v/#")
    needs = (
        TO_HUB,
        '"u/#": {publishers: [edge], subscribers: [cloud]}',
        '"v/#": {publishers: [edge], subscribers: [spare]}',
    )
    write(mosquittos(edge=edge, hub=CLOSED, cloud=OPEN, spare=CLOSED) | topology(*needs))
    report = check()
    assert states(report) == {"t/#": "fails", "u/#": "holds", "v/#": "fails"}
    assert [(error.span.start.line, *error.affected.topics) for error in errors(report)] == [(4, "t/#"), (10, "v/#")]


def test_the_error_lists_the_suspects_if_the_search_for_the_cause_reaches_its_limit(monkeypatch):
    monkeypatch.setattr("momlint.checking.requirements.MAX_RECHECKS", 0)
    edge = OPEN + bridge("hub:1883") + bridge("cloud:1883", "u/#")
    write(mosquittos(edge=edge, hub=CLOSED, cloud=CLOSED) | topology(TO_HUB))
    (error,) = (error for error in errors(check()) if error.code == "MOM803")
    assert (error.file, [related.span.start.line for related in error.related]) == ("topology.yaml", [4, 7])


def test_a_second_path_delivers_without_the_refused_link():
    edge = OPEN + bridge("hub:1884") + bridge("relay:1883")
    write(mosquittos(edge=edge, relay=OPEN + bridge("hub:1883"), hub=OPEN) | topology(TO_HUB))
    report = check()
    assert (states(report), codes(report)) == ({"t/#": "holds"}, ["MOM804 warning", "MOM808 error"])


def test_a_refused_link_still_breaks_never():
    write(
        mosquittos(edge=OPEN + bridge("hub:1883"), hub=CLOSED) | topology('"t/#": {publishers: [edge], never: [hub]}')
    )
    assert codes(check()) == ["MOM808 error", "MOM819 error"]


@pytest.mark.parametrize(
    ("hub", "spare", "failures", "state"),
    [
        (OPEN, CLOSED, "", "holds"),
        (OPEN, CLOSED, HUB_DOWN, "fails"),
        # The bridge moves on to its next address.
        (CLOSED, OPEN, "", "holds"),
        (CLOSED, CLOSED, "", "fails"),
    ],
)
def test_a_refused_address_breaks_only_that_address(hub, spare, failures, state):
    up = bridge("cloud:1883")
    edge = OPEN + bridge("hub:1883 spare:1883")
    write(mosquittos(edge=edge, hub=hub + up, spare=spare + up, cloud=OPEN) | topology(TO_CLOUD, more=failures))
    assert states(check()) == {"t/#": state}


def test_a_clash_of_client_ids_doubts_only_the_requirements_over_its_links():
    files = ON_A_REQUIRED_ROUTE["MOM809"] | {"third.conf": OPEN + bridge("hub:1883", "v/#")}
    others = '"u/#": {publishers: [twin], subscribers: [hub]}', '"v/#": {publishers: [third], subscribers: [hub]}'
    write(files | topology(TO_HUB, *others))
    assert states(check(ignore=["MOM809"])) == {"t/#": "doubted", "u/#": "doubted", "v/#": "holds"}


@pytest.mark.slow
def test_a_requirement_in_doubt_fails_the_run():
    write(ON_A_REQUIRED_ROUTE["MOM817"])
    assert [run("check", ".", *flags)[0] for flags in ([], ["--strict"], ["--strict", "--ignore", "MOM817"])] == [
        1,
        1,
        0,
    ]


@pytest.mark.parametrize("code", ["MOM808", "MOM809"])
@pytest.mark.slow
def test_a_broken_requirement_gets_no_certificate(code, monkeypatch):
    write(ON_A_REQUIRED_ROUTE[code])
    arguments = "check", ".", "--ignore", code, "--certificate", "proof.cert"
    assert run(*arguments)[0] == 2
    assert not Path("proof.cert").exists()

    # Earlier releases wrote the certificate.
    with monkeypatch.context() as patch:
        patch.setattr("momlint.checking.certificates.records.why_uncertifiable", lambda requirements: "")
        assert run(*arguments)[0] == 0
    assert "deliveries" in Path("proof.cert").read_text()
    exit_code, output = run("verify", "proof.cert")
    assert (exit_code, "the requirement `t/#`" in output, code in output or "MOM803" in output) == (1, True, True)


@pytest.mark.slow
def test_a_certificate_covers_only_the_requirements_that_hold():
    edge = OPEN + bridge("hub:1883") + bridge("cloud:1883", "u/#")
    needs = TO_HUB, '"u/#": {publishers: [edge], subscribers: [cloud]}'
    write(mosquittos(edge=edge, hub=CLOSED, cloud=OPEN) | topology(*needs))
    assert run("check", ".", "--ignore", "MOM808", "--certificate", "proof.cert")[0] == 0
    exit_code, output = run("verify", "proof.cert")
    assert exit_code == 0
    assert "1 required route delivers in normal operation; not covered: 1 required route" in output


def test_a_proof_of_delivery_names_its_assumptions():
    hub = "listener 1883\nallow_anonymous false\n"
    write({"edge.conf": OPEN + bridge("hub:1883"), "hub.conf": hub} | topology(TO_HUB))
    verdict = json.loads(run("check", ".", "--format", "json")[1])["verdict"]
    assert verdict["status"] == "proved"
    assert verdict["assumptions"] == [{"condition": name, "links": 1} for name in ("connect", "login", "start")]


@pytest.mark.slow
def test_init_drafts_no_requirement_over_a_refused_link():
    write(mosquittos(edge=OPEN + bridge("hub:1883") + bridge("cloud:1883", "u/#"), hub=CLOSED, cloud=OPEN))
    write({"topology.yaml": run("init", "--requirements")[1]})
    assert states(check()) == {"u/#": "holds"}


def test_a_cluster_with_another_route_is_only_in_doubt():
    servers = nats_servers(edge=cluster_member("hub:6223"), hub=cluster_member("edge:6222"))
    write(servers | topology('"t.>": {publishers: [edge], subscribers: [hub]}'))
    report = check()
    assert (states(report), codes(report)) == ({"t.>": "doubted"}, ["MOM808 error"])


@pytest.mark.slow
def test_an_undelivered_requirement_leads_to_a_missing_permission():
    hub = {"/mosquitto/config/mosquitto.conf": OPEN + "acl_file /acl\n", "/acl": "topic readwrite other/#\n"}
    edge = {"/mosquitto/config/mosquitto.conf": OPEN + bridge("hub:1883")}
    write(compose("eclipse-mosquitto:2.0.18", {"hub": hub, "edge": edge}) | topology(TO_HUB))
    (error,) = (error for error in errors(check()) if error.reason == "undelivered")  # The ACL refuses readers too.
    assert ("edge/mosquitto.conf", 5) in [(related.file, related.span.start.line) for related in error.related]


@pytest.mark.slow
def test_strict_fails_on_a_subscription_in_doubt():
    declared = "momlint: 1\ndeployment: .\nsubscriptions: [{at: hub, filter: 't/#'}]\n"
    write(mosquittos(edge=OPEN + bridge("hub:1883"), hub=CLOSED) | {"topology.yaml": declared})
    write({"pyproject.toml": '[tool.momlint]\nseverity = {MOM808 = "warning"}\n'})
    assert [run("check", ".", *flags)[0] for flags in ([], ["--strict"])] == [0, 3]


@pytest.mark.parametrize("command", ["why", "trace"])
def test_why_and_trace_agree_with_the_check(command):
    write(mosquittos(edge=OPEN + bridge("hub:1883") + bridge("cloud:1883"), hub=CLOSED, cloud=OPEN))
    question = command, ".", "--from", "edge", "--topic", "t/x", "--format", "json", "--to"
    exit_code, output = run(*question, "hub")
    answer = json.loads(output)
    assert (exit_code, answer["arrives"]) == (1, False)
    assert [line["span"]["start"]["line"] for line in answer["broken"]] == [4]
    assert run(*question, "cloud")[0] == 0
