"""Runs the starters, some random designs and some files with a planted fault on real brokers."""

import random

import pytest
import yaml

from tests.brokers.trials.cases import Case, Edit, outcome, side_by_side
from tests.brokers.trials.promises import Failure, Promises
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

SHOP = yaml.safe_load("""
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub, spare, office]
links:
  - from: shop
    to: hub
    alternatives: {hub: [spare]}
    topics: ["sales/#"]
  - {from: hub, to: office}
  - {from: spare, to: office}
topics:
  "sales/#": {publishers: [shop], subscribers: [office]}
  "cards/#": {publishers: [shop], never: [office]}
failures: {tolerate: {brokers: 1, among: [hub]}}
""")
SHIP = yaml.safe_load("""
momlint: 1
routing: {product: mosquitto}
brokers: [ship, shore]
links: [{from: ship, to: shore, topics: ["log/#"], durable: true, backlog: {max_messages: 2500}}]
topics:
  "log/#": {publishers: [ship], subscribers: [shore], durable: true, rate: 500/s, max_outage: 5s}
""")
STREAM = yaml.safe_load("""
momlint: 1
routing: {product: nats}
brokers: {"hub-{n}": {for_each: {n: 1..3}, cluster: hub}}
topics:
  "orders.>": {publishers: [hub], subscribers: [hub], replicas: 3}
failures: {tolerate: {brokers: 1}}
""")
#: The verdict exempts the route in the scenario, because the file accepts that finding.
CUT_OFF = """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub, office]
links: [{from: shop, to: hub}, {id: uplink, from: hub, to: office}]
topics:
  sales: {publishers: [shop], subscribers: [hub, office]}
colours:
  offline: [uplink]  # momlint: ignore[MOM506]
"""
#: It logs in with the certificate of the shop's server.
SECOND_BRIDGE = "\nconnection second\naddress office:8884\n{}topic sales/# out\n".format(
    "bridge_cafile /run/secrets/ca.crt\n"
    "bridge_certfile /run/secrets/server-shop.pem\nbridge_keyfile /run/secrets/server-shop.pem\n"
)
OPEN_LISTS = Edit("*/acl", r"\Z", "pattern readwrite #\n")
#: Each edit, with the stage and the kind of the fault that the trial must report.
PLANTED = {
    "missing-replica": (
        Case(STREAM, Edit("streams/*.json", '"num_replicas": 3', '"num_replicas": 1'), every=True),
        ("without hub-", "undelivered"),
    ),
    "deletable-stream": (
        Case(STREAM, Edit("servers/*.conf", r".*STREAM\.DELETE.*", "")),
        ("refusals", "admitted"),
    ),
    "any-route": (Case(STREAM, Edit("servers/*.conf", "verify_cert_and_check.*", "")), ("refusals", "admitted")),
    "wrong-filter": (Case(SHOP, Edit("shop/*.conf", "topic sales/#", "topic sale/#")), ("start", "undelivered")),
    "wide-filter": (Case(SHOP, [Edit("shop/*.conf", "topic sales/#", "topic #"), OPEN_LISTS]), ("", "leaked")),
    "second-path": (Case(SHOP, [Edit("shop/*.conf", r"\Z", SECOND_BRIDGE), OPEN_LISTS]), ("", "duplicated")),
    "lost-standby-address": (Case(SHOP, Edit("shop/*.conf", " spare:8884", "")), ("without hub", "undelivered")),
    "missing-grant": (Case(SHOP, Edit("office/acl", "topic write #", "")), ("start", "undelivered")),
    "wide-grant": (Case(SHIP, OPEN_LISTS), ("refusals", "admitted")),
    "chosen-client-id": (
        Case(SHIP, Edit("shore/*.conf", "use_username_as_clientid true", "")),
        ("refusals", "admitted"),
    ),
    "short-queue": (Case(SHIP, Edit("ship/*.conf", "messages 2500", "messages 1250")), ("outage", "not durable")),
    "no-qos": (Case(SHIP, Edit("ship/*.conf", "out 1", "out 0")), ("outage", "not durable")),
    "no-persistence": (
        Case(SHIP, Edit("ship/*.conf", "persistence true", ""), restarts=True),
        ("outage", "not durable"),
    ),
}
SOUND = {
    "mosquitto-starter": Case("mosquitto"),
    "nats-starter": Case("nats"),
    "shop": Case(SHOP),
    "ship": Case(SHIP, restarts=True),
    "stream": Case(STREAM, every=True),
    **{f"{product}-{seed}": Case((product, seed)) for product in ("mosquitto", "nats") for seed in seeds(1)},
}


@pytest.fixture(scope="module")
def trials(request):
    with side_by_side(request, {name: case for name, (case, _) in PLANTED.items()} | SOUND) as started:
        yield started


@pytest.mark.parametrize("name", PLANTED)
@pytest.mark.sample(4)
def test_the_trial_reports_a_planted_fault(name, trials):
    stage, kind = PLANTED[name][1]
    fault = trials[name].result()
    assert fault is not None
    assert fault.stage.startswith(stage), fault
    assert fault.kind == kind, fault


def test_a_route_need_not_deliver_in_a_scenario_that_exempts_it(tmp_path):
    (tmp_path / "topology.yaml").write_text(CUT_OFF)
    promises = Promises(tmp_path / "topology.yaml")
    (flow,), (offline,) = promises.flows, promises.failures(random.Random(0), every=False)
    assert promises.requires(flow, "office", Failure())
    assert promises.requires(flow, "hub", offline)
    assert not promises.requires(flow, "office", offline)


@pytest.mark.parametrize("name", SOUND)
def test_the_files_of_a_design_keep_its_promises(name, trials):
    assert trials[name].result() is None


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", ["rabbitmq", "kafka"])
def test_a_starter_with_clusters_survives_each_kind_of_failure(product, tmp_path):
    assert outcome(Case(product), tmp_path) is None


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", ["rabbitmq", "kafka"])
@pytest.mark.parametrize("seed", seeds(1))
def test_a_random_design_of_a_costly_product_keeps_its_promises(product, seed, tmp_path):
    assert outcome(Case((product, seed), most=1), tmp_path) is None
