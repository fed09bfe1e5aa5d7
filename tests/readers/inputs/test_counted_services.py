"""Tests that the verdict counts each client as a service, and never as a broker."""

import pytest

from tests.readers.inputs.packagings.common import dump
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

NATS_CONFIG = "port: 4222\nhttp_port: 8222\njetstream {}\nauthorization {users: [{user: shop, password: right}]}\n"
NATS_URL = "nats://shop:right@bus:4222"


def check_shared_folder(url, *, variable="NATS_URL", folder="/etc/nats", mount=None, config=NATS_CONFIG):
    shared = f"./bus:{folder}"
    services = {
        "bus": {"image": "nats:2.10", "command": f"-c {folder}/nats-server.conf", "volumes": [shared]},
        "other": {"image": "acme/other", "environment": {variable: url}, "volumes": [mount or shared]},
    }
    write({"compose.yaml": dump({"services": services}), "bus/nats-server.conf": config})
    return check()


def roles(report):
    return {entry.name: entry.role for entry in report.verdict.census}


@pytest.mark.parametrize("folder", ["/etc/nats", "/tmp/nats/config"])
def test_a_client_that_shares_the_folder_of_its_broker_is_no_broker(folder):
    report = check_shared_folder(NATS_URL, folder=folder)
    assert roles(report) == {"bus": "broker", "other": "client"}
    assert "Proved: 1 service reaches its broker." in verdict(report)


@pytest.mark.parametrize("address", ["bus:4232", "bsu:4222"])
def test_the_address_of_a_client_that_shares_the_folder_is_checked(address):
    assert codes(check_shared_folder(f"nats://shop:right@{address}")) == ["MOM808 error"]


def test_a_private_image_with_the_url_of_a_route_is_a_broker():
    assert roles(check_shared_folder("nats://bus:6222", variable="ROUTES"))["other"] == "broker"


def test_a_private_image_whose_configuration_uses_the_url_is_a_broker():
    config = f"{NATS_CONFIG}cluster {{name: shop, port: 6222, routes: [$NATS_URL]}}\n"
    assert roles(check_shared_folder("nats://bus:6222", config=config))["other"] == "broker"


def test_a_private_image_that_mounts_the_file_itself_is_a_broker():
    mount = "./bus/nats-server.conf:/etc/nats/nats-server.conf"
    assert roles(check_shared_folder(NATS_URL, mount=mount))["other"] == "broker"


def write_rabbitmq(default_vhost):
    services = {
        "bus": {"image": "rabbitmq:4.1", "environment": {"RABBITMQ_DEFAULT_VHOST": default_vhost}},
        "orders": {"image": "acme/orders", "environment": {"AMQP_URL": "amqp://guest:guest@bus:5672/orders"}},
    }
    write({"compose.yaml": dump({"services": services})})


def test_a_virtual_host_that_differs_from_the_known_default_is_reported():
    write_rabbitmq("billing")
    assert codes(check()) == ["MOM808 warning"]


def test_a_client_whose_virtual_host_may_exist_is_counted_but_not_proved():
    write_rabbitmq("${TENANT:?}")
    _, text = run("check")
    assert "Checked RabbitMQ (1 broker) and 1 service." in text
    assert "Nothing to prove: the files do not show whether a service reaches its broker." in text
