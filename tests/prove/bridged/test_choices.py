"""Choices at run time in topology files.

An oracle enumerates the picks for `durable` and for certificates, which the reference does not define.
"""

from __future__ import annotations

import json
import random
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import product
from pathlib import Path
from typing import Any

import pytest
import yaml

import momlint
from momlint.prove.bridged.deliveries.paths import delivering_paths
from momlint.prove.bridged.failures import survival
from momlint.prove.bridged.specifications import paths as spec_choices
from momlint.prove.certificates.bridged.deliveries import check_deliveries
from momlint.prove.certificates.bridged.loops import Unproved
from tests.prove.bridged import rendered_models
from tests.prove.bridged.certifying import certify, edit_record
from tests.prove.bridged.factory import net_from
from tests.support.budget import seeds
from tests.support.repositories import run, write

Json = dict[str, Any]
TOPICS = ("t/a", "t/b")
A_BLOCK = 25


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def link(tail: str, head: str, group: str = "", **choice: object) -> Json:
    return {"id": f"{tail}-{head}", "from": tail, "to": head} | (
        {"choice": {"group": group, **choice}} if group else {}
    )


def topology(links: Sequence[Json], **sections: object) -> Json:
    brokers = dict.fromkeys(entry[end] for entry in links for end in ("from", "to"))
    return {"momlint": 1, "routing": {"protocol": "relay"}, "brokers": brokers, "links": [*links], **sections}


def findings_of(document: Json, **options: Any) -> list[Any]:
    write({"t.yaml": yaml.safe_dump(document, sort_keys=False)})
    report = momlint.check("t.yaml", **options)
    assert not report.summary.undecided
    return [finding for finding in report.findings if finding.code not in ("MOM501", "MOM805", "MOM201")]


def codes_of(document: Json, **options: Any) -> set[str]:
    return {finding.code for finding in findings_of(document, **options)}


def random_choice(rng: random.Random) -> Json:
    choice: Json = {"group": rng.choice("gggh")}
    choice |= {"alternative": rng.choice("xy")} if rng.random() < 0.3 else {}
    return choice | {key: True for key in ("optional", "fallback") if rng.random() < 0.12}


def random_links(rng: random.Random, brokers: Sequence[str]) -> list[Json]:
    """Return links that mostly lead towards the last broker."""
    pairs = [(tail, head) for number, tail in enumerate(brokers) for head in brokers[number + 1 :]]
    links = [link(*pair) for pair in pairs if rng.random() < 0.65 or pair[1] == brokers[brokers.index(pair[0]) + 1]]
    links += [link(*reversed(rng.choice(pairs)))] if rng.random() < 0.15 else []
    for entry in links:
        entry["durable"] = rng.random() < 0.85
        if rng.random() < 0.1:
            entry.update({"topics": [{"filter": rng.choice(TOPICS)}]})
        if rng.random() < 0.75:
            entry.update({"choice": random_choice(rng)})
    return links


def ways(links: Sequence[Json]) -> Iterator[list[Json]]:
    """Yield the links that get the message under each way of choosing. A fallback deprives no other link."""
    groups: dict[object, list[Json]] = defaultdict(list)
    for entry in links:
        groups[(entry["from"], entry["choice"]["group"]) if "choice" in entry else entry["id"]].append(entry)
    options = []
    for members in groups.values():
        regular = [entry for entry in members if not entry.get("choice", {}).get("fallback")]
        alternatives: dict[str, list[Json]] = defaultdict(list)
        for entry in regular or members:
            alternatives[entry.get("choice", {}).get("alternative", entry["id"])].append(entry)
            if entry.get("choice", {}).get("optional"):
                alternatives["none"] = []
        options.append(alternatives.values())
    return ([entry for picked in way for entry in picked] for way in product(*options))


def forwarding(links: Sequence[Json], topic: str) -> list[Json]:
    return [entry for entry in links if entry.get("topics", [{"filter": topic}])[0]["filter"] == topic]


def distances(links: Sequence[Json], topic: str, source: str) -> dict[str, int]:
    found, waiting = {source: 0}, [source]
    for broker in waiting:
        for entry in forwarding(links, topic):
            if entry["from"] == broker and entry["to"] not in found:
                found[entry["to"]] = found[broker] + 1
                waiting.append(entry["to"])
    return found


def worst_distance(links: Sequence[Json], topic: str, source: str, target: str, lost: Json | None = None) -> float:
    """Return the most hops that any way of choosing needs. The link `lost` takes messages and loses them."""
    kept = ([entry for entry in way if entry is not lost] for way in ways(links))
    return max(distances(way, topic, source).get(target, float("inf")) for way in kept)


def compare_requirement(seed: int, seen: Counter[str]) -> Json:
    """Assert that `durable` and certificates agree with the oracle on a random requirement, and return the topology."""
    rng = random.Random(f"choices {seed}")
    brokers = [f"b{number}" for number in range(rng.randint(3, 5))]
    links, source, target = random_links(rng, brokers), brokers[0], brokers[-1]
    forbidden, limit, cut = rng.choice(brokers[1:-1]), rng.randint(2, 4), rng.choice(links)
    entry = {"publishers": [source], "subscribers": [target], "never": [forbidden], "max_hops": limit}
    document = topology(
        links,
        topics={topic: {**entry, "durable": True} for topic in TOPICS},
        failures={"colours": {"normal": [], "cut": [cut["id"]]}},
    )
    normal = {topic: worst_distance(links, topic, source, target) for topic in TOPICS}
    is_lost_in_outage = any(
        normal[topic] < worst_distance(links, topic, source, target, entry) == float("inf")
        for topic, entry in product(TOPICS, links)
        if not entry["durable"]
    )
    codes = codes_of(document, engine="smt")
    assert (codes & {"MOM820", "MOM902"}) == ({"MOM820"} if is_lost_in_outage else set()), seed
    net = net_from(Path("t.yaml").read_text())
    every_path = [*all_paths(links, source, [])]
    for topic, paths in product(TOPICS, (delivering_paths(net, 100), dict.fromkeys(TOPICS, every_path))):
        if normal[topic] <= limit:
            assert check_deliveries(net, {topic: paths[topic]}) == 1, seed
        else:
            with pytest.raises(Unproved):
                check_deliveries(net, {topic: paths[topic]})
    seen.update("certified" if hops <= limit else "refused" for hops in normal.values())
    return document


def all_paths(links: Sequence[Json], broker: str, path: list[int]) -> Iterator[list[int]]:
    for number, entry in enumerate(links):
        if entry["from"] == broker and number not in path:
            yield [*path, number]
            yield from all_paths(links, entry["to"], [*path, number])


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(2))
@pytest.mark.sample(1)
def test_outages_and_certificates_agree_with_the_oracle(block, monkeypatch):
    monkeypatch.setattr(survival, "PRUNE_FROM", 0 if block % 2 else survival.PRUNE_FROM)
    seen: Counter[str] = Counter()
    for seed in range(block * A_BLOCK, (block + 1) * A_BLOCK):
        compare_requirement(seed, seen)
    assert seen["certified"]
    assert seen["refused"]


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(2))
@pytest.mark.sample(1)
def test_nusmv_and_z3_agree_on_the_oracle_s_topologies(block, monkeypatch):
    monkeypatch.setattr(spec_choices, "MAX_LISTED", 0 if block % 2 else 1_000)
    seen: Counter[str] = Counter()
    for seed in range(block * 5, (block + 1) * 5):
        document = compare_requirement(seed, Counter())
        formulas = rendered_models.Formulas(random.Random(seed), [*document["brokers"]], ["normal", "cut"], [*TOPICS])
        write({"t.yaml": yaml.safe_dump(document | {"specs": formulas.specs()}, sort_keys=False)})
        rendered_models.compare(Path("t.yaml"), seen)
    assert seen["compared"] == 5


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1, first=2))
def test_nusmv_and_z3_agree_with_rewrites_and_loop_prevention(block, monkeypatch):
    monkeypatch.setattr(spec_choices, "MAX_LISTED", 0 if block % 2 else 1_000)
    seen: Counter[str] = Counter()
    for seed in range(block * 8, (block + 1) * 8):
        rng = random.Random(f"encoded choices {seed}")
        document = rendered_models.random_topology(rng)
        for entry in document["links"]:
            if rng.random() < 0.6:
                entry.update({"choice": random_choice(rng)})
        write({"t.yaml": yaml.safe_dump(document, sort_keys=False)})
        rendered_models.compare(Path("t.yaml"), seen)
    assert seen["compared"]


def diamonds(count: int) -> list[Json]:
    """Return a chain in which each step has two competing ways."""
    ends = [(f"n{number}", f"{side}{number}", f"n{number + 1}") for number in range(count) for side in "lr"]
    return [part for tail, middle, head in ends for part in (link(tail, middle, "g"), link(middle, head))]


def required(source: str, target: str) -> Json:
    return {"t/#": {"publishers": [source], "subscribers": [target]}}


@pytest.mark.slow
@pytest.mark.release
def test_fifty_choices_in_a_row_are_decided():
    specs = [{"name": "arrives", "ctl": "src = n0 -> EF loc = n50"}, {"name": "ends", "ltl": "src = n0 -> F loc = n50"}]
    links = diamonds(50)
    assert codes_of(topology(links, topics=required("n0", "n50"), specs=specs)) == set()
    links.remove(link("r40", "n41"))
    findings = findings_of(topology(links, topics=required("n0", "n50"), specs=specs[:1]))
    assert sorted(finding.code for finding in findings) == ["MOM701", "MOM803"]
    assert any("the link `n40-r40` may take the message instead" in finding.message for finding in findings)


RIVALS = [link("a", "b", "g"), link("a", "c", "g")]


WITH_FALLBACK = [link("a", "b", "g"), link("a", "c", "g", fallback=True)]


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("body", "holds"),
    [("EF loc = b", False), ("EF loc = b | EF loc = c", True), ("!(EF loc = b & EF loc = c)", True)],
)
def test_a_specification_must_hold_if_a_fallback_takes_the_message(body, holds):
    findings = findings_of(topology(WITH_FALLBACK, topics=required("a", "b"), specs=[{"ctl": f"src = a -> {body}"}]))
    assert [finding.code for finding in findings] == ([] if holds else ["MOM701"])
    assert all("the fallback `a-c` takes the message" in finding.help for finding in findings)


@pytest.mark.parametrize("links", [WITH_FALLBACK, WITH_FALLBACK[::-1]], ids=["last", "first"])
def test_a_fallback_is_not_blamed_if_the_ordinary_link_violates_the_specification_too(links):
    (finding,) = findings_of(topology(links, specs=[{"ctl": "src = a -> AG loc = a"}]))
    assert finding.witness.walk == ("a", "b")
    assert "fallback" not in finding.help


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "false"),
    [
        ({}, {"s0", "s1", "s4"}),
        ({"optional": True}, {"s0", "s1", "s2", "s4"}),
        ({"alternative": "x"}, {"s1", "s3", "s4"}),
    ],
)
def test_the_exports_assume_an_idle_fallback_only_for_delivery(keys, false):
    links = [link("a", "b", "g", alternative="x"), link("a", "c", "g", fallback=True, **keys)]
    bodies = ["EF loc = b", "EF loc = c", "EF loc = b | EF loc = c", "!(EF loc = b & EF loc = c)", "AG loc != c"]
    specs = [{"name": f"s{number}", "ctl": f"src = a -> {body}"} for number, body in enumerate(bodies)]
    findings = findings_of(topology(links, topics=required("a", "b"), specs=specs))
    assert {finding.data["specification"] for finding in findings} == false
    seen: Counter[str] = Counter()
    rendered_models.compare(Path("t.yaml"), seen)
    assert seen["compared"] == 1


@pytest.mark.parametrize("has_fallback", [False, True])
def test_the_verdict_names_the_assumption_about_a_fallback(has_fallback):
    links = [link("a", "b", "g"), link("a", "c", "g", fallback=has_fallback), link("b", "d"), link("c", "d")]
    write({"t.yaml": yaml.safe_dump(topology(links, topics=required("a", "d")))})
    verdict = momlint.check("t.yaml").verdict
    assert verdict.status == "proved"
    assert ("idle-fallbacks" in dict(verdict.assumptions)) == has_fallback


def test_a_subscription_without_publications_needs_one_certain_publisher():
    subscriptions = [{"at": "b", "filter": "t/#"}]
    assert codes_of(topology(RIVALS, subscriptions=subscriptions), engine="graph") == {"MOM803"}
    assert codes_of(topology([*RIVALS, link("d", "b")], subscriptions=subscriptions), engine="graph") == set()


@pytest.mark.slow
def test_fix_does_not_leave_only_an_optional_path():
    links = [link("a", "b", "g", optional=True), link("b", "c"), link("a", "c")]
    assert codes_of(topology(links), engine="graph") == {"MOM804"}
    run("fix", "t.yaml")
    assert run("trace", "t.yaml", "--from", "a", "--to", "c", "--topic", "t")[1].endswith("\narrives at c\n")


def test_a_choice_is_refused_in_a_routed_topology():
    assert "MOM102" in codes_of(topology(RIVALS) | {"routing": {"protocol": "shortest-path"}}, engine="graph")


@pytest.mark.slow
def test_trace_and_why_say_may():
    write({"t.yaml": yaml.safe_dump(topology([*RIVALS, link("b", "d"), link("c", "d")]))})
    message = ("t.yaml", "--from", "a", "--topic", "t")
    assert "may arrive at b" in run("trace", *message, "--to", "b")[1]
    assert "may reach" in run("trace", "t.yaml", "--from", "a", "--to", "b")[1]
    assert run("trace", *message, "--to", "d")[1].endswith("\narrives at d\n")
    assert run("trace", *message, "--to", "b", "--fail", "c")[1].endswith("\narrives at b\n")
    assert json.loads(run("trace", *message, "--format", "json")[1])["deliveries"] == [
        {"broker": "b", "topic": "t", "copies": 1, "certain": False},
        {"broker": "c", "topic": "t", "copies": 1, "certain": False},
        {"broker": "d", "topic": "t", "copies": 1},
    ]
    explanation = run("why", *message, "--to", "b")[1]
    assert "may arrive: a → b" in explanation
    assert "the link `a-c` may take the message instead" in explanation


@pytest.mark.slow
def test_an_old_certificate_verifies_only_if_its_requirement_holds_for_every_choice():
    write({"t.yaml": yaml.safe_dump(topology(diamonds(1), topics=required("n0", "n1")))})
    assert certify("t.yaml") == 0
    edit_record(deliveries={"t/#": [[0, 1]]})
    assert run("verify", "proof.cert")[0] != 0
    edit_record(model=2)
    assert run("verify", "proof.cert")[0] == 0
    net = net_from(yaml.safe_dump(topology(RIVALS, topics=required("a", "b"))))
    with pytest.raises(Unproved):
        check_deliveries(net, {"t/#": [[0]]})
