"""Checks colours, tolerated failures, takeover and standby addresses in bridged topologies."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes
from momlint.findings import Finding, Severity
from tests.support.paths import CHECKOUT
from tests.support.repositories import run, write

START = "momlint: 1\nrouting: {protocol: relay, guard: {split_horizon: connection}}\n"
#: `shop` reaches `hq` through `east` or its standby `west`, which forwards only sales.
SHOPS = f"""{START}brokers: {{shop: , east: , west: , hq: }}
links:
  - {{from: shop, to: east, connection: shop.up, alternatives: {{east: [west]}}}}
  - {{from: east, to: hq}}
  - {{from: west, to: hq, topics: [{{filter: "sale/#"}}]}}
"""
SALES = 'topics: {"sale/#": {publishers: [shop], subscribers: [hq]}}\n'
LOOP = f"""{START}brokers: {{edge: , hub: , core: }}
links:
  - {{id: up, from: edge, to: hub, alternatives: {{hub: [core]}}}}
  - {{from: core, to: edge}}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def faults(text: str) -> list[Finding]:
    report = lint_bytes(text.encode(), "t.yaml", Options())
    return [finding for finding in report.findings if finding.severity is not Severity.NOTE]


def coloured(text: str) -> list[tuple[str, object]]:
    return [(finding.code, finding.data.get("colour")) for finding in faults(text)]


def bridge(name: str, addresses: str, *topics: str) -> str:
    return f"connection {name}\naddress {addresses}\n" + "".join(f"topic {topic} 1\n" for topic in topics)


def mosquittos(folder: str, **bridges: str) -> dict[str, str]:
    return {f"{folder}/{name}.conf": f"listener 1883\nallow_anonymous true\n{text}" for name, text in bridges.items()}


def test_a_loop_after_one_failover_is_a_warning() -> None:
    (finding,) = faults(LOOP)
    assert (finding.code, finding.severity, finding.data["standby"]) == ("MOM801", Severity.WARNING, "core")


@pytest.mark.parametrize(
    ("failures", "colour"),
    [("colours: {first: [hub], second: [hub]}", "first"), ("tolerate: {brokers: 1}", None)],
)
def test_a_declared_failure_makes_the_loop_one_error(failures: str, colour: str | None) -> None:
    (finding,) = faults(f"{LOOP}failures: {{{failures}}}")
    assert (finding.code, finding.severity) == ("MOM801", Severity.ERROR)
    assert finding.witness is not None
    assert finding.witness.colour == finding.data.get("colour") == colour
    assert f"`{colour or 'hub'}`" in finding.message


def test_a_loop_of_normal_operation_is_not_repeated() -> None:
    assert coloured(LOOP + "  - {from: hub, to: core}\nfailures: {colours: {down: [hub]}}") == [("MOM801", None)]


def test_a_link_moves_to_the_first_standby_that_is_up() -> None:
    text = LOOP.replace("core: }", "core: , spare: }").replace("[core]", "[spare, core]")
    assert coloured(text + "failures: {colours: {one: [hub], both: [hub, spare]}}") == [("MOM801", "both")]


def test_a_duplicate_in_a_colour() -> None:
    text = SHOPS + "  - {from: shop, to: west}\n" + 'subscriptions: [{at: west, filter: "#"}]\n'
    assert coloured(text + "failures: {colours: {down: [east]}}") == [("MOM804", "down")]


@pytest.mark.parametrize(
    "declared",
    [
        'topics: {"refund/#": {publishers: [shop], subscribers: [hq]}}',
        "topics: {refund/x: {publishers: [shop], subscribers: [hq]}}",
        'publications: [{at: shop, filter: "refund/#"}]\nsubscriptions: [{at: hq, filter: "#"}]',
        'subscriptions: [{at: hq, filter: "refund/#"}]',
    ],
)
@pytest.mark.slow
def test_a_connected_route_must_deliver_and_a_disconnected_one_is_exempt(declared: str) -> None:
    colours = "{normal: [], cut: [up], both: [east, west], gone: [shop, east], down: [east], again: [east]}"
    found = coloured(f"{SHOPS}{declared}\nfailures: {{colours: {colours}}}")
    assert [fault for fault in found if fault[0] != "MOM503"] == [("MOM803", "down")]
    assert ("MOM503", "both") in found


def test_never_and_max_hops_apply_in_a_colour() -> None:
    text = SHOPS + 'topics: {"sale/#": {publishers: [shop], never: [west]}}\n'
    assert coloured(text + "failures: {colours: {down: [east]}}") == [("MOM819", "down")]
    assert [finding.data["failed"] for finding in faults(text + "failures: {tolerate: single-broker}")] == [("east",)]
    far = SHOPS.replace("west, to: hq", "west, to: far").replace("hq: }", "hq: , far: }") + "  - {from: far, to: hq}\n"
    far += SALES.replace("[hq]", "[hq], max_hops: 2")
    assert coloured(far + "failures: {colours: {down: [east]}}") == [("MOM602", "down")]


@pytest.mark.parametrize("topic", ['"sale/#"', "sale/x"])
@pytest.mark.parametrize(
    ("tolerate", "cuts"),
    [
        ("{brokers: 1}", []),
        ("{brokers: 2}", [("east", "west")]),
        ("{links: 1}", [("shop.up",), ("east->hq",)]),
        ("{groups: 1}", [("rack",)]),
    ],
)
def test_tolerate_forbids_lost_routes(topic: str, tolerate: str, cuts: list[tuple[str, ...]]) -> None:
    text = SHOPS + SALES.replace('"sale/#"', topic) + "groups: {rack: [east, west], half: [east]}\n"
    found = faults(f"{text}failures: {{tolerate: {tolerate}}}")
    assert {finding.code for finding in found} <= {"MOM502"}
    assert sorted(finding.witness.cut for finding in found if finding.witness) == sorted(cuts)


@pytest.mark.parametrize("topic", ['"refund/#"', "refund/x"])
@pytest.mark.parametrize(
    ("failures", "code"), [("colours: {c: [east]}", "MOM803"), ("tolerate: {brokers: 1}", "MOM502")]
)
def test_takeover_moves_the_publishers(topic: str, failures: str, code: str) -> None:
    text = f"{SHOPS}topics: {{{topic}: {{publishers: [east], subscribers: [hq]}}}}\n"
    assert {finding.code for finding in faults(f"{text}failures: {{{failures}}}")} <= {"MOM503"}
    assert not faults(f"{text}failures: {{{failures}, takeover: {{east: hq}}}}")
    assert [finding.code for finding in faults(f"{text}failures: {{{failures}, takeover: {{east: west}}}}")] == [code]


@pytest.mark.parametrize("failures", ["colours: {c: [east]}", "tolerate: {brokers: 1}"])
def test_takeover_must_not_move_publishers_to_a_forbidden_broker(failures: str) -> None:
    text = f'{SHOPS}topics: {{"#": {{publishers: [east], never: [west]}}}}\n'
    found = [faults(f"{text}failures: {{{failures}, takeover: {{east: {target}}}}}") for target in ("hq", "west")]
    leaks = [[finding.data["broker"] for finding in findings if finding.code == "MOM819"] for findings in found]
    assert leaks == [[], ["west"]]


def test_clients_that_move_to_one_broker_keep_their_own_routes() -> None:
    text = f'{SHOPS}topics: {{"sale/#": {{publishers: [east, west], subscribers: [hq]}}}}\n'
    text += "failures: {colours: {c: [east, west--hq]}, takeover: {east: west}}"
    (record,) = lint_bytes(text.encode(), "t.yaml", Options()).proof.requirements
    # The route from `west` is exempt. The one from `east` would have a path if `east` worked, so it is required.
    assert (record.exempt, record.violated) == (1, {"MOM803"})


def test_a_takeover_must_be_able_to_move_clients() -> None:
    for failures in ("takeover: {east: west}", "takeover: {east: east}, colours: {down: [east]}"):
        assert coloured(f"{SHOPS}{SALES}failures: {{{failures}}}") == [("MOM102", None)]


def test_an_ambiguous_connection_is_an_error() -> None:
    text = SHOPS.replace("east, to: hq", "east, to: hq, connection: east.up")
    assert coloured(text + "failures: {colours: {cut: [up]}}") == [("MOM102", None)]


def test_an_external_standby_hides_the_addresses_after_it() -> None:
    edge = bridge("up", "hub:1883 cloud.example.net:1883 core:1883", "alarm/# out")
    write(mosquittos("d", edge=edge, hub="", core=bridge("down", "edge:1883", "alarm/# out")))
    write({"t.yaml": "momlint: 1\ndeployment: d\nfailures: {colours: {down: [hub]}}\n"})
    assert "edge → cloud.example.net" in run("trace", "t.yaml", "--from=edge", "--topic=alarm/x", "--scenario=down")[1]
    report = json.loads(run("check", "t.yaml", "--format=json")[1])
    assert [finding["severity"] for finding in report["findings"] if finding["code"] == "MOM801"] == ["warning"]


@pytest.mark.slow
def test_a_broker_fails_with_its_accounts() -> None:
    accounts = "accounts { A { users: [{user: a, password: x}] } }\n"
    leaf = 'leafnodes { remotes: [{url: "nats://a:x@hub:7422", account: A}] }\n'
    write({"d/hub.conf": f"port: 4222\n{accounts}leafnodes {{ port: 7422 }}\n", "d/leaf.conf": accounts + leaf})
    write({"t.yaml": "momlint: 1\ndeployment: d\nfailures: {colours: {normal: [], down: [hub]}}\n"})
    asked = "trace", "t.yaml", "--from=leaf/A", "--to=hub/A", "--topic=x"
    assert [run(*asked, option)[0] for option in ("--scenario=normal", "--scenario=down", "--fail=hub")] == [0, 1, 1]


@pytest.mark.slow
def test_commands_select_a_colour() -> None:
    write({"t.yaml": SHOPS + SALES + "failures: {colours: {down: [east], shut: [hq]}, takeover: {hq: east}}"})
    for command in ("trace", "why"):
        asked = command, "t.yaml", "--from=shop", "--to=hq", "--topic=sale/x"
        assert "west" not in run(*asked)[1]
        code, output = run(*asked, "--scenario=down")
        assert (code, "in scenario down" in output, "west → hq" in output) == (0, True, True)
        code, output = run(*asked, "--scenario=shut")
        assert (code, "its clients move to east" in output) == (0, True)
        assert run(*asked, "--scenario=other")[0] == 2
    drawn = [run("view", "t.yaml", "--svg", "--from=shop", "--to=hq", *more) for more in ([], ["--scenario=down"])]
    assert [code for code, _ in drawn] == [0, 0]
    assert drawn[0][1] != drawn[1][1]


@pytest.mark.parametrize(
    ("failures", "failure"),
    [
        ("colours: {down: [east]}", {"failed": ["east"], "colour": "down"}),
        ("tolerate: {brokers: 1}", {"failed": ["east"]}),
    ],
)
@pytest.mark.parametrize("edit", [('filter: "sale/#"', 'filter: "sales/#"'), (", alternatives: {east: [west]}", "")])
@pytest.mark.slow
def test_diff_reports_what_breaks_only_after_a_failure(failures: str, failure: object, edit: tuple[str, str]) -> None:
    old = f"{SHOPS}{SALES}failures: {{{failures}}}\n"
    write({"old/t.yaml": old, "new/t.yaml": old.replace(*edit)})
    assert run("diff", "old/t.yaml", "old/t.yaml")[0] == 0
    code, output = run("diff", "old/t.yaml", "new/t.yaml")
    assert (code, "breaking changes only after a failure" in output) == (1, True)
    (deployment,) = json.loads(run("diff", "old/t.yaml", "new/t.yaml", "--format=json")[1])["deployments"]
    breaking = [
        (change["kind"], change["destinations"], change["failure"])
        for change in deployment["changes"]
        if change["breaking"]
    ]
    assert breaking == [("lost", ["hq"], failure)]


@pytest.mark.slow
def test_diff_selects_a_colour() -> None:
    old = SHOPS + SALES + "failures: {colours: {normal: [], down: [east]}}\n"
    write({"old/t.yaml": old, "new/t.yaml": old.replace('filter: "sale/#"', 'filter: "sales/#"')})
    codes = [run("diff", "old/t.yaml", "new/t.yaml", "--scenario", colour)[0] for colour in ("normal", "down", "other")]
    assert codes == [0, 1, 2]


def test_diff_selects_a_colour_of_a_routed_topology() -> None:
    old = (CHECKOUT / "examples/topologies/triangle/topology.yaml").read_text()
    write({"old.yaml": old, "new.yaml": old.replace("{to: 2, via: 3, colours: [2]}", "{to: 2, via: 2, colours: [2]}")})
    assert run("diff", "old.yaml", "new.yaml", "--scenario=1")[0] == 0
    code, output = run("diff", "old.yaml", "new.yaml", "--scenario=2")
    assert (code, output.endswith("compared, in scenario 2.\n")) == (1, True)


def test_fix_leaves_a_loop_that_exists_only_after_failover() -> None:
    edge = bridge("up", "hub:1883 core:1883", "alarm/# out")
    files = mosquittos("d", edge=edge, hub="", core=bridge("down", "edge:1883", "alarm/# out"))
    write({**files, "t.yaml": "momlint: 1\ndeployment: d\nfailures: {colours: {down: [hub]}}\n"})
    assert [run("fix", path)[0] for path in ("d", "t.yaml")] == [0, 1]
    assert {name: Path(name).read_text() for name in files} == files


def test_fix_keeps_a_path_that_a_colour_needs() -> None:
    edge = bridge("direct", "core:1883", "alarm/# out") + bridge("up", "hub:1883", "alarm/# out")
    files = mosquittos("d", edge=edge, hub=bridge("on", "core:1883", "alarm/# out"), core="")
    colours = "{first: [hub], second: [edge->core]}"
    write({**files, "t.yaml": f"momlint: 1\ndeployment: d\nfailures: {{colours: {colours}}}\n"})
    run("fix", "t.yaml")
    assert {name: Path(name).read_text() for name in files} == files
    Path("t.yaml").unlink()
    run("fix", "d")
    assert {name: Path(name).read_text() for name in files} != files


def test_the_verdict_counts_scenarios_and_disconnected_routes() -> None:
    text = SHOPS + SALES + "failures: {colours: {normal: [], down: [east], cut: [up], gone: [shop]}}"
    proof = lint_bytes(text.encode(), "t.yaml", Options()).proof
    assert (proof.required_routes, proof.scenarios, proof.exempt_routes) == (1, 3, 2)


def test_a_nats_leaf_connection_is_named_by_its_servers() -> None:
    requirement = 'topics: {"a.>": {publishers: [edge], subscribers: [hub]}}\nfailures: {tolerate: {links: 1}}\n'
    Path("servers").mkdir()
    Path("servers/hub.conf").write_text("server_name: hub\nleafnodes { port: 7422 }\n")
    Path("servers/edge.conf").write_text('server_name: edge\nleafnodes { remotes: [{url: "nats-leaf://hub:7422"}] }\n')
    (finding,) = faults(f"momlint: 1\ndeployment: servers\n{requirement}")
    assert finding.message.startswith("if the connection between `edge` and `hub` fails, `hub` no longer gets `a.>`")
