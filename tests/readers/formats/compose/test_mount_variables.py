"""Tests the help for a broker whose configuration is on a mount with an unset variable."""

import pytest

from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

#: The image, the path of its configuration, and a valid one.
BROKERS = {
    "mosquitto": ("eclipse-mosquitto:2", "/mosquitto/config/mosquitto.conf", "listener 1883\nallow_anonymous true\n"),
    "nats": ("nats:2.10\n    command: -c /etc/nats.conf", "/etc/nats.conf", "port: 4222\n"),
    "rabbitmq": ("rabbitmq:4", "/etc/rabbitmq/rabbitmq.conf", "listeners.tcp.default = 5672\n"),
}


def helps_of_gaps(product, source, **options):
    image, target, config = BROKERS[product]
    compose = f'services:\n  broker:\n    image: {image}\n    volumes: ["{source}:{target}"]\n'
    write({"compose.yaml": compose, "paris.conf": config})
    return [finding.help for finding in check("compose.yaml", **options).findings if finding.code == "MOM816"]


@pytest.mark.parametrize("product", BROKERS)
def test_the_help_names_the_variable_that_closes_the_gap(product):
    (advice,) = helps_of_gaps(product, "./${SITE}.conf")
    assert "`--var SITE=VALUE`" in advice
    assert helps_of_gaps(product, "./${SITE}.conf", variables={"SITE": "paris"}) == []


def test_a_missing_file_needs_no_variable():
    (advice,) = helps_of_gaps("mosquitto", "./rome.conf")
    assert "--var" not in advice
