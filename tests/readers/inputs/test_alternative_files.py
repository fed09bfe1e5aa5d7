"""Tests that a client and a broker in one alternative Compose file certainly run together."""

import pytest

from tests.readers.inputs.packagings.common import dump
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")


def write_alternatives(port):
    orders = {"image": "acme/orders"}
    services = {"bus": {"image": "nats:2.10"}, "orders": {**orders, "environment": {"NATS_URL": f"nats://bus:{port}"}}}
    write({"compose.yaml": dump({"services": {"orders": orders}}), "compose.full.yaml": dump({"services": services})})


def test_the_proof_does_not_assume_that_the_default_file_runs():
    write_alternatives(4222)
    _, text = run("check")
    assert "No faults found: 1 service reaches its broker." in text
    assert "run together" not in text


def test_a_wrong_port_is_an_error():
    write_alternatives(4232)
    assert codes(check()) == ["MOM808 error"]
