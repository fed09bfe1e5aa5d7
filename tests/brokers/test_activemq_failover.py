"""Compares the verdict about a failover with a real connector to a master and its slave."""

import time

import pytest

from tests.brokers.activemq import driver
from tests.readers.products.activemq.failover_pair import FOLLOWS_FAILOVER, files
from tests.support.ports import free_ports
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.release, pytest.mark.usefixtures("repository")]
NAMES = ("shop", "main", "spare")
COUNT = 20


def await_first_message(brokers, receiver):
    """Wait until the shop has connected. Even a bridge that is not built again forwards one message."""
    brokers.subscribe(receiver, "sales")
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline and not brokers.delivered("shop", receiver, "sales", 1):
        time.sleep(0.2)


@pytest.mark.parametrize(("uri", "follows"), FOLLOWS_FAILOVER.items())
def test_a_connector_after_a_failover(uri, follows, tmp_path_factory):
    folder = tmp_path_factory.mktemp("brokers")
    texts = files(uri, folder / "store")
    write(texts)
    for name, port in zip(NAMES, free_ports(len(NAMES)), strict=True):
        texts = {file: text.replace(f"{name}:61616", f"127.0.0.1:{port}") for file, text in texts.items()}
    with driver(folder) as brokers:
        brokers.start("main", texts["main.xml"])
        brokers.start("shop", texts["shop.xml"])
        await_first_message(brokers, "main")
        assert brokers.delivered("shop", "main", "sales", COUNT) == COUNT
        brokers.halt("main")
        brokers.start("spare", texts["spare.xml"])
        await_first_message(brokers, "spare")
        assert brokers.delivered("shop", "spare", "sales", COUNT) == (COUNT if follows else 0)
    assert (check().verdict.status == "proved") == follows
