"""Deploys proved Mosquitto designs from their keys and settings alone, and interrupts a bridge or kills a site."""

from __future__ import annotations

import getpass
from pathlib import Path

import pytest

from tests.brokers.deployed_mosquitto import deployed
from tests.brokers.mosquitto import observe, on_loopback
from tests.brokers.proved_designs import ProvedDesign

pytestmark = pytest.mark.slow

SHIP = """momlint: 1
routing: {product: mosquitto}
brokers: [ship, shore]
links: [{from: ship, to: shore, topics: ["log/#"], durable: true}]
topics:
  "log/#": {publishers: [ship], subscribers: [shore], durable: true}
"""
STANDBY = """momlint: 1
routing: {product: mosquitto}
brokers:
  hub: {site: north}
  standby: {site: south}
  shop:
links:
  - {from: shop, to: hub, alternatives: {hub: [standby]}, topics: ["sales/#"], durable: true}
  - {from: hub, to: shop, alternatives: {hub: [standby]}, topics: ["prices/#"]}
topics:
  "sales/#": {publishers: [shop], subscribers: [hub], durable: true}
  "prices/#": {publishers: [hub], subscribers: [shop]}
failures:
  tolerate: {sites: 1}
  takeover: {hub: [standby]}
"""
TWO_PATHS = """momlint: 1
routing: {product: mosquitto}
brokers: [meter, left, right, plant, office]
links:
  - {from: meter, to: left}
  - {from: meter, to: right}
  - {from: left, to: plant}
  - {from: right, to: plant}
  - {from: plant, to: office, durable: true}
topics:
  "power/#": {publishers: [meter], subscribers: [office], durable: true, duplicates: allow}
"""
DENYING = """momlint: 1
routing: {product: mosquitto}
brokers: [plant, cloud]
links: [{from: plant, to: cloud, topics: [{filter: "line/recipes/#", deny: true}, "line/#"]}]
topics:
  line/speed: {publishers: [plant], subscribers: [cloud]}
  "line/recipes/#": {publishers: [plant], never: [cloud]}
"""
SENT = {"first", "second", "third"}
#: The settings of `SHIP` that differ from their defaults.
OMISSIONS = [
    ("producer", "qos", None),
    ("consumer", "qos", None),
    ("consumer", "clean_session", None),
    ("link", "qos-level", None),
    ("broker", "persistence", "ship"),
    ("broker", "persistence", "shore"),
]


def received_after_outage(design: ProvedDesign, folder: Path) -> set[str]:
    """Publish while the bridge is down, and restart both brokers. The subscriber returns after the bridge."""
    with deployed(design, folder) as site:
        subscriber = site.subscribe("shore", "log/#")
        site.flush("ship", "log/#", subscriber)
        subscriber.leave()
        site.cut(("ship", "shore"))
        site.publish("ship", "log/#", SENT)
        site.restart("ship")
        site.restart("shore")
        observer = site.subscribe("shore", "log/#", "observer")
        site.cut()
        site.flush("ship", "log/#", observer)
        subscriber.connect()
        return site.flush("ship", "log/#", subscriber)


def test_the_settings_of_a_durable_bridge_are_enough(tmp_path: Path) -> None:
    design = ProvedDesign(SHIP)
    assert design.changed_defaults() == {(kind, name) for kind, name, _ in OMISSIONS}
    assert received_after_outage(design, tmp_path) == SENT


@pytest.mark.release
@pytest.mark.parametrize(("kind", "name", "only"), OMISSIONS)
def test_a_durable_bridge_needs_each_setting(kind: str, name: str, only: str | None, tmp_path: Path) -> None:
    assert received_after_outage(ProvedDesign(SHIP).without(kind, name, only), tmp_path) == set()


@pytest.mark.release
def test_the_settings_of_a_standby_are_enough(tmp_path: Path) -> None:
    design = ProvedDesign(STANDBY)
    with deployed(design, tmp_path) as site:
        # The verdict assumes that the standby already has the subscriber's session.
        sales, prices = site.subscribe("standby", "sales/#"), site.subscribe("shop", "prices/#")
        site.flush("hub", "prices/#", prices)
        site.cut(("shop", "hub"), ("shop", "standby"))
        site.kill(*design.servers_with("site", "north"))
        site.publish("shop", "sales/#", SENT)
        site.cut()
        assert site.flush("shop", "sales/#", sales) == SENT
        site.flush("standby", "prices/#", prices)


@pytest.mark.release
@pytest.mark.parametrize("keeps_qos", [True, False])
def test_the_links_before_a_durable_one_must_keep_the_qos(keeps_qos: bool, tmp_path: Path) -> None:
    design = ProvedDesign(TWO_PATHS)
    if not keeps_qos:
        design = design.without("link", "qos-level", "meter->left").without("link", "qos-level", "right->plant")
    with deployed(design, tmp_path) as site:
        subscriber, at_plant = site.subscribe("office", "power/#"), site.subscribe("plant", "power/#")
        site.flush("meter", "power/#", subscriber)
        site.cut(("plant", "office"))
        site.publish("meter", "power/#", SENT)
        assert site.flush("meter", "power/#", at_plant) == SENT
        site.wait_until_idle()
        site.cut()
        assert site.flush("meter", "power/#", subscriber) == (SENT if keeps_qos else set())


def test_the_listed_line_of_an_acl_blocks_only_the_denied_topics(tmp_path: Path) -> None:
    (setting,) = ProvedDesign(DENYING).settings
    denial = f"{setting['name']} {setting['value']}"
    acl = tmp_path / "plant.acl"
    acl.write_text(f"user watcher\ntopic #\nuser uplink\ntopic read line/#\n{denial}\n")
    # Without `user`, a broker that starts as root could not read the temporary folder.
    head = f"user {getpass.getuser()}\nlistener 1883\nallow_anonymous true\n"
    bridge = "connection uplink\naddress plant.example\nremote_username uplink\ntopic line/# in\nnotifications 0\n"
    files, ports = on_loopback({"plant": f"{head}acl_file {acl}\n", "cloud": head + bridge})
    seen = observe(files, ports, [("plant", "line/speed"), ("plant", "line/recipes/cake")], [], tmp_path, bridges=1)
    assert seen.at("plant", "line/speed") == {("plant", "line/speed"): 1, ("cloud", "line/speed"): 1}
    assert seen.at("plant", "line/recipes/cake") == {("plant", "line/recipes/cake"): 1}
