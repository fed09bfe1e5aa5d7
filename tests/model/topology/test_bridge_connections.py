"""Tests a `connection` name on links to several peers. A Mosquitto bridge is connected to one broker at a time."""

from __future__ import annotations

import pytest

import momlint

NAMES = pytest.mark.parametrize("name", ["", ", connection: uplink"], ids=["unnamed", "one name"])


def check(links, topic, rest="", routing="product: mosquitto"):
    entries = "".join(f"  - {{{link}}}\n" for link in links)
    head = f"momlint: 1\nrouting: {{{routing}}}\nbrokers: [gw, main, backup, hq]\n"
    return momlint.check_text(f"{head}links:\n{entries}topics: {{t: {{{topic}}}}}\n{rest}")


def errors(report):
    return {finding.code for finding in report.findings if finding.severity == "error"}


@NAMES
def test_each_bridge_has_its_own_queue(name):
    link = "from: gw, to: [main, backup], durable: true, backlog: {max_messages: %d}" + name
    topic = "publishers: [gw], subscribers: [main, backup], durable: true, max_outage: 1h, rate: 1/s"
    assert check([link % 3600], topic).verdict.status == "proved"
    assert errors(check([link % 3599], topic)) == {"MOM820"}


@NAMES
def test_a_broker_forwards_from_one_bridge_to_another(name):
    report = check([f"between: [gw, [main, backup]]{name}"], "publishers: [main], subscribers: [gw], never: [backup]")
    assert errors(report) == {"MOM819"}


@NAMES
def test_each_bridge_fails_alone(name):
    links = [f"from: gw, to: [main, backup]{name}", "from: [main, backup], to: hq"]
    topic = "publishers: [gw], subscribers: [hq], duplicates: allow"
    assert check(links, topic, "failures: {tolerate: {links: 1}}").verdict.status == "proved"


def test_the_two_directions_of_each_bridge_stay_one_connection():
    links = ["from: gw, to: [main, backup], connection: uplink", "from: [main, backup], to: gw, connection: uplink"]
    assert check(links, "publishers: [main], subscribers: [backup]").verdict.status == "proved"


def test_a_bridge_does_not_join_a_connection_that_has_the_name_of_its_link():
    links = [
        "id: first, from: main, to: gw, connection: uplink",
        "from: backup, to: gw, connection: uplink",
        "from: gw, to: hq, connection: first",
    ]
    assert errors(check(links, "publishers: [main], subscribers: [gw], never: [hq]")) == {"MOM819"}


def test_a_scenario_fails_all_bridges_with_the_name():
    links = ["from: gw, to: [main, backup], connection: uplink", "from: [main, backup], to: hq"]
    topic = "publishers: [gw], subscribers: [hq], duplicates: allow"
    assert check(links, topic, "colours: {storm: [gw->main]}").verdict.status == "proved"
    assert errors(check(links, topic, "colours: {storm: [uplink]}")) & {"MOM503", "MOM506"}


def test_the_addresses_of_one_bridge_share_split_horizon():
    links = [
        "from: gw, to: [main, backup], connection: uplink, choice: {group: hub}",
        "from: main, to: gw, connection: uplink",
    ]
    assert not errors(check(links, "publishers: [main], subscribers: [gw], never: [backup]"))


def test_the_name_joins_a_mesh_in_a_file_without_a_product():
    routing = "protocol: relay, guard: {split_horizon: connection}"
    links = ["between: [gw, [main, backup]], connection: mesh"]
    report = check(links, "publishers: [main], subscribers: [gw], never: [backup]", routing=routing)
    assert report.verdict.status == "proved"
