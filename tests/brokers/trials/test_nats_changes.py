"""Changes that only NATS has, on real servers. `change_named` has the ordinary ones."""

import pytest

from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_series import written_series
from tests.brokers.trials.change_trial import run_series
from tests.tools.compose.nats_designs import cluster, design, leaf, stored


def orders(*subjects):
    """Return a design in which a shop copies some subjects of one stream, across a link that allows only those."""
    copied = {subject: stored("hub", "shop", durable=True) for subject in subjects}
    return design({"orders.>": stored("hub", "hub")} | copied, [leaf("shop", topics=[*subjects])])


def sales(replicas, **sizes):
    """Return a design in which a shop sends to the first of some clusters with gateways."""
    brokers = {host: keys for name, size in sizes.items() for host, keys in cluster(name, size).items()}
    gateways = [{"between": ["hub", other], "kind": "gateway"} for other in sizes if other != "hub"]
    topics = {
        "sales.>": stored("shop", "hub", durable=True, replicas=replicas),
        "prices.>": stored("hub", "shop", durable=True, replicas=replicas),
    }
    return design(topics, [leaf("shop"), *gateways], brokers)


def regions(*leaves):
    """Return a supercluster. It needs a system account only if it has a leaf node."""
    links = [{"between": ["eu", "us"], "kind": "gateway", "durable": True}, *(leaf(name, "eu") for name in leaves)]
    return design({"sales.>": stored("us", "eu", *leaves, durable=True)}, links, cluster("eu", 1) | cluster("us", 1))


SERIES = {
    "leaf node": [regions(), regions("shop"), regions()],
    "filters": [
        orders("orders.*.paid"),
        orders("orders.test.paid"),
        orders("orders.*.paid"),
        orders("orders.*.paid", "orders.*.sent"),
        orders("orders.*.*"),
    ],
    "servers": [sales(1, hub=3), sales(3, hub=4), sales(1, hub=4)],
    "gateways": [sales(1, hub=3), sales(3, hub=3, us=1)],
}


@pytest.mark.slow
@pytest.mark.release
@pytest.mark.parametrize("name", SERIES)
def test_a_series_loses_and_repeats_no_message(name, tmp_path):
    history = History(tmp_path)
    written_series(history, SERIES[name])
    assert [change.refusal for change in history.changes if change.refusal] == []
    outcome = run_series(history, most=0, interrupts=True)
    assert outcome.fault is None
    assert [start for start in outcome.starts if start.repeats or not start.waiting] == []
