"""Breaks one condition of a reduction at a time. Random files seldom have these faults."""

from collections import defaultdict
from itertools import product

import pytest

from momlint.findings.verdict import Trusted
from momlint.model.bridged.filters import Language
from momlint.model.bridged.leaves import may_pass_on
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.scenarios import Scenario
from momlint.prove.bridged.failures import tolerated_failures
from momlint.prove.bridged.failures.screening import SuspectCriteria
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions import topics as signatures
from momlint.prove.bridged.reductions.regions import Pruner
from momlint.prove.bridged.reductions.samples import Sampler
from tests.prove.bridged.engines import topology_of
from tests.reference.bridged import faults_of
from tests.reference.bridged_comparison import check, disagreements, text_of
from tests.reference.bridged_topics import matches
from tests.reference.reduction_series import differences
from tests.reference.trial_series import narrowed_trial

EDGES = ["edge1", "edge2", "edge3"]


def topology(brokers, links, **sections):
    numbered = [{"id": f"l{number}", **link} for number, link in enumerate(links)]
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}}
    return {"momlint": 1, "routing": routing, "brokers": {name: {} for name in brokers}, "links": numbered, **sections}


def link(tail, head, *filters, **keys):
    return {"from": tail, "to": head, "topics": [{"filter": text} for text in filters or ["#"]], **keys}


def net_in(document):
    return net_of(topology_of(text_of(document)))


def assert_reduced_check_finds(kinds, document):
    """Assert that the reference finds some kinds of fault, and that a reduced check agrees."""
    assert {fault.kind for fault in faults_of(document)} == set(kinds)
    assert disagreements(document, check(document, reduced=True)) == []


#: The keys of a link that keep the messages of its sender from a subscription to ``a/#``.
BLOCKED_LINKS = {
    "hop limit": {"max_hops": 0},
    "filter": {"topics": [{"filter": "b/#"}]},
    "exclusion": {"topics": [{"filter": "a/#", "deny": True}, {"filter": "#"}]},
    "earlier renaming": {"topics": [{"filter": "a/#", "add": "p/"}, {"filter": "a/x"}]},
    "replacement": {"topics": [{"filter": "a/#", "to": "b"}]},
}


@pytest.mark.parametrize("name", BLOCKED_LINKS)
def test_a_blocked_last_hop_serves_no_subscription(name):
    subscriptions = [{"at": "hub", "filter": "a/#"}]
    document = topology(["edge", "hub"], [link("edge", "hub") | BLOCKED_LINKS[name]], subscriptions=subscriptions)
    assert_reduced_check_finds(["loss"], document)


def test_filters_with_one_rest_in_an_signature_match_the_same_endings():
    language = Language("mqtt")
    levels = [words for count in range(4) for words in product("ab+", repeat=count)]
    filters = ["/".join([*words, last]) for words in levels for last in "a#"]
    endings = [words for count in range(3) for words in product("abc", repeat=count)]
    matched = defaultdict(set)
    for text, prefix in product(filters, [("a",), ("a", "b"), ("a", "b", "a")]):
        rest = signatures._rest(language.filter(text), prefix, language.separator)
        matched[rest].add(tuple(matches("mqtt", text, "/".join(prefix + ending)) for ending in endings))
    assert len(matched) > 10
    assert [rest for rest, results in matched.items() if len(results) > 1] == []


@pytest.mark.slow
def test_twins_must_agree_about_the_name_under_which_a_topic_arrives():
    links = [link("cloud", "hub") | {"topics": [{"filter": "a/#", "strip": "a/", "add": "b/"}]}]
    links += [link("hub", edge, "a/#", "b/#") for edge in EDGES[:2]]
    links.append(link("hub", EDGES[2], "a/#"))
    entry = {"publishers": ["cloud"], "subscribers": EDGES, "arrives_as": "b/x"}
    document = topology(["cloud", "hub", *EDGES], links, topics={"a/x": entry})
    assert {fault.broker for fault in faults_of(document)} == {"edge3"}
    assert differences(document) == []


@pytest.mark.slow
def test_a_branch_may_need_a_detour_through_the_core():
    """Only the way through the ring renames the topic, so its failure cuts two leaves of one hub apart."""
    links = [link("edge1", "hub", "a/#"), link("hub", "edge2", "b/#"), link("hub", "top", "a/#", connection="trunk")]
    links += [link("top", "hub", "b/#", connection="trunk"), link("top", "lab", "a/#")]
    links.append(link("lab", "top") | {"topics": [{"filter": "a/#", "strip": "a/", "add": "b/"}]})
    clients = {"publications": [{"at": "edge1", "filter": "a/x"}], "subscriptions": [{"at": "edge2", "filter": "+/x"}]}
    document = topology(["edge1", "edge2", "hub", "top", "lab"], links, **clients)
    assert differences(document) == []


@pytest.mark.slow
def test_a_failure_may_let_a_copy_with_too_many_hops_win_a_race():
    """The way over the standby is the longer one, and the last link admits only the copy with two hops."""
    keys = {"deduplicated": True}
    links = [link("edge", "hub", **keys), link("edge", "lab", alternatives={"lab": ["spare"]})]
    links += [link("spare", "hub", **keys), link("hub", "cloud", max_hops=2)]
    entry = {"publishers": ["edge"], "subscribers": ["cloud"]}
    failures = {"tolerate": {"brokers": 1, "among": ["lab"]}}
    document = topology(["edge", "lab", "spare", "hub", "cloud"], links, topics={"a/x": entry}, failures=failures)
    assert {(fault.kind, fault.failed) for fault in faults_of(document)} == {("loss", ("lab",))}
    assert differences(document) == []


@pytest.mark.slow
def test_each_failure_that_leaks_a_topic_through_another_filter_is_found():
    brokers, links = ["cloud", "hub"], [link("cloud", "hub")]
    for number in range(3):
        archive, vault = f"archive{number}", f"vault{number}"
        brokers += [archive, vault]
        links.append(link("hub", archive, alternatives={archive: [vault]}))
    entry = {"publishers": ["cloud"], "subscribers": ["hub"], "never": brokers[3::2]}
    failures = {"tolerate": {"brokers": 1, "among": brokers[2::2]}}
    document = topology(brokers, links, topics={"a/x": entry}, failures=failures)
    assert len({fault.failed for fault in faults_of(document) if fault.kind == "leak"}) == 3
    assert differences(document) == []


@pytest.mark.parametrize(("last_keys", "is_reduced"), [({}, True), ({"max_hops": 5}, False)])
def test_the_verdict_says_whether_z3_saw_only_some_publishers(last_keys, is_reduced, monkeypatch):
    monkeypatch.setattr("momlint.prove.bridged.deliveries.routes.FEW_PUBLISHERS", 0)
    links = [link("edge1", "hub"), link("edge2", "hub"), link("edge3", "hub", **last_keys)]
    report = check(topology(["hub", *EDGES], links, topics={"a/x": {"publishers": EDGES, "subscribers": ["hub"]}}))
    (delivery,) = (entry for entry in report.verdict.properties if entry.name == "delivery")
    assert (Trusted.REDUCED_NETWORK in delivery.trusted) == is_reduced


def test_a_broker_is_no_edge_if_the_filters_of_two_links_share_a_topic():
    filters = ["#", "a/#", "a/x", "a/x/#", "a/y", "a/+/z", "b/#"]
    topics = ["a/x", "a/y", "a/x/z", "b/x"]
    for first, second in product(filters, repeat=2):
        net = net_in(topology(EDGES, [link("edge1", "edge2", first), link("edge2", "edge3", second)]))
        if any(matches("mqtt", first, topic) and matches("mqtt", second, topic) for topic in topics):
            assert may_pass_on(net, *net.arcs), (first, second)


_EXIT = {"connection": "mesh", "counter": "exit", "max_hops": 1}
#: The further keys of the second exit of a mesh, the keys of the link between its hubs, and a further link.
ODD_MESHES = {
    "sound": ({}, {}, None),
    "other counter": ({"counter": "own"}, {}, None),
    "higher limit": ({"max_hops": 2}, {}, None),
    "forgetful core": ({}, {"forgets": True}, None),
    "second exit": ({}, {}, {"between": ["edge1", "hub2"], **_EXIT}),
    "parallel link": ({}, {}, {"between": ["edge1", "edge2"], "connection": "mesh"}),
    "link between the hubs": ({}, {}, {"between": ["hub1", "hub2"], "connection": "mesh"}),
}


def mesh_with_two_exits(exit_keys, core_keys, further):
    """Return two edges and two hubs in a square. Only the hop limit keeps a message from going round."""
    links = [{"between": ["edge1", "edge2"], "connection": "mesh"}, {"between": ["hub1", "hub2"], **core_keys}]
    links += [{"between": ["edge1", "hub1"], **_EXIT}, {"between": ["edge2", "hub2"], **_EXIT, **exit_keys}]
    return topology(["hub1", "hub2", *EDGES[:2]], [*links, further] if further else links)


@pytest.mark.parametrize("name", ODD_MESHES)
def test_a_mesh_is_pruned_only_if_no_message_returns_to_it(name):
    document = mesh_with_two_exits(*ODD_MESHES[name])
    assert bool([*faults_of(document)]) == (name != "sound")
    assert disagreements(document, check(document, reduced=True)) == []


@pytest.mark.parametrize("split_horizon", ["link", "none"])
def test_a_mesh_is_pruned_only_if_each_broker_keeps_a_copy_out_of_it(split_horizon):
    document = mesh_with_two_exits({}, {}, None)
    document["brokers"]["edge1"] = {"guard": {"split_horizon": split_horizon}}
    assert [*faults_of(document)]
    assert disagreements(document, check(document, reduced=True)) == []


#: The filter of the link to a broker, and that of the link onwards, which restores the topic.
RENAMINGS = {
    "add": ({"filter": "a/#", "add": "p/"}, {"filter": "p/#", "strip": "p/"}),
    "strip": ({"filter": "a/#", "strip": "a/"}, {"filter": "+/x", "add": "a/"}),
    "to": ({"filter": "a/#", "to": "b"}, {"filter": "b", "to": "a/edge1/x"}),
}


@pytest.mark.parametrize("name", RENAMINGS)
def test_a_link_that_renames_a_topic_is_no_dead_end_of_an_signature(name):
    inward, onward = RENAMINGS[name]
    links = [link("edge1", "hub") | {"topics": [inward]}, link("hub", "top") | {"topics": [onward]}]
    links.append(link("top", "cloud"))
    entries = {f"a/{edge}/x": {"publishers": [edge], "subscribers": ["cloud"]} for edge in EDGES[:2]}
    assert_reduced_check_finds(["loss"], topology([*EDGES[:2], "hub", "top", "cloud"], links, topics=entries))


#: A topic that two links deliver, a similar one that they lose, and the filters of those links.
SIMILAR_TOPICS = {
    "reserved topic": ("a/x", "$sys/x", {"filter": "#"}, {"filter": "#"}),
    "reserved subtree": ("a/#", "$sys/#", {"filter": "#"}, {"filter": "#"}),
    "reserved level": ("a/x/#", "$sys/x/#", {"filter": "+/x/#"}, {"filter": "+/x/#"}),
    "empty remainder": ("a/x", "a/", {"filter": "a/#", "strip": "a/"}, {"filter": "#", "add": "a/"}),
}


@pytest.mark.parametrize("name", SIMILAR_TOPICS)
def test_an_signature_tells_a_special_topic_from_an_ordinary_one(name):
    delivered, lost, inward, onward = SIMILAR_TOPICS[name]
    links = [link("edge", "hub") | {"topics": [inward]}, link("hub", "cloud") | {"topics": [onward]}]
    entries = {topic: {"publishers": ["edge"], "subscribers": ["cloud"]} for topic in (delivered, lost)}
    document = topology(["edge", "hub", "cloud"], links, topics=entries)
    assert {fault.entry for fault in faults_of(document)} == {lost}
    assert disagreements(document, check(document, reduced=True)) == []


@pytest.mark.parametrize("topic", ["#", "+/x", "/x", "a//#"])
def test_a_topic_needs_a_prefix_without_an_empty_level_for_an_signature(topic):
    entry = {"publishers": ["edge"], "subscribers": ["hub"]}
    net = net_in(topology(["edge", "hub"], [link("edge", "hub")], topics={topic: entry}))
    assert [*map(signatures.Signatures(net).of, requirements_of(net))] == [None]


@pytest.mark.slow
@pytest.mark.parametrize("direction", [("lab", "hub"), ("hub", "lab")])
def test_a_sample_keeps_the_clients_that_a_failure_moves(direction):
    links = [{"between": [edge, "hub"]} for edge in [*EDGES, "edge4"]]
    entry = {"publishers": [*EDGES, "edge4"], "subscribers": [*EDGES, "edge4"]}
    failures = {"takeover": {"edge4": ["lab"]}, "tolerate": {"brokers": 1, "among": ["edge4"]}}
    brokers = [*EDGES, "edge4", "hub", "lab"]
    document = topology(brokers, [*links, link(*direction)], topics={"a/x": entry}, failures=failures)
    assert {fault.failed for fault in faults_of(document)} == {("edge4",)}
    assert differences(document) == []


@pytest.mark.parametrize("filters", [("a/#", "b/#"), ("b/#", "a/#")])
def test_a_reduced_search_gives_a_loop_the_example_of_a_plain_one(filters):
    links = [link("edge1", "edge2", *filters), link("edge2", "edge3", *filters), link("edge3", "edge1", *filters)]
    document = topology(EDGES, links)
    findings = check(document).findings
    assert "MOM801" in {finding.code for finding in findings}
    assert check(document, reduced=True).findings == findings


@pytest.mark.slow
def test_a_colour_exempts_the_routes_whose_chain_passes_its_failed_leaf():
    """No topic passes a leaf that has another neighbour for each. A chain of links does, and that decides."""
    links = [link("cloud", "edge1", "b/#"), link("edge1", "hub", "c/#"), link("edge2", "hub", "c/#")]
    colours = {"first": ["edge1"], "second": ["edge1", "edge2"]}
    sections = {"topics": {"a/x": {"publishers": ["cloud"], "subscribers": ["hub"]}}, "failures": {"colours": colours}}
    assert differences(topology(["cloud", "hub", *EDGES[:2]], links, **sections)) == []


@pytest.mark.slow
def test_a_failure_loses_no_renamed_topic_that_only_a_standby_link_would_bring():
    renaming = {"topics": [{"filter": "b/#", "strip": "b/", "add": "a/"}], "alternatives": {"lab": ["cloud"]}}
    links = [link("edge", "hub", "a/#"), link("hub", "cloud", "a/#"), link("edge", "lab") | renaming]
    publications = [{"at": "edge", "filter": topic} for topic in ("a/x", "b/y")]
    clients = {"publications": publications, "subscriptions": [{"at": "cloud", "filter": "a/#"}]}
    links.append(link("edge", "cloud", "c/#"))
    assert differences(topology(["edge", "hub", "lab", "cloud"], links, **clients)) == []


@pytest.mark.parametrize("rewrite", [{"add": "p/"}, {"strip": "a/"}])
def test_the_picks_towards_a_subscriber_of_a_renamed_topic_matter_for_never(rewrite):
    """Its demand may draw the topic through the forbidden broker."""
    links = [link("cloud", "hub", demand_hops=2) | {"topics": [{"filter": "a/#", **rewrite}]}]
    links.append(link("hub", "edge", demand_hops=2))
    entry = {"publishers": ["cloud"], "never": ["hub"]}
    subscriptions = [{"at": "edge", "filter": "p/#"}]
    net = net_in(topology(["cloud", "hub", "edge"], links, topics={"a/#": entry}, subscriptions=subscriptions))
    sampler = Sampler(net, Pruner(net), requirements_of(net))
    assert net.numbers["edge"] in sampler.traffic(0, Scenario(net, ())).targets


def test_each_leaf_of_a_large_fleet_has_its_hub_as_its_neighbour():
    edges = [f"edge{number}" for number in range(300)]
    net = net_in(topology(["hub", *edges], [{"between": [edge, "hub"]} for edge in edges]))
    pruner, hub = Pruner(net), net.numbers["hub"]
    assert {pruner.changes(leaf, Scenario(net, ())) for leaf in pruner.leaves} == {(hub, hub)}


@pytest.mark.parametrize(("failing_links", "is_listed"), [(1, True), (2, False)])
def test_only_single_failures_of_leaves_are_listed_beyond_the_limit(failing_links, is_listed, monkeypatch):
    monkeypatch.setattr(tolerated_failures, "LIST_FROM", 0)
    monkeypatch.setattr(tolerated_failures, "MAX_FAILURES", 1)
    failures = {"tolerate": {"links": failing_links}, "unprotected": EDGES[:1]}
    entries = {"a/x": {"publishers": EDGES, "subscribers": ["hub"]}}
    net = net_in(topology(["hub", *EDGES], [link(edge, "hub") for edge in EDGES], topics=entries, failures=failures))
    listed = tolerated_failures.listed_failures(Outcomes(net), SuspectCriteria(requirements_of(net)))
    assert (listed is not None) == is_listed


def broadcasts(first_subscribers):
    """Return four topics from a hub. The only colour exempts the routes to the second and third edge."""
    entries = {f"t{number}": {"publishers": ["hub"], "subscribers": EDGES[:2]} for number in range(4)}
    entries["t0"]["subscribers"] = first_subscribers
    links = [link("hub", edge) for edge in EDGES]
    return text_of(topology(["hub", *EDGES], links, topics=entries, failures={"colours": {"red": EDGES[1:]}}))


def test_a_narrowed_trial_counts_the_exempt_routes_of_all_topics():
    assert narrowed_trial(broadcasts(EDGES[:2]), broadcasts(EDGES)).exempt_routes == 5


def test_an_edit_that_breaks_the_syntax_gets_no_narrowed_trial():
    assert narrowed_trial(broadcasts(EDGES), "topics: [") is None
