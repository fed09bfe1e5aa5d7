"""Specifications and custom rules see a cluster or topic that a failure has stopped."""

from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Report
from momlint.model.custom_rules.records import CustomRule
from tests.deployments.designs.kafka_regions import FILES
from tests.prove.routed.engines.nusmv import nusmv
from tests.prove.stores import stream_designs
from tests.prove.stores.designs import SAFE, check, cluster, design, faults
from tests.rules.custom.making import policy
from tests.support import repositories

MAIN = cluster("main")
ZONE = "tolerate: {zones: 1}"
ARCHIVED = 'src = main & topic = "orders" -> EF loc = vault'
TO_VAULT = "{from: main, to: vault, kind: identity}"
SCRATCH = "scratch: {publishers: [main], subscribers: [main], tolerate: none}"
WIDE = '"*": {publishers: [main], subscribers: [main], tolerate: none}'


def specified(formula: str, *brokers: str, links: str = TO_VAULT, **keys: str) -> str:
    return design(MAIN, *brokers, links=links, keys=SAFE, more=f"specs: [{{ctl: '{formula}'}}]", **keys)


SMALL, LARGE = cluster("vault", "ab"), cluster("vault")
COLOURS = "colours: {normal: [], half: [vault-1]}"
#: A design, and the severity of its MOM701 if it has one.
SPECIFICATIONS = {
    "a lost quorum": (specified(ARCHIVED, SMALL), "error"),
    "a quorum that stays": (specified(ARCHIVED, LARGE), None),
    "single brokers": (specified(ARCHIVED, SMALL, failures="tolerate: {brokers: 1}"), "error"),
    "a scenario": (specified(ARCHIVED, SMALL, failures=COLOURS), "error"),
    "a scenario that it exempts": (specified(f"colour = normal & {ARCHIVED}", SMALL, failures=COLOURS), None),
    "a broker that it forbids": (specified("src = vault -> AG loc != main", SMALL), None),
    "a stopped topic": (specified(ARCHIVED.replace("orders", "scratch"), LARGE, topics=SCRATCH), "error"),
    "another stopped topic": (specified(ARCHIVED, LARGE, topics=SCRATCH), None),
    "a topic inside a stopped filter": (specified(ARCHIVED, LARGE, topics=WIDE), None),
    "a stopped mirror": (
        specified(
            ARCHIVED,
            LARGE,
            links="{from: main, to: vault}",
            topics="main.orders: {subscribers: [vault], replicas: 1, tolerate: none}",
        ),
        "error",
    ),
    "a second path": (
        specified(
            ARCHIVED,
            "vault:",
            cluster("hub", "ab"),
            links=f"{TO_VAULT}, {{from: main, to: hub}}, {{from: hub, to: vault}}",
        ),
        None,
    ),
    "the only path": (
        specified(ARCHIVED, "vault:", cluster("hub", "ab"), links="{from: main, to: hub}, {from: hub, to: vault}"),
        "error",
    ),
}


@pytest.mark.parametrize("name", SPECIFICATIONS)
def test_a_specification(name: str) -> None:
    text, severity = SPECIFICATIONS[name]
    report = check(text)
    found = [(finding.code, finding.severity) for finding in faults(report)]
    assert found == ([("MOM701", severity)] if severity else [])
    assert (report.verdict.status.value == "proved") == (severity is None)


def test_the_help_keeps_the_cluster_writable() -> None:
    (finding,) = faults(check(specified(ARCHIVED, SMALL)))
    assert finding.help.startswith("add 1 broker in a third zone to `vault`")


def test_rabbitmq_needs_its_majority_too() -> None:
    text = design(MAIN, SMALL, product="rabbitmq", links="{from: main, to: vault, kind: shovel}")
    (finding,) = faults(check(text + f"specs: [{{ctl: '{ARCHIVED}'}}]\n"))
    assert finding.label == "false while the metadata store of `vault` accepts no write"


def test_a_publication_does_not_use_the_queue_of_an_entry_with_its_filter() -> None:
    text = design(MAIN, LARGE, product="rabbitmq", links="{from: main, to: vault, kind: shovel}")
    text += f"specs: [{{ctl: '{ARCHIVED}'}}]\n"
    assert "MOM701" not in {finding.code for finding in check(text).findings}
    assert "MOM701" in {finding.code for finding in check(text + "publications: [{at: main, filter: orders}]").findings}


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("factor", "codes"), [(3, []), (2, ["MOM701 error"])])
def test_a_specification_sees_a_deployed_mirror(factor: int, codes: list[str]) -> None:
    topology = """\
momlint: 1
deployment: .
topics:
  orders: {publishers: [east], subscribers: [east]}
specs: [{ctl: 'src = east & topic = "orders" -> EF loc = west'}]
failures: {tolerate: {brokers: 1}}
"""
    west = FILES["west.yaml"].replace("factor: 3", f"factor: {factor}")
    mirror = FILES["mirror.yaml"].replace("factor: 3", f"factor: {factor}")
    repositories.write(FILES | {"topology.yaml": topology, "mirror.yaml": mirror, "west.yaml": west})
    assert [code for code in repositories.codes(repositories.check()) if code.startswith("MOM7")] == codes


def checked(text: str, rule: CustomRule) -> Report:
    options = Options(select=("ACME", "MOM9"), policies=(rule,))
    return merge([lint_bytes(text.encode(), "topology.yaml", options)], options)


def with_detour(zones: str) -> str:
    """Return a design whose path over ``hub`` has two links, and whose other path has three."""
    pairs = ("src", "hub"), ("hub", "dst"), ("src", "far"), ("far", "farther"), ("farther", "dst")
    links = ", ".join(f"{{from: {tail}, to: {head}, kind: identity}}" for tail, head in pairs)
    brokers = "src:", "dst:", "far:", "farther:", cluster("hub", zones)
    return design(*brokers, links=links, ends="src dst", keys=f"{SAFE}, duplicates: allow")


@pytest.mark.parametrize(("zones", "hops"), [("abc", []), ("aab", [3])])
def test_hops_within_counts_the_detour_around_a_stopped_cluster(zones: str, hops: list[int]) -> None:
    report = checked(with_detour(zones), policy("hops-within", at_most=2))
    assert [finding.data["takes_hops"] for finding in report.findings] == hops


@pytest.mark.parametrize(("zones", "count"), [("abc", 0), ("ab", 1)])
def test_survives_counts_the_brokers_of_a_cluster_on_the_way(zones: str, count: int) -> None:
    links = "{from: src, to: hub, kind: identity}, {from: hub, to: dst, kind: identity}"
    text = design("src:", "dst:", cluster("hub", zones), links=links, ends="src dst", failures="")
    assert len(checked(text, policy("survives", brokers_fail=1)).findings) == count


def test_unprotected_exempts_no_cluster_from_survives() -> None:
    failures = "tolerate: {links: 1}, unprotected: [main]"
    links = "{from: main, to: dst, kind: identity}"
    text = design(MAIN, "dst:", links=links, ends="main dst", failures=failures, more="groups: {hall: [main]}")
    (finding,) = checked(text, policy("survives", groups_fail=1)).findings
    assert finding.message.startswith("`main` is lost when group `hall` fails")
    assert "unprotected" not in finding.help


def placed(cluster_name: str, failures: str = "", formula: str = "") -> str:
    """Return a NATS design whose stream from ``us`` to ``eu`` lies in a cluster."""
    entry = stream_designs.US_TO_EU % f", placement: {cluster_name}"
    return stream_designs.design(entry, failures=failures, more=formula and f"specs: [{{ctl: '{formula}'}}]")


@pytest.mark.parametrize(
    ("origin", "at_most", "status"), [("eu", 1, "proved"), ("ap", 1, "undecided"), ("ap", 2, "proved")]
)
def test_hops_within_counts_the_detour_through_a_stream(origin: str, at_most: int, status: str) -> None:
    options = Options(policies=(policy("hops-within", at_most=at_most),))
    report = merge([lint_bytes(placed(origin).encode(), "topology.yaml", options)], options)
    assert report.verdict.status.value == status


@pytest.mark.parametrize(("origin", "is_named"), [("eu", False), ("ap", True)])
def test_the_verdict_says_that_specifications_omit_a_detour(origin: str, is_named: bool) -> None:
    limits = check(placed(origin, formula="src = us -> AG (loc = ap -> AG loc != eu)")).verdict.limits
    assert ("streams-in-specifications" in {limit.name for limit in limits}) == is_named


def test_a_specification_sees_a_stopped_origin_off_the_path() -> None:
    text = placed("ap", "colours: {down: [ap-1, ap-2]}", "src = us -> EF loc = eu")
    assert {finding.code for finding in faults(check(text))} == {"MOM504", "MOM701"}


def test_a_stream_that_is_never_writable_tolerates_no_failure() -> None:
    text = placed("ap", "colours: {down: [us-1]}").replace("replicas: 3", "replicas: 5")
    states = {entry.name.value: entry.state.value for entry in check(text).verdict.properties}
    assert (states["delivery"], states["fault-tolerance"]) == ("fails", "doubted")


@pytest.mark.usefixtures("repository")
def test_a_nusmv_model_says_that_it_omits_stopped_clusters(run) -> None:
    Path("topology.yaml").write_text(specified(ARCHIVED, SMALL, failures=COLOURS))
    result = run("render", "topology.yaml", "--to", "smv")
    for text in (result.out, result.err):
        assert "specs while a cluster or topic accepts no write" in text


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
def test_nusmv_gets_no_credit_for_the_search_in_stopped_clusters(run) -> None:
    Path("topology.yaml").write_text(SPECIFICATIONS["a second path"][0])
    verdict = " ".join(run("check", "topology.yaml", "-v", "--engine", "nusmv", "--nusmv", nusmv()).out.split())
    assert "NuSMV confirmed part of it" in verdict
    assert "whether the specification holds while a cluster or topic accepts no write" in verdict
