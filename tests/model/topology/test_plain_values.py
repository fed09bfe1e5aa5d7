"""Tests that a value with one meaning is read, however Kafka's files or a spreadsheet spell it."""

import pytest

import momlint
from tests.support.repositories import write

pytestmark = [pytest.mark.usefixtures("empty_folder"), pytest.mark.every_case]

DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers:
  "k{n}": {for_each: {n: 1..3}, cluster: main, zone: "z{n}", roles: [broker]}
  "{host}": {for_each: voters.csv, cluster: main, zone: "{zone}", roles: ["{role}"]}
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3}
failures: {tolerate: {zones: 1}}
"""
VOTERS = "host,zone,role\nc1,z1,controller\nc2,z2,controller\nc3,z3,controller\n"


def status(text, voters=VOTERS):
    write({"topology.yaml": text, "voters.csv": voters})
    return momlint.check("topology.yaml").verdict.status


def test_a_quoted_number_has_its_value():
    quoted = DESIGN.replace("replicas: 3", 'replicas: "3"')
    assert status(quoted.replace("zones: 1", "zones: '1'")) == "proved"
    assert status(quoted.replace("zones: 1", "zones: '2'")) == "failed"


@pytest.mark.parametrize("roles", ["broker", "Broker", '"broker,controller"'])
def test_roles_need_no_list(roles):
    assert status(DESIGN.replace("[broker]", roles).replace('["{role}"]', '"{role}"')) == "proved"


def test_a_single_role_is_the_only_one():
    assert status(DESIGN.replace("[broker]", "controller")) == "failed"


def test_a_cell_may_hold_both_roles_in_any_case():
    voters = VOTERS.replace("controller", '"Broker, Controller"')
    assert status(DESIGN.replace("[broker]", "[controller]"), voters) == "proved"
