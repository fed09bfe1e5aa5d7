"""`render` refuses a proved design at a key, or its files are proved with the same promises."""

import pytest

from momlint.cli.drafting.starters import starter
from tests.deployments.designs.round_trip import PRODUCTS, TARGETS, check, design_text, round_trip
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("product", PRODUCTS)
def test_the_files_of_a_starter_are_confirmed(product, tmp_path):
    assert round_trip(starter(product), tmp_path)[:2] == ("confirmed", ())


@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(1)
def test_four_in_five_random_designs_render_and_all_of_those_are_confirmed(product, tmp_path):
    trips = {seed: round_trip(design_text(product, seed), tmp_path / str(seed)) for seed in seeds(20)}
    assert {seed: trip.details for seed, trip in trips.items() if trip.outcome == "disagrees"} == {}
    outcomes = [trip.outcome for trip in trips.values()]
    assert outcomes.count("confirmed") >= max(4 * outcomes.count("refused"), len(outcomes) / 2)


def test_the_strimzi_files_of_the_starter_are_confirmed(tmp_path):
    assert round_trip(starter("kafka"), tmp_path, "strimzi")[:2] == ("confirmed", ())


def test_the_strimzi_files_of_random_designs_are_confirmed(tmp_path):
    texts = {seed: design_text("kafka", seed, "detailed") for seed in seeds(8)}
    trips = {seed: round_trip(text, tmp_path / str(seed), "strimzi") for seed, text in texts.items()}
    assert {seed: trip.details for seed, trip in trips.items() if trip.outcome == "disagrees"} == {}
    outcomes = [trip.outcome for trip in trips.values()]
    assert outcomes.count("confirmed") >= max(9 * outcomes.count("refused"), len(outcomes) / 2)


@pytest.mark.parametrize("target", TARGETS)
def test_an_external_cluster_may_state_its_version(target, tmp_path):
    text = """\
momlint: 1
routing: {product: kafka}
brokers: {shop: {}, partner: {external: true, hosts: [partner.example], version: "3.9"}}
links: [{from: shop, to: partner}]
topics: {orders: {publishers: [shop], subscribers: [partner], arrives_as: shop.orders}}
"""
    assert round_trip(text, tmp_path, target)[:2] == ("confirmed", ())


@pytest.mark.parametrize("target", TARGETS)
@pytest.mark.parametrize(("tolerate", "is_tolerant"), [("none", False), ("{zones: 1}", True)], ids=["none", "zones"])
def test_fault_tolerance_is_claimed_only_if_a_route_must_survive_a_zone(tolerate, is_tolerant, target, tmp_path):
    text = f"""\
momlint: 1
routing: {{product: kafka}}
brokers:
  "hub-{{z}}": {{for_each: {{z: [a, b, c]}}, cluster: hub, zone: "{{z}}"}}
  lake: {{}}
links: [{{from: lake, to: hub}}]
topics:
  clicks: {{publishers: [hub], subscribers: [hub], replicas: 3, min_insync_replicas: 2, tolerate: {tolerate}}}
  private: {{publishers: [hub], never: [lake]}}
failures: {{tolerate: {{zones: 1}}}}
"""
    assert round_trip(text, tmp_path, target)[:2] == ("confirmed", ())
    verdict = check(tmp_path).verdict
    assert ("fault-tolerance" in {entry.name for entry in verdict.properties}) == is_tolerant
    assert ("load-after-failure" in {limit.name for limit in verdict.limits}) == is_tolerant


def test_a_moved_subscriber_needs_the_retention_only_of_the_topics_that_get_its_records(tmp_path):
    # The wildcard lets `west` create topics, which have the default retention and may match `*stock` too.
    text = """\
momlint: 1
routing: {product: kafka}
brokers: {east: {site: east}, west: {site: west}}
links: [{from: east, to: west, backlog: {max_age: 30d}}]
topics:
  stock: {publishers: [east], subscribers: [east], arrives_as: "*stock", durable: true, max_outage: 10d}
  "metrics-?": {publishers: [east], subscribers: [east], arrives_as: "*metrics-?"}
failures: {tolerate: {sites: 1}, takeover: {east: [west]}}
"""
    assert round_trip(text, tmp_path)[:2] == ("confirmed", ())


#: `shop` gets three servers, although the design writes it as one broker.
PLAIN_BROKER_AND_CLUSTER = """\
momlint: 1
routing: {product: kafka}
brokers: {shop: {}, hub-1: {cluster: hub}, hub-2: {cluster: hub}, hub-3: {cluster: hub}}
links: [{from: shop, to: hub}]
topics:
  clicks: {publishers: [shop], subscribers: [hub], arrives_as: "*clicks", replicas: 3, min_insync_replicas: 2}
"""


def test_among_fails_a_plain_kafka_broker_as_a_whole_beside_a_cluster(tmp_path):
    failures = "failures: {tolerate: {brokers: 1, among: [shop]}, takeover: {shop: [hub]}}\n"
    assert round_trip(PLAIN_BROKER_AND_CLUSTER + failures, tmp_path)[:2] == ("confirmed", ())
    # The producers move to `hub` only if all of `shop` is lost. They then need the topic there.
    plan = tmp_path / "deploy/hub/plan.txt"
    plan.write_text(plan.read_text().replace("topic clicks ", "topic other "))
    assert check(tmp_path).verdict.status == "failed"


def test_a_scenario_that_leaves_a_route_within_a_deployed_cluster_is_not_empty(tmp_path):
    text = PLAIN_BROKER_AND_CLUSTER.replace("publishers: [shop]", "publishers: [shop, hub]")
    assert round_trip(text + "failures: {scenarios: {closed: [shop]}}\n", tmp_path)[:2] == ("confirmed", ())


def test_the_brokers_create_the_mirrors_of_a_wildcard_behind_an_assumed_link(tmp_path):
    text = PLAIN_BROKER_AND_CLUSTER.replace("to: hub}", "to: hub, assumed: true}").replace("clicks:", '"clicks-?":')
    text = text.replace('"*clicks"', '"shop.clicks-?"') + "failures: {tolerate: {brokers: 1, among: [hub]}}\n"
    trip = round_trip(text, tmp_path)
    assert trip[:2] == ("confirmed", ())
    assert "auto.create.topics.enable=true" in trip.files["hub/hub-1.properties"]


#: Three NATS clusters, of which `east` is the hub.
NATS_CLUSTERS = """\
momlint: 1
routing: {product: nats}
brokers:
  "{r}-{n}": {for_each: {r: [east, north, south], n: 1..3}, cluster: "{r}", site: "{r}"}
links:
  - {between: [north, east], kind: leaf, durable: true}
  - {between: [south, east], kind: leaf, durable: true}
topics:
"""
LOCAL_ORDERS = "  orders.>: {publishers: [east], subscribers: [east], replicas: 3, durable: true}\n"


def limits_of_confirmed(text, folder):
    """Return the limits of a design's files, which name none beyond those of the design."""
    assert round_trip(NATS_CLUSTERS + text, folder)[:2] == ("confirmed", ())
    return {limit.name for limit in check(folder).verdict.limits}


def test_an_entry_without_publishers_within_one_cluster_may_miss_messages_in_a_failure(tmp_path):
    text = """\
  orders.>: {publishers: [east], subscribers: [north], replicas: 3, durable: true}
  readers: {topic: orders.>, subscribers: [east]}
failures: {tolerate: {brokers: 1}}
"""
    assert "messages-during-failover" in limits_of_confirmed(text, tmp_path)


def test_a_long_outage_concerns_a_route_within_one_cluster_that_has_a_standby(tmp_path):
    failures = "failures: {tolerate: {sites: 1}, takeover: {east: [north]}}\n"
    assert "outage-length" in limits_of_confirmed(LOCAL_ORDERS + failures, tmp_path)


def test_the_standby_of_another_cluster_does_not_expose_a_route_to_a_long_outage(tmp_path):
    failures = "failures: {tolerate: [{clusters: 1, among: [south]}, {brokers: 1}], takeover: {south: [north]}}\n"
    assert "outage-length" not in limits_of_confirmed(LOCAL_ORDERS + failures, tmp_path)


def test_a_server_does_not_strand_its_clients_while_others_of_its_cluster_work(tmp_path):
    text = """\
  prices.>: {publishers: [south], subscribers: [south]}
failures: {tolerate: {sites: 1, brokers: 1}, takeover: {south: [east]}}
"""
    assert "failed-targets" not in limits_of_confirmed(text, tmp_path)


def test_a_failover_target_that_no_failure_reaches_needs_no_durable_link(tmp_path):
    design = NATS_CLUSTERS.replace("[south, east], kind: leaf, durable: true", "[south, east], kind: gateway")
    failures = "failures: {scenarios: {closed: [east]}, takeover: {east: [north, south]}}\n"
    assert round_trip(design + LOCAL_ORDERS + failures, tmp_path)[:2] == ("confirmed", ())


def test_the_loss_of_an_unprotected_cluster_exempts_the_routes_between_its_servers(tmp_path):
    text = """\
  prices.>: {publishers: [south, north], subscribers: [south, east]}
failures: {tolerate: {clusters: 1, among: [south]}, unprotected: [south]}
"""
    assert round_trip(NATS_CLUSTERS + text, tmp_path)[:2] == ("confirmed", ())


def test_a_scenario_that_stops_the_unprotected_cluster_of_all_publishers_proves_nothing(tmp_path):
    text = """\
  prices.>: {publishers: [south], subscribers: [east]}
failures: {scenarios: {closed: [south]}, unprotected: [south]}
"""
    assert round_trip(NATS_CLUSTERS + text, tmp_path).outcome == "not proved"
    assert [finding.code for finding in check(tmp_path).findings] == ["MOM503"]
