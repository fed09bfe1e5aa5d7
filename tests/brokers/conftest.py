"""Shares a RabbitMQ node and a control plane, and groups the broker tests for `pytest -n 2 --dist loadgroup`."""

from pathlib import Path
from urllib.parse import quote

import pytest

from tests.brokers.control_plane import control_plane
from tests.brokers.rabbitmq import server

#: The files that must run in one process. Each other file is a group of its own.
_GROUPS = {
    "test_random_edits": "fixed-ports",
    "test_random_rabbitmq_edits": "fixed-ports",
    "test_amqp10": "shared-rabbitmq",
    "test_designs": "shared-rabbitmq",
    "test_lone_subscribers": "shared-rabbitmq",
    "test_rabbitmq": "shared-rabbitmq",
    "test_rabbitmq_backlogs": "shared-rabbitmq",
    "test_rabbitmq_choices": "shared-rabbitmq",
    "test_rabbitmq_kinds": "shared-rabbitmq",
    "test_rabbitmq_outages": "shared-rabbitmq",
}


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Keep the tests that share brokers together. Each lengthy one is a group of its own."""
    for number, item in enumerate(items):
        if item.get_closest_marker("lengthy"):
            item.add_marker(pytest.mark.xdist_group(f"lengthy-{number}"))
        elif "shared_plane" in item.fixturenames:
            item.add_marker(pytest.mark.xdist_group("control-plane"))
        elif Path(__file__).parent in item.path.parents:
            item.add_marker(pytest.mark.xdist_group(_GROUPS.get(item.path.stem, item.path.stem)))


@pytest.fixture(scope="session")
def shared_rabbit(tmp_path_factory):
    with server(tmp_path_factory.mktemp("rabbitmq")) as node:
        yield node


@pytest.fixture(scope="module")
def rabbit(shared_rabbit):
    """Lend a RabbitMQ node with default settings to a test file, and empty it afterwards."""
    yield shared_rabbit
    for vhost in shared_rabbit.ask("GET", "vhosts"):
        shared_rabbit.ask("DELETE", f"vhosts/{quote(vhost['name'], safe='')}")
    shared_rabbit.load({"vhosts": [{"name": "/"}]})


@pytest.fixture(scope="session")
def shared_plane(tmp_path_factory):
    with control_plane(tmp_path_factory.mktemp("kubernetes")) as cluster:
        yield cluster


@pytest.fixture
def plane(shared_plane):
    """Lend a Kubernetes control plane to a test, and empty it afterwards."""
    yield shared_plane
    shared_plane.clear()
