"""Tests the search for `durable` on hand-written links."""

from __future__ import annotations

import random
import re
from dataclasses import replace
from pathlib import Path

import pytest

import momlint
from momlint.cli import main
from momlint.model.bridged.network import net_of
from momlint.model.facts.backlogs import Durability, LinkDurability
from momlint.prove.bridged import confirm
from momlint.prove.bridged.durability import outages
from momlint.prove.bridged.requirements.listing import list_requirements
from tests.prove.bridged.engines import topology_of
from tests.support.budget import seeds
from tests.support.verdicts import verdict_in

#: The tail, head and `durable` of a link. Brokers are numbered, and links lead to higher numbers.
Link = tuple[int, int, bool | None]


def topology(links: list[Link], last: int) -> str:
    lines = ["momlint: 1", "routing: {protocol: relay, syntax: mqtt}", "brokers:"]
    lines += [*(f"  b{number}:" for number in range(last + 1)), "links:"]
    for number, (tail, head, durable) in enumerate(links):
        stated = "" if durable is None else f", durable: {str(durable).lower()}"
        lines.append(f"  - {{id: l{number}, from: b{tail}, to: b{head}{stated}}}")
    return "\n".join([*lines, "topics:", f'  "t/#": {{publishers: [b0], subscribers: [b{last}], durable: true}}', ""])


def connects(links: list[Link], last: int) -> bool:
    reached = {0}
    for tail, head, _ in sorted(links, key=lambda link: link[0]):
        if tail in reached:
            reached.add(head)
    return last in reached


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(20))
def test_exactly_the_links_without_a_detour_matter(seed: int) -> None:
    draw = random.Random(seed)
    last = draw.randint(1, 4)
    pairs = [sorted(draw.sample(range(last + 1), 2)) for _ in range(draw.randint(last, 2 * last))]
    links = [(tail, head, draw.choice([True, False, None])) for tail, head in pairs]
    expected = {
        ("MOM820" if durable is False else "MOM816", last + 6 + number)
        for number, (_, _, durable) in enumerate(links)
        if not durable and connects(links, last) and not connects(links[:number] + links[number + 1 :], last)
    }
    findings = momlint.check_text(topology(links, last), select=["MOM816", "MOM820", "MOM902"]).findings
    assert {(finding.code, finding.span.start.line) for finding in findings} == expected


@pytest.mark.parametrize(("durable", "verdict"), [(True, "Proved"), (False, "Failed"), (None, "Incomplete")])
def test_the_verdict_follows_the_link(
    durable: bool | None, verdict: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "topology.yaml").write_text(topology([(0, 1, durable)], 1))
    main(["check", str(tmp_path / "topology.yaml")])
    text = verdict_in(capsys.readouterr().out)
    assert text.startswith(verdict)
    assert ("Publishers   `qos=1` or more" in text) == bool(durable)


def test_an_ignored_doubt_is_no_proof() -> None:
    assert not momlint.check_text(topology([(0, 1, None)], 1), ignore=["MOM816"]).summary.complete


def test_import_leaves_durability_unknown(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "a.conf").write_text("connection up\naddress b.example:1883\ntopic t in 1\n")
    main(["import", str(tmp_path / "a.conf")])
    imported = capsys.readouterr().out
    requirement = 'topics:\n  t: {publishers: ["b.example*"], subscribers: [a], durable: true}\n'
    report = momlint.check_text(imported + requirement, ignore=["MOM805"])
    assert [finding.reason for finding in report.findings] == ["durability-unknown"]


def test_a_route_that_never_delivers_is_not_durable() -> None:
    text = topology([(1, 0, True)], 1).replace("  b0:", "  b0: {external: true}").replace('"t/#"', "t")
    assert "MOM803" in {finding.code for finding in momlint.check_text(text).findings}


@pytest.mark.parametrize("durable", [True, False, None])
def test_the_solver_confirms_the_query(durable: bool | None) -> None:
    text = topology([(0, 1, durable)], 1)
    proof = momlint.check_text(text).proof
    assert proof.questions == proof.decided_twice > 0


@pytest.mark.parametrize("limit", ["_MAX_OUTAGE_STEPS", "_MAX_OUTAGE_NODES"])
def test_the_verdict_names_a_query_above_the_limit(
    limit: str, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(confirm, limit, 0)
    (tmp_path / "topology.yaml").write_text(topology([(0, 1, True)], 1))
    assert main(["check", "--verbose", str(tmp_path / "topology.yaml")]) == 0
    confirmed = "momlint alone proved durability; z3 confirmed the rest."
    assert re.search(rf"{confirmed}\n  Not cross-checked: where [^;]+$", capsys.readouterr().out)
    assert main(["check", "--engine", "smt", str(tmp_path / "topology.yaml")]) == 0
    assert "z3 confirmed the result" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("links", "method", "planted"),
    [
        pytest.param([(0, 1, False)], "_Outages.delivers", True, id="false detour"),
        pytest.param([(0, 1, None)], "_Outages.delivers", True, id="false detour around an unknown link"),
        pytest.param([(0, 1, False), (0, 1, False)], "_Outages.delivers", False, id="missed detour"),
        pytest.param([(0, 1, False)], "OutageCheck._weak_steps", (), id="missed outage"),
    ],
)
def test_a_planted_disagreement_is_reported(
    links: list[Link], method: str, planted: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = topology(links, 1)
    assert "MOM902" not in {finding.code for finding in momlint.check_text(text).findings}
    monkeypatch.setattr(f"{outages.__name__}.{method}", lambda *_, **__: planted)
    codes = {finding.code for finding in momlint.check_text(text).findings}
    assert codes & {"MOM820", "MOM902"} == {"MOM902"}


@pytest.mark.parametrize("seed", seeds(20))
def test_the_engines_agree_on_qos_shared_connections_and_loop_prevention(seed: int) -> None:
    draw = random.Random(seed)
    last = draw.randint(1, 4)
    links: list[Link] = [(tail, tail + 1, None) for tail in range(last)]
    pairs = [draw.sample(range(last + 1), 2) for _ in range(draw.randint(0, 6))]
    links += [(tail, head, None) for tail, head in pairs]
    text = topology(links, last).replace("publishers: [b0]", "publishers: [b0, b1]")
    net = net_of(topology_of(text))
    guards = (
        guard._replace(once=draw.random() < 0.5, split=draw.choice(["none", "link", "connection"]))
        for guard in net.guards
    )
    kinds = [
        Durability("kept"),
        Durability("kept", needs_qos=True),
        Durability("lost"),
        Durability("lost", lowers_qos=True),
        Durability("unknown"),
        Durability("unknown", lowers_qos=True, needs_qos=True),
    ]
    configured = {
        f"l{number}": LinkDurability(draw.randrange(len(links)), (draw.choice(kinds),)) for number in range(len(links))
    }
    queries = confirm.Queries()
    checker = confirm.CrossCheck(confirm.Engines("smt"), queries)
    net = replace(net, guards=tuple(guards))
    outages.check_link_outages(net, list_requirements(net).durable, configured, checker)
    assert queries.confirmed == queries.asked > 0


def test_an_unknown_link_leaves_the_other_requirements_decided() -> None:
    text = """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub-a, hub-b]
links:
  - {between: [shop, hub-a], alternatives: {hub-a: [hub-b]}}
  - {between: [hub-a, hub-b], durable: true}
topics:
  sales: {publishers: [shop], subscribers: [hub-a], durable: true}
  prices: {publishers: [hub-a], subscribers: [shop]}
"""
    verdict = momlint.check_text(text).verdict
    assert verdict.status == "incomplete"
    states = {entry.topic: entry.state for entry in verdict.requirements}
    assert states == {"sales": "depends-on-gap", "prices": "holds"}
    assert [entry.name for entry in verdict.properties if entry.state != "holds"] == ["durability"]


def shop_to_hq(routing: str, *links: str) -> momlint.Report:
    lines = ["momlint: 1", f"routing: {{protocol: relay, {routing}}}", "brokers: [shop, hq, depot, office]", "links:"]
    lines += [f"  - {{{link}}}" for link in links]
    lines += ["topics:", "  orders: {publishers: [shop], subscribers: [hq], durable: true}"]
    return momlint.check_text("\n".join(lines), ignore=["MOM2", "MOM805"])


def outage_faults(report: momlint.Report) -> list[str]:
    assert report.proof.questions == report.proof.decided_twice
    return [finding.data["link"] for finding in report.findings if finding.code in ("MOM820", "MOM902")]


DIRECT = "id: direct, from: shop, to: hq, durable: true, choice: {group: out}"
FALLBACK = "id: spare, from: shop, to: depot, durable: false, choice: {group: out, fallback: true}"


def test_a_fallback_takes_the_messages_of_a_noticed_outage() -> None:
    report = shop_to_hq("syntax: mqtt", DIRECT, FALLBACK)
    assert outage_faults(report) == ["direct"]
    assert "the link `spare` then takes it" in report.findings[0].message


@pytest.mark.parametrize(
    "further",
    [
        pytest.param("from: depot, to: hq, durable: false", id="the fallback leads on"),
        pytest.param(
            "id: second, from: shop, to: hq, durable: true, choice: {group: out}", id="an ordinary link is up"
        ),
    ],
)
def test_a_fallback_need_not_lose_a_durable_message(further: str) -> None:
    report = shop_to_hq("syntax: mqtt", DIRECT, FALLBACK, further)
    assert outage_faults(report) == []
    assert report.verdict.status == "proved"


@pytest.mark.parametrize(
    ("first", "second", "faults"), [(False, False, ["fibre"]), (False, True, ["fibre"]), (True, False, [])]
)
def test_once_gives_a_message_to_the_first_link_until_the_outage_is_noticed(
    first: bool, second: bool, faults: list[str]
) -> None:
    links = f"id: fibre, from: shop, to: hq, durable: {first}", f"id: radio, from: shop, to: hq, durable: {second}"
    assert outage_faults(shop_to_hq("guard: {once: true}", *links)) == faults


def test_the_next_link_of_once_must_deliver_too() -> None:
    report = shop_to_hq(
        "guard: {once: true, hops: 1}",
        "id: fibre, from: shop, to: depot, durable: true, unguarded: true",
        "id: radio, from: shop, to: depot, durable: true",
        "from: depot, to: hq, durable: true",
    )
    assert outage_faults(report) == ["fibre"]


def test_an_unknown_at_one_address_does_not_hide_a_loss_at_another() -> None:
    report = shop_to_hq(
        "product: rabbitmq, syntax: mqtt, guard: {hops: 2}",
        "id: last, from: shop, to: hq, durable: true, alternatives: {shop: [depot]}",
        "id: detour, from: shop, to: depot, durable: false",
    )
    assert report.verdict.status == "failed"
    assert {finding.data["link"] for finding in report.findings if finding.code == "MOM820"} == {"detour"}
