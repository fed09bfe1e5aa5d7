"""Tests NATS clusters in failures: the hubs that a leaf node uses, the links that fail alone, and their budgets."""

import json

import pytest

import momlint
from momlint.api import check_text
from tests.support.repositories import codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository", "without_causes")]

HUBS_FAIL = 'failures: {tolerate: {brokers: 1, among: ["h*"]}, takeover: {"h*": ["h*"]}}\n'
HUB_ROUTES = '{between: ["h*", "h*"], kind: route, latency_ms: 10}'
LEAF_ROUTE = "{between: [l1, l2], kind: route, latency_ms: 1}"
OWN_HUBS = [f"{{between: [l{number}, h{number}], kind: leaf, latency_ms: 2}}" for number in (1, 2)]


def design(brokers, links, topic, rest=""):
    entries = "".join(f"  - {link}\n" for link in links)
    return f"momlint: 1\nrouting: {{product: nats}}\nbrokers: [{brokers}]\nlinks:\n{entries}topics:\n  {topic}\n{rest}"


def route(publisher, subscriber, more=""):
    return f"t.x: {{publishers: [{publisher}], subscribers: [{subscriber}]{more and ', '}{more}}}"


def checked(text, engine="auto"):
    write({"topology.yaml": text})
    return momlint.check("topology.yaml", engine=engine, render=False)


def faults(text, engine="auto"):
    return [code.partition(" ")[0] for code in codes(checked(text, engine)) if not code.endswith("note")]


def server(name, *others, cluster="main", more=""):
    routes = json.dumps([f"nats://{other}:6222" for other in others])
    return f"server_name: {name}\nport: 4222\ncluster {{ name: {cluster}, port: 6222, routes: {routes} }}\n{more}"


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("budget", ["", "max_hops: 2", "max_latency_ms: 12"])
def test_a_leaf_cluster_gets_no_message_back(budget, engine):
    text = design("h1, h2, h3, l1, l2", [HUB_ROUTES, LEAF_ROUTE, *OWN_HUBS], route("l1", "l2, h3", budget), HUBS_FAIL)
    assert faults(text, engine) == []


def test_each_server_of_a_leaf_cluster_uses_its_own_hub():
    links = [HUB_ROUTES, LEAF_ROUTE, *OWN_HUBS]
    assert faults(design("h1, h2, l1, l2", links, route("l2", "h2", "max_latency_ms: 2"))) == []
    assert faults(design("h1, h2, l1, l2", links, route("l2", "h1", "max_latency_ms: 2"))) == ["MOM601"]


def test_a_leaf_link_has_the_latency_of_the_hub_that_it_picks():
    links = [HUB_ROUTES, *(f"{{between: [l1, h{n}], kind: leaf, latency_ms: {ms}}}" for n, ms in ((1, 5), (2, 40)))]
    assert faults(design("h1, h2, l1", links, route("l1", "h2", "max_latency_ms: 40"))) == []
    assert faults(design("h1, h2, l1", links, route("l1", "h1", "max_latency_ms: 49"))) == ["MOM601"]


def test_the_hub_does_not_replace_a_cut_route_of_its_leaf_cluster():
    cut = "failures: {scenarios: {cut: [l1--l2]}}\n"
    for hubs in (OWN_HUBS, ['{between: ["l*", "h*"], kind: leaf}']):
        text = design("h1, h2, l1, l2", [HUB_ROUTES, LEAF_ROUTE, *hubs], route("l1", "l2", "max_hops: 5"), cut)
        (finding,) = (finding for finding in checked(text).findings if finding.severity == "error")
        assert finding.code == "MOM803"
        assert "hop limit" not in finding.help


@pytest.mark.parametrize(
    ("cut", "working", "broken"),
    [
        ("a1--a2", ("b1", "b2"), ("a1", "a2")),
        ("a1--a2", ("a1", "b2"), ("b1", "a2")),  # The gateway of b1 may lead to a1.
        ("a1--b1", ("a2", "c1"), ("a2", "b2")),
        ("b1--c1", ("a1", "c1"), ("c1", "b2")),
        ("l1--a1", ("l2", "b1"), ("l1", "b1")),
    ],
)
def test_a_failed_link_stops_only_its_own_connection(cut, working, broken):
    links = [f"{{between: [{cluster}1, {cluster}2], kind: route}}" for cluster in "abl"]
    links += [f"{{between: [{ends}], kind: gateway}}" for ends in ("a1, b1", "b1, c1")]
    links.append('{between: ["l*", a1], kind: leaf}')
    brokers, failures = "a1, a2, b1, b2, c1, l1, l2", f"failures: {{scenarios: {{cut: [{cut}]}}}}\n"
    assert faults(design(brokers, links, route(*working), failures)) == []
    assert checked(design(brokers, links, route(*broken), failures)).verdict.status == "failed"


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
def test_tolerate_counts_each_route_and_gateway(engine):
    links = ['{between: ["a*", "a*"], kind: route}', "{between: [a1, b1], kind: gateway}"]
    report = checked(design("a1, a2, a3, b1", links, route("b1", "a2"), "failures: {tolerate: {links: 1}}\n"), engine)
    failed = {finding.message.partition(" fails")[0] for finding in report.findings if finding.code == "MOM502"}
    assert failed == {"if route `a1--a2`", "if route `a2--a3`", "if gateway `a1--b1`"}
    assert report.proof.scenarios == 4


def test_a_design_names_one_route_of_its_deployment():
    names = ["h1", "h2", "h3"]
    write({f"{name}.conf": server(name, *names) for name in names}, "deploy")
    links = ["{id: wire, between: [h1, h2], kind: route}", "{between: [h3, [h1, h2]], kind: route}"]
    rest = "deployment: deploy\ndesign: true\nfailures: {scenarios: {cut: [wire]}}\n"
    assert faults(design("h1, h2, h3", links, route("h1", "h3"), rest)) == []
    assert faults(design("h1, h2, h3", links, route("h1", "h2"), rest)) == ["MOM803"]


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize(("hops", "expected"), [(1, ["MOM602"]), (2, [])])
def test_a_message_from_a_gateway_may_take_a_route(hops, expected, engine):
    links = [HUB_ROUTES, "{between: [g, h1], kind: gateway}"]
    assert faults(design("g, h1, h2", links, route("g", "h1", f"max_hops: {hops}"), HUBS_FAIL), engine) == expected


@pytest.mark.parametrize(("subscriber", "expected"), [("h2", []), ("h3", ["MOM603"])])
def test_a_discovered_link_has_an_unknown_latency(subscriber, expected):
    links = [f"{{between: [{ends}], kind: route, latency_ms: 1}}" for ends in ("h1, h2", "h2, h3")]
    assert (
        faults(design("h1, h2, h3, l1", [*links, OWN_HUBS[0]], route("l1", subscriber, "max_latency_ms: 9")))
        == expected
    )


@pytest.mark.parametrize(("brokers", "expected"), [(1, []), (2, ["MOM803"])])
def test_a_leaf_node_leaves_a_cluster_only_while_all_of_it_is_down(brokers, expected):
    links = [HUB_ROUTES, "{between: [l1, h1], kind: leaf, alternatives: {h1: [spare]}}"]
    failures = f'failures: {{tolerate: {{brokers: {brokers}, among: ["h*"]}}}}\n'
    assert faults(design("h1, h2, l1, spare", links, route("l1", "h1"), failures)) == expected


def test_a_custom_hop_rule_tries_each_server():
    rule = "code: ACME1\nid: near\ntitle: Too far\nwhy: It is slow.\ncheck: hops-within\nwith: {at_most: 1}\n"
    write({"momlint.toml": 'rules = ["rules/"]\n', "rules/near.yaml": rule})
    write({"topology.yaml": design("h1, h2, l1", [HUB_ROUTES, '{between: [l1, "h*"], kind: leaf}'], route("l1", "h1"))})
    assert [finding.code for finding in momlint.check("topology.yaml", config="momlint.toml").findings] == ["ACME1"]


@pytest.mark.parametrize(("denied", "expected"), [("t.x", ["MOM803"]), ("other", [])])
def test_a_learnt_server_gives_its_own_permissions(denied, expected):
    hub = "leafnodes { port: 7422 }\nauthorization { users: [{user: van, password: fern%s}] }\n"
    strict = f', permissions: {{publish: {{deny: "{denied}"}}}}'
    write({"h1.conf": server("h1", "h2", more=hub % ""), "h2.conf": server("h2", "h1", more=hub % strict)}, "deploy")
    write({"van.conf": 'server_name: van\nleafnodes { remotes: [{url: "nats://van:fern@h1:7422"}] }\n'}, "deploy")
    text = f"momlint: 1\ndeployment: deploy\ntopics:\n  {route('van', 'h1')}\n"
    assert faults(text) == []
    assert faults(text + HUBS_FAIL) == expected


@pytest.mark.parametrize("ends", [("l1", "h1"), ("h1", "l1")])
@pytest.mark.parametrize(("subscription", "expected"), [("cmd.*.stop", ["MOM803"]), ("cmd.>", []), ("cmd.pump.*", [])])
@pytest.mark.parametrize(
    "form",
    [
        "cmd.pump.stop: {{publishers: [{0}]}}\n  '{2}': {{subscribers: [{1}]}}",
        "cmd.pump.stop: {{publishers: [{0}], subscribers: [{1}], arrives_as: '{2}'}}",
        "{{}}\npublications: [{{at: {0}, filter: cmd.pump.stop}}]\nsubscriptions: [{{at: {1}, filter: '{2}'}}]",
    ],
)
def test_a_wildcard_must_pass_the_allow_list(form, subscription, expected, ends):
    links = ['{between: [l1, h1], kind: leaf, topics: ["cmd.pump.*"]}']
    text = design("h1, l1", links, form.format(*ends, subscription))
    assert faults(text.replace("topics:\n  {}\n", "")) == expected


def test_a_refused_wildcard_that_needs_no_leaf_link_blocks_nothing():
    links = [HUB_ROUTES, '{between: [l1, h1], kind: leaf, topics: ["cmd.pump.*"]}']
    topics = "cmd.pump.stop: {publishers: [h1], subscribers: [l1]}\n  'cmd.*.stop': {subscribers: [h2]}"
    assert faults(design("h1, h2, l1", links, topics)) == []


@pytest.mark.parametrize(("product", "kind"), [("nats", ", kind: leaf"), ("nats", ""), ("rabbitmq", "")])
def test_a_return_that_the_product_lacks_is_assumed_and_not_advised(product, kind):
    link = f"{{between: [l1, h1]{kind}, alternatives: {{h1: [h2]}}%s}}"
    failures = "failures: {tolerate: {brokers: 1, among: [h1]}, takeover: {h1: [h2]}}\n"
    text = design("h1, h2, l1", [link], route("l1", "h1"), failures).replace("nats", product)
    (finding,) = (finding for finding in checked(text % "").findings if finding.severity == "error")
    assert "return" not in finding.help
    assert "someone moves each link back" in verdict(checked(text % ", returns: true"))


@pytest.mark.parametrize(
    ("permissions", "status"), [("", "proved"), (', permissions: {export: {deny: ["t.x"]}}', "incomplete")]
)
def test_the_permissions_of_a_route_behind_a_gateway_withhold_the_proof(permissions, status):
    gateways = '[{name: east, url: "nats://a1:7222"}, {name: west, urls: ["nats://b1:7222", "nats://b2:7222"]}]'
    files = {}
    for name, cluster, others in (("a1", "east", []), ("b1", "west", ["b2"]), ("b2", "west", ["b1"])):
        gateway = f"gateway {{ name: {cluster}, port: 7222, gateways: {gateways} }}"
        files[f"{name}.conf"] = server(name, *others, cluster=cluster, more=gateway)
    files["b1.conf"] = files["b1.conf"].replace("port: 6222", f"port: 6222{permissions}")
    write(files)
    brokers = "".join(f"  {file.removesuffix('.conf')}: {{config: {file}}}\n" for file in files)
    assert checked(f"momlint: 1\nbrokers:\n{brokers}topics:\n  {route('a1', 'b2')}\n").verdict.status == status


def test_a_fleet_that_a_wrong_kind_turns_into_one_cluster_is_refused():
    text = """momlint: 1
routing: {product: nats}
brokers: {hub: , "shop-{n}": {for_each: {n: 1..707}}}
links:
  - {between: [hub, "shop-*"], kind: route}
"""
    (error,) = (finding for finding in check_text(text).findings if finding.severity == "error")
    assert (error.reason, error.span.start.line) == ("mesh-too-large", 5)
