"""The finding for a Kafka mirror that stops the flow of another entry. `tests/reference` decides when it is due."""

import pytest

from tests.prove.stores.designs import SAFE, check, cluster, design, faults, outcome


def beside_orders(keys, publishers="plant"):
    """Return a design in which only `orders` tolerates a lost zone of `core`. `keys` belong to `logs`, on line 7."""
    return design(
        cluster("core"),
        "plant:",
        links="{from: plant, to: core, kind: identity}",
        ends="plant core",
        keys=f"{SAFE}, tolerate: {{zones: 1}}",
        topics=f"logs: {{publishers: [{publishers}], subscribers: [core], {keys}}}",
        failures="",
    )


def test_the_finding_is_at_the_weaker_entry_and_names_the_flow():
    report = check(beside_orders("replicas: 1"))
    (finding,) = faults(report)
    assert (finding.code, finding.span.start.line) == ("MOM504", 7)
    assert finding.message == (
        "if zone `a` fails, the topic `logs` of `core` may keep no replica, and a write needs 1; "
        "its records then block the flow from `plant` to `core`, which `orders` needs"
    )
    states = {entry.topic: entry.state.value for entry in report.verdict.requirements}
    assert states == {"orders": "fails", "logs": "holds"}


@pytest.mark.parametrize(
    ("keys", "publishers", "advice", "repaired"),
    [
        ("replicas: 1", "plant", "set `replicas: 2`", "replicas: 2"),
        ("", "plant, core", "set `replicas: 2`", "replicas: 2"),
        ("replicas: 3, min_insync_replicas: 3", "plant", "set `min_insync_replicas: 2`", SAFE),
    ],
)
def test_the_advice_gives_a_proof(keys, publishers, advice, repaired):
    (finding,) = faults(check(beside_orders(keys, publishers)))
    assert advice in finding.help
    assert outcome(beside_orders(repaired, publishers)) == "proved"


def test_the_advice_fits_the_cluster_at_which_the_weaker_topic_is_published():
    text = design(
        cluster("core"),
        cluster("plant", "p"),
        links="{from: plant, to: core}",
        ends="plant core",
        keys="arrives_as: plant.orders, tolerate: {brokers: 1, among: [core]}",
        topics=f"plant.orders: {{subscribers: [core], {SAFE}}}",
        more="  logs: {publishers: [plant], subscribers: [core], arrives_as: plant.logs, replicas: 1}",
        failures="",
    )
    (finding,) = faults(check(text))
    assert finding.help.startswith("add 1 broker to `plant`, and set `replicas: 2`")
