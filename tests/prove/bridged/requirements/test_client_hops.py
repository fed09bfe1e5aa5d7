"""Requirements on clients agree with a brute-force oracle. The hops are records, so no product takes part."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partialmethod

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.checking.certificates.records import find_paths
from momlint.findings import Report
from momlint.findings.verdict import State, Status
from momlint.model.bridged.network import net_of
from momlint.model.facts.clients import ClientHop, ClientName
from momlint.model.topology.load import load_source
from momlint.model.topology.resolution.resolve import Resolver
from momlint.prove.bridged.failures import survival
from momlint.prove.certificates.bridged.deliveries import check_deliveries
from momlint.prove.certificates.bridged.loops import Unproved
from momlint.report import json as json_report
from momlint.report import markdown
from momlint.source.reader import read_any
from tests.prove.bridged.requirements import client_oracle
from tests.prove.bridged.requirements.client_hops import RUN, hop, line
from tests.support.budget import seeds
from tests.support.verdicts import items_under, verdict_text

LINE = """\
momlint: 1
routing: {protocol: relay}
brokers: {edge: , hub: }
links: [{from: edge, to: hub, topics: [{filter: "flow/#", add: site/}]}]
topics:
"""
Check = Callable[..., Report]


@pytest.fixture
def check(monkeypatch: pytest.MonkeyPatch) -> Check:
    def run(text: str, *hops: ClientHop, engine: str = "graph") -> Report:
        monkeypatch.setattr(Resolver, "run", partialmethod(RUN, client_hops=hops))
        options = Options(engine=engine, finds_corrections=False)
        return merge([lint_bytes(text.encode(), "t.yaml", options)], options)

    return run


def errors(report: Report) -> list[tuple[str, int, str]]:
    found = (finding for finding in report.findings if finding.severity == "error")
    return [(finding.code, finding.span.start.line, finding.message) for finding in found]


def is_certified(text: str) -> bool:
    (loaded,) = load_source(read_any(text.encode(), "t.yaml"))
    net = net_of(loaded.topology)
    try:
        return check_deliveries(net, find_paths(net)) == loaded.topology.topics[0].routes
    except Unproved:
        return False


def compare(check: Check, series: Sequence[int], engine: str) -> Counter[State]:
    states: Counter[State] = Counter()
    for seed in series:
        setup = client_oracle.generate(seed)
        hops = [
            hop(own.client, own.broker, connects=own.connects, readable=own.readable, writable=own.writable)
            for own in setup.hops
        ]
        report = check(setup.text, *hops, engine=engine)
        violated = client_oracle.violated_rules(setup)
        (record,), (result,) = report.proof.requirements, report.verdict.requirements
        result = result.apart_from_duplicates()  # The oracle counts no copies.
        assert record.violated == violated, seed
        assert {finding.code for finding in report.findings} & {"MOM803", "MOM819", "MOM901", "MOM902"} == violated, (
            seed
        )
        unproved = State.DEPENDS_ON_GAP if any(client_oracle.exposed(setup)) else State.HOLDS
        if unproved is State.HOLDS and client_oracle.is_cut_off(setup):
            unproved = State.DOUBTED
        if any(finding.code == "MOM503" for finding in report.findings):
            unproved = State.DOUBTED  # The scenario leaves no route.
        assert result.state is (State.FAILS if violated else unproved), seed
        if setup.subscribers and all(own.connects for own in setup.hops):
            assert is_certified(setup.text) == client_oracle.delivers(setup), seed
        states[result.state] += 1
    return states


@pytest.mark.slow
def test_some_random_requirements_agree_with_the_oracle(check: Check) -> None:
    compare(check, range(25), "graph")


@pytest.mark.slow
@pytest.mark.parametrize(("engine", "count"), [("graph", 150), ("smt", 25)])
@pytest.mark.sample(1)
def test_many_random_requirements_agree_with_the_oracle(check: Check, engine: str, count: int) -> None:
    states = compare(check, seeds(count, first=25), engine)
    assert states[State.HOLDS] > count / 10 < states[State.FAILS]


@pytest.mark.slow
def test_the_sampling_of_large_topologies_keeps_every_client(check: Check, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(survival, "PRUNE_FROM", 0)
    monkeypatch.setattr(survival, "SAMPLE_FROM", 0)
    compare(check, seeds(50, first=30), "graph")


ROUTE = LINE + '  "flow/#": {publishers: [{client: pump}], subscribers: [{client: board}], arrives_as: "site/#"}\n'
PUMP, BOARD = hop("pump", "edge"), hop("board", "hub")


def group(name: str, *, is_allowed: bool) -> ClientName:
    return ClientName("group", name, line(4), "reads", may_read=is_allowed)


@pytest.mark.parametrize(
    ("hops", "at", "why"),
    [
        ((hop("pump", "edge", connects=False), BOARD), 3, "`pump` is stopped: the port is closed"),
        ((hop("pump", "edge", writable=(("flow/+/#", False),)), BOARD), 2, "`pump` may not write `flow` at `edge`"),
        ((PUMP, hop("board", "hub", readable=(("flow/#", False),))), 2, "`board` may not read `site/flow` at `hub`"),
        ((PUMP, hop("board", "hub", names=(group("g", is_allowed=False),))), 4, "may not join the group `g`"),
        ((PUMP, hop("board", "hub", is_observer=True)), 6, "`board` is a scaler"),
    ],
)
def test_a_broken_condition_is_an_error_at_its_line(check: Check, hops: list[ClientHop], at: int, why: str) -> None:
    ((code, number, message),) = errors(report := check(ROUTE, *hops))
    assert (code, number, report.verdict.requirements[0].state) == ("MOM803", at, State.FAILS)
    assert why in message


@pytest.mark.slow
def test_the_link_of_a_client_is_neither_a_hop_nor_transit(check: Check) -> None:
    text = ROUTE.replace("edge: , hub: ", "edge: {transit: false}, hub: {transit: false}")
    text = text.replace("arrives_as", "max_hops: 1, arrives_as").replace("to: hub,", "to: hub, max_hops: 1,")
    assert check(text, PUMP, BOARD, engine="smt").verdict.requirements[0].state is State.HOLDS
    assert is_certified(text)


def test_a_stopped_subscriber_gets_no_further_finding_after_a_failure(check: Check) -> None:
    report = check(ROUTE + "failures: {tolerate: {links: 1}}\n", PUMP, hop("board", "hub", readable=()))
    assert report.proof.requirements[0].violated == {"MOM803"}


def test_a_missing_link_names_the_clients(check: Check) -> None:
    ((_, _, message),) = errors(check(ROUTE.replace('filter: "flow', 'filter: "other'), PUMP, BOARD))
    assert message.endswith("(required of the clients `pump` and `board`)")


def test_the_verdict_names_each_assumption(check: Check) -> None:
    report = check(ROUTE, hop("pump", "edge", conditions=(), writable=None), hop("board", "hub", protocol="kafka"))
    assert report.verdict.status is Status.PROVED
    pump, board = items_under("Assumed", verdict_text(report))
    assert pump.startswith("The service `pump` can connect, can log in, has permission for its topics and queues and")
    assert pump.endswith(" writes the required topics.")
    assert board == "The service `board` may join its consumer group and reads the required topics."
    assert "from <code>pump</code> to <code>board</code>" in markdown.render(report)
    verdict = json.loads(json_report.render(report))["verdict"]
    assert {"condition": "client-group", "links": 0} in verdict["assumptions"]
    assert verdict["requirements"][0]["clients"][1] == {
        "name": "board",
        "role": "subscribers",
        "assumed": ["client-group", "client-reads"],
    }


def test_an_unknown_name_gets_a_suggestion(check: Check) -> None:
    report = check(ROUTE, PUMP, hop("boards", "hub"))
    assert errors(report) == [("MOM104", 6, "the deployment has no client `board`; did you mean `boards`?")]


@pytest.mark.parametrize(
    "text", [ROUTE, LINE + '  "flow/#": {publishers: [edge], never: [{client: board}]}\n'], ids=["subscriber", "never"]
)
def test_a_client_without_a_known_broker_makes_the_run_incomplete(check: Check, text: str) -> None:
    report = check(text, PUMP, hop("board", ""))
    assert (report.verdict.status, errors(report)) == (Status.INCOMPLETE, [])


def test_a_client_of_two_brokers_needs_the_key_broker(check: Check) -> None:
    hops = PUMP, BOARD, hop("board", "edge")
    assert errors(check(ROUTE, *hops)) == [("MOM102", 6, "the client `board` uses several brokers: `hub` and `edge`")]
    assert check(ROUTE.replace("board}", "board, broker: hub}"), *hops).verdict.status is Status.PROVED
    assert "does not use" in errors(check(ROUTE.replace("pump}", "pump, broker: hub}"), PUMP, BOARD))[0][2]


def test_each_pair_of_clients_is_a_route_even_at_one_broker(check: Check) -> None:
    text = LINE + '  t: {publishers: [{client: "pump*"}], subscribers: [edge, {client: board}]}\n'
    text += "failures: {colours: {down: [edge]}}\n"
    hops = (
        hop("pump1", "edge"),
        hop("pump2", "edge"),
        hop("pump-scaler", "edge", is_observer=True),
        hop("board", "edge"),
    )
    (record,) = check(text, *hops).proof.requirements
    assert (record.routes, record.exempt, record.violated) == (4, 4, set())


def test_an_observer_reads_nothing(check: Check) -> None:
    text = LINE + '  "flow/#": {publishers: [edge], never: [{client: board}]}\n'
    assert check(text, hop("board", "hub", is_observer=True)).verdict.requirements[0].state is State.HOLDS


def test_never_covers_every_address_of_a_client(check: Check) -> None:
    text = LINE + "  t: {publishers: [edge], never: [{client: board}]}\n"
    assert check(text, BOARD).verdict.requirements[0].state is State.HOLDS
    assert check(text, hop("board", "hub", other_nodes=("edge",))).verdict.status is Status.INCOMPLETE


@pytest.mark.parametrize(("readable", "violated"), [("x/" * 30 + "t", {"MOM819"}), ("y/#", set())])
def test_never_covers_the_names_that_a_loop_creates(check: Check, readable: str, violated: set[str]) -> None:
    text = LINE.replace('"flow/#", add: site/}]}', '"#", add: x/}]}, {from: hub, to: edge}')
    text += "  t: {publishers: [edge], never: [{client: board}]}\n"
    (record,) = check(text, hop("board", "hub", readable=((readable, False),))).proof.requirements
    assert (record.violated, record.undecided) == (violated, "")


def test_a_routed_topology_rejects_clients(check: Check) -> None:
    text = "momlint: 1\nbrokers: {edge: , hub: }\nlinks: [{between: [edge, hub]}]\n"
    ((code, _, message),) = errors(
        check(text + "topics: {t: {publishers: [{client: pump}], subscribers: [hub]}}", PUMP)
    )
    assert (code, message.split()[0]) == ("MOM102", "`client`")


@pytest.mark.parametrize(
    ("entry", "why"),
    [
        ("{publishers: [{client: pump, queue: q}], subscribers: [hub]}", "unknown field `queue`"),
        ("{publishers: [edge], never: [{client: pump, broker: hub}]}", "unknown field `broker`"),
        ("{publishers: [edge], subscribers: [{clint: pump}]}", "did you mean `client`"),
        ("{publishers: [{client: [pump]}], subscribers: [hub]}", "`client` of item 1"),
    ],
)
def test_a_malformed_client_is_one_located_error(check: Check, entry: str, why: str) -> None:
    ((code, number, message),) = (
        error for error in errors(check(f"{LINE}  t: {entry}\n", PUMP)) if error[0] == "MOM102"
    )
    assert (code, number) == ("MOM102", 6)
    assert why in message
