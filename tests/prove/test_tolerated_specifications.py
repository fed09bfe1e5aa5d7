"""A specification covers the tolerated failures, follows a publisher that moves, and needs a premise that is met."""

import re
import shutil
from pathlib import Path

import pytest

import momlint
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.reductions import forced_reductions

TRIANGLE = """\
momlint: 1
brokers: [paris, berlin, ohio]
links: [[paris, berlin], [paris, ohio], [ohio, berlin]]
topics:
  patients: {publishers: [paris], subscribers: [berlin], tolerate: [single-link, single-broker]}
"""
STAYS = "src = paris & dest = berlin -> AG loc != ohio"
#: While `hub` is down, the plant sends to `cloud`.
PLANT = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, hub, cloud, office, lab]
links:
  - {from: plant, to: hub, alternatives: {hub: [cloud]}}
  - {from: [hub, cloud], to: office}
  - {from: hub, to: lab}
topics:
  recipes: {publishers: [plant], subscribers: [office]}
failures:
  tolerate: single-broker
"""
MOVING = """\
momlint: 1
routing: {product: mosquitto}
brokers: [plant, spare, office, cloud]
links:
  - {from: [plant, spare], to: office}
  - {from: spare, to: cloud}
topics:
  recipes: {publishers: [plant], subscribers: [office]}
  status: {publishers: [spare], subscribers: [cloud]}
colours: {red: [plant]}
failures: {takeover: {plant: [spare]}}
"""
FAILOVER = """\
momlint: 1
brokers: [1, 2, 3]
links: [[1, 2], [2, 3], [1, 3]]
failures: {tolerate: single-broker, takeover: {1: [2], 2: [3], 3: [1]}}
"""
FLEET = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, north, south, shop-1, shop-2, shop-3, shop-4, shop-5, shop-6]
links:
  - {from: "shop-*", to: north, alternatives: {north: [south]}}
  - {from: [north, south], to: hq}
topics: {sales: {publishers: ["shop-*"], subscribers: [hq]}}
"""
TEXTS = {"routed": TRIANGLE, "bridged": PLANT, "failover": FAILOVER}


def check(text, formula, **options):
    logic = "ctl" if re.search(r"\b[AE][XFG ]", formula) else "ltl"
    return momlint.check_text(f"{text}specs: [{{{logic}: '{formula}'}}]\n", "topology.yaml", **options)


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note"]


def advised(finding):
    return re.search("write `(.*)`$", finding.help)[1]


@pytest.mark.parametrize(
    ("kind", "formula", "failed"),
    [
        ("routed", STAYS, "paris--berlin"),
        ("routed", "src = paris & dest = berlin -> AG ohio.state", "ohio"),
        ("bridged", "AG loc != cloud", "hub"),
        ("bridged", "EF loc = lab", "hub"),
        ("bridged", "EF loc = hub & AG loc != cloud", "hub"),
        ("bridged", "AG loc in {plant, hub, office, lab}", "hub"),
        ("bridged", "A [ loc != cloud U loc = hub ]", "hub"),
        ("bridged", "EF loc in {hub, lab}", "hub"),
        ("bridged", "EF loc = hub | EF loc = lab", "hub"),
    ],
)
def test_a_violation_in_a_tolerated_failure_is_an_error_whose_advice_restores_the_proof(kind, formula, failed):
    report = check(TEXTS[kind], formula)
    (finding,) = faults(report)
    assert (finding.code, finding.severity, finding.witness.cut) == ("MOM701", "error", (failed,))
    assert report.verdict.status == "failed"
    assert check(TEXTS[kind], advised(finding)).verdict.status == "proved"


@pytest.mark.parametrize(
    ("kind", "formula"),
    [
        ("routed", "AF loc = dest"),
        ("routed", "!ohio.state -> AX loc = dest"),
        ("routed", "colour != normal -> AF loc = dest"),
        ("bridged", "EF loc = office"),
        ("bridged", "!AG loc != office"),
        ("bridged", "EF loc = hub | EF loc = cloud"),
        ("bridged", "G (loc = cloud -> F loc = office)"),
        ("bridged", "AG (loc = hub -> EX loc = lab)"),
        ("bridged", "!hub.state -> AX loc = cloud"),
        ("bridged", "AG loc != hub -> EF loc = cloud"),
    ],
)
def test_a_formula_holds_if_only_exempt_routes_break_it(kind, formula):
    report = check(TEXTS[kind], formula)
    assert (faults(report), report.verdict.status) == ([], "proved")
    assert "specifications-in-failures" not in {limit.name for limit in report.verdict.limits}
    (specifications,) = (entry for entry in report.verdict.properties if entry.name == "specifications")
    assert specifications.solver in ("partial", "none")


@pytest.mark.parametrize(("kind", "formula"), [("routed", STAYS), ("bridged", "AG loc != cloud")])
def test_such_a_violation_fails_the_run(kind, formula, run, tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(f"{TEXTS[kind]}specs: [{{ctl: '{formula}'}}]\n")
    assert [run("check", str(file), *flags).code for flags in ([], ["--ignore", "MOM701"])] == [1, 0]


@pytest.mark.parametrize(("zone", "is_violated"), [("z{n}", False), ("z1", True)])
def test_a_cluster_fails_when_all_its_members_do(zone, is_violated):
    text = f"""\
momlint: 1
routing: {{product: rabbitmq}}
brokers:
  plant:
  office:
  "hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub, zone: "{zone}"}}
links:
  - {{from: plant, to: hub, kind: shovel}}
  - {{from: hub, to: office, kind: shovel}}
topics:
  recipes: {{publishers: [plant], subscribers: [office], replicas: 3}}
failures: {{tolerate: {{zones: 1}}}}
"""
    report = check(text, "EF loc = office")
    assert any(finding.code == "MOM701" for finding in report.findings) == is_violated
    assert not [limit for limit in report.verdict.limits if "specifications" in limit.name]


@pytest.mark.slow
def test_the_verdict_says_that_specifications_omit_the_machines_of_a_deployment(tmp_path):
    folder = shutil.copytree(
        Path(__file__).parent / "stores/domain_cases/members-share-a-machine-fine", tmp_path / "case"
    )
    file = folder / "topology.yaml"
    file.write_text(file.read_text() + "specs: [{ctl: AG loc = pottery}]\n")
    assert momlint.Limit("specifications-in-domains", ("machines",)) in momlint.check(file).verdict.limits


def test_a_formula_need_not_reach_an_unprotected_broker_that_is_cut_off():
    text = PLANT.replace("[office]", "[office, lab]") + "  unprotected: [lab]\n"
    assert check(text, "EF loc = lab").verdict.status == "proved"


def test_a_tolerated_failure_with_a_colour_has_the_name_of_that_colour():
    assert not faults(check(TRIANGLE + "colours: {red: [paris--berlin]}\n", f"colour != red -> {STAYS}"))
    coloured = PLANT + "colours: {red: [hub]}\n"
    assert not faults(check(coloured, "colour != red -> AG loc != cloud"))
    (finding,) = faults(
        check(coloured.replace("single-broker", "{brokers: 2, among: [hub, lab]}"), "colour != red -> AG loc != cloud")
    )
    assert finding.witness.cut == ("hub", "lab")


@pytest.mark.parametrize(
    "failures",
    [
        "groups: {duct: [shop-6->north]}\nfailures: {tolerate: {groups: 1}}\n",
        "groups: {duct: [shop-1->north, shop-2->north, shop-3->north, shop-4->north, shop-5->north, shop-6->north]}\n"
        "failures: {tolerate: {groups: 1}, unprotected: [shop-1, shop-2, shop-3, shop-4, shop-5]}\n",
    ],
    ids=["group", "protection"],
)
def test_twins_do_not_stand_for_an_edge_that_fails_differently(failures):
    with forced_reductions():
        report = check(FLEET + failures, "EF loc = hq")
    assert [finding.witness.source for finding in report.findings if finding.code == "MOM701"] == ["shop-6"]


@pytest.mark.parametrize(
    ("kind", "formula", "limit"),
    [
        ("routed", STAYS, "routed.specifications.tolerated.MAX_IMPLIED"),
        ("bridged", "AG loc != cloud", "bridged.specifications.checking.MAX_LISTED"),
    ],
)
def test_a_search_that_exceeds_its_limit_states_the_omission(kind, formula, limit, monkeypatch):
    monkeypatch.setattr(f"momlint.prove.{limit}", 0)
    verdict = check(TEXTS[kind], formula).verdict
    assert verdict.status == "proved"
    assert "specifications-in-failures" in {limit.name for limit in verdict.limits}


def test_the_verdict_names_deduplication_only_beside_a_specification():
    text = PLANT.replace("to: office", "to: office, deduplicated: true")
    reports = check(text, "EF loc = office"), check(PLANT, "EF loc = office"), momlint.check_text(text, "topology.yaml")
    names = [{limit.name for limit in report.verdict.limits} for report in reports]
    assert ["deduplication-in-specifications" in limits for limits in names] == [True, False, False]


@pytest.mark.parametrize("engine", ["auto", "nusmv"])
@pytest.mark.parametrize(
    ("formula", "codes"),
    [
        ("src = plant -> AG loc != cloud", ["MOM701"]),
        ("src = plant -> loc = src & EX loc = office", []),
        ('src = spare -> topic = "status"', []),
    ],
)
def test_src_follows_a_publisher_to_its_failover_target(formula, codes, engine):
    if engine == "nusmv":
        nusmv()  # This skips the test if the program is missing.
    assert [finding.code for finding in faults(check(MOVING, formula, engine=engine))] == codes


@pytest.mark.parametrize(
    ("kind", "formula", "meant"),
    [
        ("failover", "G !broker1.state -> X publisher1.pub_bro2", "G (!broker1.state -> X publisher1.pub_bro2)"),
        ("failover", "AG !broker1.state -> AX publisher1.pub_bro2", "AG (!broker1.state -> AX publisher1.pub_bro2)"),
        ("routed", "G loc != dest -> F loc = dest", "G (loc != dest -> F loc = dest)"),
        ("routed", "src = paris -> G loc = ohio -> X loc = dest", "src = paris -> G (loc = ohio -> X loc = dest)"),
        ("bridged", "AG loc = hub -> EX loc = office", "AG (loc = hub -> EX loc = office)"),
    ],
)
def test_missing_brackets_are_an_empty_promise(kind, formula, meant):
    (finding,) = faults(check(TEXTS[kind], formula))
    assert (finding.code, advised(finding)) == ("MOM205", meant)
    assert check(TEXTS[kind], meant).verdict.status == "proved"


@pytest.mark.parametrize(
    ("kind", "formula"),
    [
        ("failover", "G (!broker1.state & !broker2.state -> X publisher1.pub_bro3)"),
        ("routed", "!paris.state & !ohio.state -> AF loc = dest"),
        ("routed", "src = paris & !paris.state -> AF loc = dest"),
        ("routed", "src = paris & G loc = ohio -> X loc = dest"),
    ],
)
def test_a_premise_that_no_tolerated_failure_meets_is_an_empty_promise(kind, formula):
    assert [finding.code for finding in faults(check(TEXTS[kind], formula))] == ["MOM205"]


def test_an_export_with_the_failures_of_a_hop_budget_says_that_its_specifications_omit_them(run, tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(TRIANGLE.replace("tolerate:", "max_hops: 2, tolerate:") + f"specs: [{{ctl: '{STAYS}'}}]\n")
    assert "specs in tolerated failures" in run("render", str(file), "--to", "smv").out
