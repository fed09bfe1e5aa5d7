"""One link of each product, for the tests of unread settings."""

from __future__ import annotations

from pathlib import Path

import momlint
from momlint.readers.products.builder import BrokerBuilder
from tests.readers.products.activemq import configs as classic
from tests.readers.products.artemis import configs as artemis
from tests.readers.products.kafka import mirror_flows as kafka
from tests.readers.products.rabbitmq import definitions as rabbit

FLOW = kafka.clusters("A", "B") + kafka.flow("A", "B")
FEDERATED = rabbit.evt("a", rabbit.upstream("u", "amqp://user:secret@hub:5672", max_hops=7))
CONNECTOR = classic.broker("a", classic.to("hub", 'networkTTL="7" password="secret"'))
UPSTREAM = artemis.broker("a", artemis.federation("hub", policies=artemis.policy(7)), "hub")


def codes(native: BrokerBuilder) -> set[str]:
    return {problem.code for problem in native.problems}


def check(folder: Path, files: dict[str, str]) -> set[str]:
    for name, text in files.items():
        (folder / name).write_text(text)
    report = momlint.check([str(folder)], engine="graph", jobs=1)
    assert not report.failures
    return {finding.code for finding in report.findings}
