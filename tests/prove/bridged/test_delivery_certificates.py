"""Certificates of required delivery for bridged topologies."""

import random
from collections import Counter
from pathlib import Path

import pytest

from momlint.base.errors import TooLarge
from momlint.checking.certificates import records
from momlint.prove.bridged.deliveries.paths import delivering_paths
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.certificates.bridged.deliveries import PathChecker, check_deliveries
from momlint.prove.certificates.bridged.loops import Unproved
from momlint.prove.certificates.digests import digest
from tests.prove.bridged import brute
from tests.prove.bridged.certifying import certify, edit_record
from tests.prove.bridged.factory import FACTORY, net_from, with_requirement
from tests.prove.bridged.federations import federated, rabbit
from tests.support.budget import seeds
from tests.support.repositories import run, write

TOPICS = """\
topics:
  "t/#": {publishers: ["line*"], subscribers: [hub], arrives_as: "f/+/t/#", max_hops: 1}
  "a/+": {publishers: ["line*"], subscribers: [hub, cloud]}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def claim():
    code, output = run("verify", "proof.cert")
    assert code == 0, output
    return output.splitlines()[0].partition("; ")[2]


def test_a_certificate_counts_the_routes_and_names_what_it_omits(monkeypatch):
    write({"t.yaml": FACTORY + TOPICS + '  "r/#": {publishers: [hub], never: [cloud]}\n'})
    assert certify("t.yaml") == 0
    assert Path("proof.cert").read_text().startswith('{"momlint-certificate": 3}\n')
    assert claim() == "6 required routes deliver in normal operation; not covered: `never`"
    monkeypatch.setattr(records, "MAX_ROUTES", 3)
    assert certify("t.yaml") == 0
    assert claim() == "2 required routes deliver in normal operation; not covered: 4 required routes and `never`"


def test_an_ignored_finding_is_not_certified():
    write({"t.yaml": FACTORY + TOPICS.replace('"a/+"', '"a/#"')})
    assert certify("t.yaml", "--ignore", "MOM803") == 0
    assert claim() == "2 required routes deliver in normal operation; not covered: 4 required routes"


@pytest.mark.slow
def test_a_queue_is_certified_through_its_bindings():
    topics = 'topics: {"orders.order.#": {publishers: [eu, us], subscribers: [{broker: us, queue: billing}]}}\n'
    manifest = "momlint: 1\nbrokers: {eu: {config: eu.json}, us: {config: us.json}}\n"
    write({"eu.json": rabbit(), "us.json": federated("^orders$"), "t.yaml": manifest + topics})
    assert certify("t.yaml") == 0
    assert claim() == "2 required routes deliver in normal operation"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('"a/+": {', '"a/+": {max_hops: 1, '),
        ('{filter: "a/+"}', '{filter: "a/b"}'),
        ('{filter: "a/+"}', '{filter: "a/b", deny: true}, {filter: "a/+"}'),
        ('{filter: "a/+"}', '{filter: "a/+", add: "a/"}'),
        ('{filter: "a/+"}', '{filter: "a/+", to: "a/b"}'),
        ('add: "f/2/"', 'add: "g/2/"'),
        ("hub: ,", "hub: {transit: false},"),
        ("to: cloud,", "to: cloud, max_hops: 1,"),
        ("{protocol: relay}", "{protocol: relay, guard: {hops: 1}}"),
    ],
)
def test_the_paths_do_not_verify_for_a_topology_that_loses_a_topic(old, new):
    write({"t.yaml": FACTORY + TOPICS})
    assert certify("t.yaml") == 0
    write({"t.yaml": (FACTORY + TOPICS).replace(old, new)})
    edit_record(sources=[["t.yaml", digest("t.yaml")]])
    assert run("verify", "proof.cert")[0] == 1
    with pytest.raises(Unproved, match="path"):
        check_deliveries(net_from(Path("t.yaml").read_text()), delivering_paths(net_from(FACTORY + TOPICS), 10))


@pytest.mark.parametrize(
    "deliveries",
    [
        [],
        {"x": []},
        {"t/#": None},
        {"t/#": [[0]]},
        {"t/#": [[0], [-2]]},
        {"t/#": [[0], [True]]},
        {"t/#": [[2, 1], [0]]},
    ],
)
def test_malformed_deliveries_are_refused(deliveries):
    with pytest.raises(Unproved):
        check_deliveries(net_from(FACTORY + TOPICS), deliveries)


def test_a_stored_certificate_still_verifies():
    """The order of the arcs is part of format 3. Never regenerate this certificate."""
    code, output = run("verify", str(Path(__file__).parent / "certified" / "format-3.cert"))
    assert code == 0
    assert "6 required routes deliver" in output


def all_paths(net, longest):
    paths = [[number] for number in range(len(net.arcs))]
    for path in paths:
        if len(path) < longest:
            paths += [[*path, number] for number in net.outs[net.arcs[path[-1]].head]]
    return paths


@pytest.mark.slow
@pytest.mark.parametrize("generate", brute.GENERATORS)
@pytest.mark.usefixtures("bounded_search")
def test_random_requirements_are_certified_only_if_they_hold(generate):
    results = Counter()
    for seed in seeds(25):
        text, _, key, _ = with_requirement(random.Random(f"delivery {seed}"), generate)
        net = net_from(text)
        try:
            verdict = check_requirements(net)
        except TooLarge:
            continue
        if not verdict.routes:
            continue
        holds = not (verdict.undelivered or verdict.too_far)
        try:
            if holds:
                paths = delivering_paths(net, 100)[key]
            else:
                paths = [path for path in all_paths(net, 3) if PathChecker(net).is_path(path)]
            check_deliveries(net, {key: paths})
        except (TooLarge, Unproved):
            results["unproved" if holds else "refuted"] += 1
            continue
        assert holds, text
        results["proved"] += 1
    print(results)
    assert results["proved"] > 5 * results["unproved"]
    assert results["refuted"]
