"""Certificates and the other commands agree with `check` on machines, zones and drains."""

import json
from pathlib import Path

import pytest

from momlint.prove.certificates.digests import digest
from tests.prove.bridged.certifying import edit_record
from tests.prove.stores.racks import strimzi, tolerating
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.slow

ZONE = "topology.kubernetes.io/zone"
MEMBERS = {"labelSelector": {"matchLabels": {"strimzi.io/pool-name": "main"}}}
TERMS = [{**MEMBERS, "topologyKey": "kubernetes.io/hostname"}]
APART = {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": TERMS}}}
EVERY_KEY = {"tolerate": {"machines": 1, "zones": 1, "drains": 1}, "domains": {"zones": 3}}
LOOSE_BUDGET = {"template": {"podDisruptionBudget": {"maxUnavailable": 2}}}
ROUTE = ("--from", "kafka", "--to", "kafka", "--topic", "orders")


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def spread(**fields):
    constraint = {**MEMBERS, "topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", **fields}
    return {"topologySpreadConstraints": [constraint]}


def three_brokers(pod, **settings):
    return strimzi({"main": (3, pod)}, **settings)


def certified():
    write(strimzi({"main": (6, APART | spread())}, rack={"topologyKey": ZONE}) | tolerating(EVERY_KEY))
    assert run("check", "--certificate", "proof.cert")[0] == 0
    head, record, _ = map(json.loads, Path("proof.cert").read_text().splitlines())
    assert head == {"momlint-certificate": 4}
    return record


def test_a_certificate_covers_each_key_until_the_rack_is_removed():
    record = certified()
    assert ["kafka", "topic", "", "orders", 3, 2] in record["domains"]["zones"]["stores"]
    code, text = run("verify", "proof.cert")
    assert code == 0
    assert "3 required stores stay writable under `machines: 1`, `zones: 1` and `drains: 1`" in text

    write(strimzi({"main": (6, APART | spread())}))
    sources = [[name, digest(name)] for name, _ in record["sources"]]
    for domains in ({"zones": record["domains"]["zones"]}, {}):
        edit_record(sources=sources, domains=domains)
        assert run("verify", "proof.cert")[0] == 1


def test_verify_refuses_each_changed_claim():
    claim = certified()["domains"]["zones"]
    other_store = ["kafka", "topic", "", "other", 3, 2]
    changes = {"failures": 2, "assumes": [], "members": {}, "stores": [*claim["stores"], other_store]}
    for field, value in changes.items():
        edit_record(domains={"zones": {**claim, field: value}})
        code, text = run("verify", "proof.cert")
        assert (code, f"`{field}`" in text) == (1, True)
    for domains in ([], {"zones": None}, {"regions": claim}):
        edit_record(domains=domains)
        assert run("verify", "proof.cert")[0] == 1


@pytest.mark.parametrize(
    ("files", "keys", "suggests_zones"),
    [
        (three_brokers({}), ", drains: 1", False),
        (three_brokers(APART | spread(), **LOOSE_BUDGET), ", machines: 1", True),
        (three_brokers(spread(minDomains=3)), ", machines: 1, zones: 1, drains: 1", False),
    ],
)
def test_init_drafts_the_keys_that_hold(files, keys, suggests_zones):
    write(files)
    _, text = run("init", "--requirements")
    assert f"tolerate: {{brokers: 1, restarts: 1{keys}}}" in text
    assert ("Not protected: The loss of a zone" in text) == suggests_zones
    write({"topology.yaml": text})
    assert check().verdict.status == "proved"


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        (three_brokers(APART | spread()), three_brokers(APART), "share a zone"),
        (three_brokers(APART), three_brokers({}), "share a machine"),
        (three_brokers({}), three_brokers(APART), None),
    ],
)
def test_diff_reports_a_key_that_stops_holding(old, new, reason):
    for folder, files in (("old", old), ("new", new)):
        write({f"{folder}/{name}": text for name, text in (files | tolerating(EVERY_KEY)).items()})
    code, text = run("diff", "old", "new")
    assert code == int(reason is not None)
    assert reason is None or reason in " ".join(text.split())


@pytest.mark.parametrize(("key", "command"), [("machines", "trace"), ("zones", "why"), ("drains", "why")])
def test_queries_replay_the_witness(key, command):
    write(three_brokers({}, **LOOSE_BUDGET) | tolerating({"tolerate": {key: 1}}))
    (finding,) = (finding for finding in check().findings if finding.code == "MOM504")
    first, second = finding.witness.cut

    def replayed(*members):
        code, text = run(command, ".", *ROUTE, "--format", "json", *(f"--fail={member}" for member in members))
        (requirement,) = json.loads(text)["requirements"]
        return code, requirement["state"], requirement["result"]

    assert replayed(first) == (0, "fails", "ok")
    assert replayed(first, second) == (1, "fails", "stalled")
    # The budget keeps a drain from taking the whole cluster.
    assert replayed("kafka") == (1, "fails", "exempt" if key == "drains" else "stalled")


def test_pinned_pools_give_strimzis_racks_without_an_assumption():
    pools = {}
    for zone in "abc":
        terms = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}]}
        pools[zone] = 2, {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}
    write(strimzi(pools, rack={"topologyKey": ZONE}))
    for other, status in (("kafka-a-1", "proved"), ("kafka-b-2", "failed")):
        write(tolerating({"tolerate": {"groups": 1}}, groups={"power": ["kafka-a-0", other]}))
        assert check().verdict.status == status
