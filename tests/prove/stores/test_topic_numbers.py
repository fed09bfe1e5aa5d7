"""A Kafka topic takes each of its two numbers from the narrowest entry that states it."""

import pytest

from tests.prove.stores.designs import SAFE, check, cluster, design, faults, outcome

MAIN = cluster("main")
WEST = cluster("west", "def")
HUB = cluster("hub", "ghi")
ENDS = "publishers: [main], subscribers: [main], tolerate: none"


def local(keys: str, *others: str) -> str:
    """Return a design whose topic ``orders`` must survive a zone. The other entries need not."""
    entries = (f'"{key}": {{{ENDS}, {numbers}}}' for key, numbers in (other.split(" ", 1) for other in others))
    return design(MAIN, keys=keys, topics="\n  ".join(entries))


def mirrored(entry: str, links: str = "{from: main, to: west}", *brokers: str) -> str:
    keys = f'{SAFE}, arrives_as: "*orders"'
    return design(MAIN, WEST, *brokers, links=links, ends="main west", keys=keys, topics=entry)


VIA_HUB = "{from: main, to: hub}, {from: hub, to: west}"
RESULTS = {
    "the narrow entry overrides": (local("replicas: 3", "* replicas: 1"), "proved"),
    "the narrow entry inherits": (local("", "* replicas: 3"), "proved"),
    "the narrow entry lowers": (local("replicas: 1", "* replicas: 3"), "MOM504"),
    "each key is inherited alone": (local("replicas: 2", f"* {SAFE}"), "MOM504"),
    "the minimum is overridden": (local("replicas: 2, min_insync_replicas: 1", f"* {SAFE}"), "proved"),
    "the nearest wider entry decides": (local("", "* replicas: 1", "ord* replicas: 3"), "proved"),
    "no entry is narrowest": (local("", "*ers replicas: 1", "ord* replicas: 3"), "MOM504"),
    "both are enough": (local("", "*ers replicas: 2", "ord* replicas: 3"), "proved"),
    "a regular expression is wider": (local("", "/ord.*/ replicas: 3"), "proved"),
    "a wide entry needs its narrow topics": (
        design(
            MAIN, keys="replicas: 1, tolerate: none", topics=f'"*": {{publishers: [main], subscribers: [main], {SAFE}}}'
        ),
        "MOM504",
    ),
    "the mirror has too few": (mirrored("main.orders: {subscribers: [west], replicas: 1, tolerate: none}"), "MOM504"),
    "the mirror inherits the minimum": (
        mirrored("main.orders: {subscribers: [west], replicas: 2, tolerate: none}"),
        "MOM504",
    ),
    "the mirror's numbers spare the source": (
        design(
            MAIN,
            WEST,
            links="{from: main, to: west}",
            keys=SAFE,
            topics="main.orders: {subscribers: [west], replicas: 1, tolerate: none}",
        ),
        "proved",
    ),
    "a filter about all mirrors": (mirrored('"main.*": {subscribers: [west], replicas: 1, tolerate: none}'), "MOM504"),
    "a mirror on the way": (
        mirrored("main.orders: {subscribers: [hub], replicas: 1, tolerate: none}", VIA_HUB, HUB),
        "MOM504",
    ),
    "a mirror off the way": (
        mirrored(
            "hub.main.orders: {subscribers: [lab], replicas: 1, tolerate: none}",
            "{from: main, to: west}, {from: main, to: hub}, {from: hub, to: lab}",
            HUB,
            cluster("lab", "jkl"),
        ),
        "proved",
    ),
}


@pytest.mark.parametrize("name", RESULTS)
def test_the_numbers_of_a_topic(name: str) -> None:
    text, expected = RESULTS[name]
    assert outcome(text) == expected


def test_the_finding_is_at_the_entry_that_decides() -> None:
    text = local("", "* replicas: 1")
    (finding,) = faults(check(text))
    assert text.splitlines()[finding.span.start.line - 1].startswith('  "*"')
    assert "`orders`" in finding.message
    assert outcome(text.replace("replicas: 1", finding.help.split("`")[1])) == "proved"


def test_rabbitmq_queues_keep_their_own_numbers() -> None:
    wide = '"#": {publishers: [main], subscribers: [main], replicas: 3}'
    assert outcome(design(MAIN, product="rabbitmq", keys="", topics=wide)) == "MOM504"
