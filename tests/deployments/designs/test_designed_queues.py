"""`design: true` compares the queues that are bound to an entry, and lets failures name the designed brokers."""

import pytest

from tests.support.repositories import check, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

CLUSTER = """\
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: main}
spec: {replicas: 3}
"""
QUEUE = """\
---
apiVersion: rabbitmq.com/v1beta1
kind: Exchange
metadata: {name: NAME}
spec: {name: NAME, type: topic, durable: true, rabbitmqClusterReference: {name: main}}
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: {name: NAME}
spec: {name: NAME-queue, durable: true, type: TYPE, rabbitmqClusterReference: {name: main}}
---
apiVersion: rabbitmq.com/v1beta1
kind: Binding
metadata: {name: NAME}
spec: {source: NAME, destination: NAME-queue, destinationType: queue, routingKey: "#",
       rabbitmqClusterReference: {name: main}}
"""
DESIGN = """\
momlint: 1
routing: {product: rabbitmq}
deployment: deploy
design: true
brokers:
  "r-{s}": {for_each: {s: [a, b, c]}, cluster: main, site: "{s}"}
topics:
  "orders.#": {publishers: [main], subscribers: [SUBSCRIBER], replicas: 3}
"""


def errors(failures="", subscriber="main", **types):
    queues = "".join(QUEUE.replace("NAME", name).replace("TYPE", type_) for name, type_ in types.items())
    write({"deploy/main.yaml": CLUSTER + queues, "topology.yaml": DESIGN.replace("SUBSCRIBER", subscriber) + failures})
    report = check()
    found = [finding for finding in report.findings if finding.severity == "error"]
    assert bool(found) != verdict(report).startswith("Proved")
    return found


def test_a_bound_classic_queue_has_one_replica():
    (finding,) = errors(orders="classic")
    assert (finding.code, finding.file) == ("MOM855", "deploy/main.yaml")
    assert finding.message == "the classic queue `orders-queue` of `main` has 1 replica instead of 3"


def test_a_queue_of_other_topics_is_not_compared():
    assert not errors(orders="quorum", logs="classic")


@pytest.mark.parametrize(
    ("failures", "codes"),
    [
        ('groups: {"in-{s}": ["r-{s}"]}\nfailures: {tolerate: {groups: 1}}', set()),
        ("groups: {left: [r-a], right: [r-b, r-c]}\nfailures: {tolerate: {groups: 1}}", {"MOM504"}),
        ("failures: {colours: {normal: [], one: [{site: a}]}}", set()),
        ("failures: {colours: {normal: [], two: [{site: a}, r-c]}}", {"MOM504"}),
        ("failures: {tolerate: {clusters: 1}}", {"MOM409"}),
    ],
)
def test_failures_take_the_designed_brokers(failures, codes):
    found = errors(failures, "{broker: main, queue: orders-queue}", orders="quorum")
    assert {finding.code for finding in found} == codes
