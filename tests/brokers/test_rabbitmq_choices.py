"""Compares the verdicts on competing shovels and dead-lettering with a real RabbitMQ.

Each broker is a virtual host of one node. The test waits until every message has come to rest in some queue.
"""

from __future__ import annotations

import json
import re
import time
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from tests.brokers.rabbitmq import Rabbit
from tests.brokers.verdicts import codes_of
from tests.readers.products.rabbitmq.choices import Json, audited, broker, receiver, relaying, shovel, write

pytestmark = pytest.mark.slow

SENT = 20
SPILLS = {"x-dead-letter-exchange": "spill"}


def wait_until(is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 300
    while not is_done():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def run(rabbit: Rabbit, brokers: Sequence[Json], queues: Sequence[tuple[str, str]], total: int) -> list[int]:
    """Publish at the first broker, and count the messages in each queue once they hold `total` together."""
    for definitions in brokers:
        rabbit.load({**definitions, "parameters": []})
    names = {definitions["vhosts"][0]["name"] for definitions in brokers}
    shovels = [parameter for definitions in brokers for parameter in definitions["parameters"]]
    text = re.sub(r"[\w-]+\.example", f"127.0.0.1:{rabbit.amqp}", json.dumps(shovels))
    rabbit.ask("POST", "definitions", {"parameters": json.loads(text)})

    def running() -> int:
        return sum(
            state.get("vhost") in names and state["state"] == "running" for state in rabbit.ask("GET", "shovels")
        )

    wait_until(lambda: running() == len(shovels))
    for number in range(SENT):
        rabbit.publish(brokers[0]["vhosts"][0]["name"], "x", "k", str(number))
    counts: Counter[tuple[str, str]] = Counter()

    def collect() -> bool:
        for vhost, queue in queues:
            counts[vhost, queue] += rabbit.taken(vhost, queue).total()
        return counts.total() >= total

    wait_until(collect)
    return [counts[queue] for queue in queues]


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_competing_shovels_split_a_queue(rabbit: Rabbit, tmp_path: Path, kind: str) -> None:
    shop, books, stats = (f"{name}-{kind}" for name in ("shop", "books", "stats"))
    # With a small prefetch, a quorum queue cannot give all the messages to one shovel.
    shovels = (shovel(shop, "work", target, **{"src-prefetch-count": 1}) for target in (books, stats))
    brokers = [broker(shop, {"work": ("x", {"x-queue-type": kind})}, *shovels), receiver(books), receiver(stats)]
    at_books, at_stats = run(rabbit, brokers, [(books, "audit"), (stats, "audit")], SENT)
    assert 0 < at_books < SENT
    assert at_books + at_stats == SENT
    assert codes_of(write(tmp_path, brokers, audited(shop, books))) == {"MOM803"}


def test_competing_shovels_that_both_lead_to_the_subscriber_deliver(rabbit: Rabbit, tmp_path: Path) -> None:
    shop = broker("shop", {"work": ("x", {})}, shovel("shop", "work", "east"), shovel("shop", "work", "west"))
    brokers = [shop, relaying("east", "books"), relaying("west", "books"), receiver("books")]
    assert run(rabbit, brokers, [("books", "audit")], SENT) == [SENT]
    assert codes_of(write(tmp_path, brokers, audited("shop", "books"))) == set()


def test_shovels_do_not_compete_for_a_stream(rabbit: Rabbit, tmp_path: Path) -> None:
    shovels = (shovel("log", "work", target, **{"src-consumer-args": {"x-stream-offset": "first"}}) for target in "ab")
    brokers = [broker("log", {"work": ("x", {"x-queue-type": "stream"})}, *shovels), receiver("a"), receiver("b")]
    assert run(rabbit, brokers, [("a", "audit"), ("b", "audit")], 2 * SENT) == [SENT, SENT]
    assert codes_of(write(tmp_path, brokers, audited("log", "a"))) == set()


@pytest.mark.parametrize(
    ("name", "limit", "dead_lettered"),
    [
        ("roomy", {"x-max-length": 1000}, 0),
        ("tight", {"x-max-length": 5}, SENT - 5),
        ("bytes", {"x-max-length-bytes": 1000}, 0),
        ("unlimited", {}, 0),
        ("zero", {"x-max-length": 0}, SENT),
        ("zero-quorum", {"x-max-length": 0, "x-queue-type": "quorum"}, SENT),
        ("delay", {"x-message-ttl": 100}, SENT),
    ],
)
def test_only_certain_dead_lettering_is_proved(
    rabbit: Rabbit, tmp_path: Path, name: str, limit: Json, dead_lettered: int
) -> None:
    brokers = [broker(name, {"work": ("x", SPILLS | limit), "audit": ("spill", {})})]
    (count,) = run(rabbit, brokers, [(name, "audit")], dead_lettered)
    assert (count, rabbit.taken(name, "work").total()) == (dead_lettered, SENT - dead_lettered)
    assert codes_of(write(tmp_path, brokers, audited(name, name))) == (set() if count == SENT else {"MOM803"})


def test_a_consumer_takes_a_message_before_it_expires(rabbit: Rabbit, tmp_path: Path) -> None:
    queues = {"work": ("x", SPILLS | {"x-message-ttl": 3_600_000}), "audit": ("spill", {})}
    brokers = [broker("office", queues, shovel("office", "work", "depot")), receiver("depot")]
    assert run(rabbit, brokers, [("office", "audit"), ("depot", "audit")], SENT) == [0, SENT]
    assert codes_of(write(tmp_path, brokers, audited("office", "office"))) == {"MOM803"}
    assert codes_of(write(tmp_path, brokers, audited("office", "depot"))) == set()
