"""The mistakes that a new user makes in the repositories `shop`, `platform` and `fleet` of tests/journeys."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import NamedTuple

from tests.support.paths import TESTS

JOURNEYS = TESTS / "journeys"


class Edit(NamedTuple):
    """Replaces the first `old` in a file. The path starts with the name of the repository."""

    path: str
    old: str
    new: str
    #: The code and the severity of the only finding, with and without the topology file. An empty string means none.
    finding: str = ""
    without_topology: str = ""
    #: For a deletion: text of the line that the finding cites in place of the deleted one.
    cited: str = ""
    #: Whether the topology file tolerates a zone and drains in place of its groups.
    has_zones: bool = False

    @property
    def journey(self) -> str:
        return self.path.partition("/")[0]

    @property
    def file(self) -> str:
        return self.path.partition("/")[2]

    def write(self, folder: Path) -> int:
        """Copy the repository to `folder`, make the edit and return its first line."""
        shutil.copytree(JOURNEYS / self.journey, folder, dirs_exist_ok=True)
        if self.has_zones:
            tolerate_zones(folder)
        before, found, after = (folder / self.file).read_text("utf-8").partition(self.old)
        assert found
        (folder / self.file).write_text(before + self.new + after, "utf-8")
        return before.count("\n") + 1


def tolerate_zones(platform: Path) -> None:
    topics = (platform / "topology.yaml").read_text("utf-8").partition("groups:\n")[0]
    (platform / "topology.yaml").write_text(topics + "failures:\n  tolerate: {zones: 1, drains: 1}\n", "utf-8")


SHOP = "shop/compose.yaml"
SCRIPT = "shop/kafka/create-topics.sh"
CLUSTER = "platform/base/kafka/cluster.yaml"
PROD = "platform/overlays/prod"
OVERLAY, KAFKA_ZONES = f"{PROD}/kustomization.yaml", f"{PROD}/kafka-zones.yaml"
TOPICS, USERS = "platform/base/kafka/topics.yaml", "platform/base/kafka/users.yaml"
HUB = "fleet/hub/mosquitto.conf"
SERVERS = "KAFKA_BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092"
OPERATORS = "  entityOperator:\n    topicOperator: {}\n    userOperator: {}\n"
BUDGET = "maxUnavailable: 1"
REFUSED, NEAR_MISS, NO_START = "MOM808 error", "MOM808 warning", "MOM835 error"
UNDELIVERED, STOPS, TOO_MANY_COPIES = "MOM803 error", "MOM504 error", "MOM838 error"

EDITS = {
    # A client names another topic, or shares its group.
    "input-topic": Edit(SHOP, "INPUT_TOPIC: orders.created", "INPUT_TOPIC: order.created", UNDELIVERED, NEAR_MISS),
    "output-topic": Edit(SHOP, "OUTPUT_TOPIC: payments.settled", "OUTPUT_TOPIC: payment.settled", UNDELIVERED),
    "queue": Edit("platform/base/apps/mailer.yaml", "value: outbox", "value: outbx", UNDELIVERED, NEAR_MISS),
    "later-group": Edit(SHOP, "GROUP_ID: notifier", "GROUP_ID: payments", UNDELIVERED),
    "earlier-group": Edit(SHOP, "GROUP_ID: payments", "GROUP_ID: notifier", UNDELIVERED),
    # A client or a bridge cannot connect, log in or publish.
    "closed-port": Edit(SHOP, SERVERS, SERVERS.replace("29092", "29093"), REFUSED, REFUSED),
    "host-listener": Edit(SHOP, SERVERS, SERVERS.replace("29092", "9092"), REFUSED, REFUSED),
    "dialled-loopback": Edit(SHOP, SERVERS, "KAFKA_BROKERS: localhost:19094", REFUSED, REFUSED),
    "tls-listener": Edit(CLUSTER, "type: scram-sha-512", "type: tls", REFUSED, REFUSED),
    "tls-user": Edit(USERS, "type: scram-sha-512", "type: tls", "MOM808 warning", "MOM808 warning"),
    "no-operator": Edit(CLUSTER, OPERATORS, "", REFUSED, REFUSED, cited="name: events"),
    "hub-loopback": Edit(HUB, "listener 1883", "listener 1883 127.0.0.1", REFUSED, REFUSED),
    "hub-port": Edit(HUB, "listener 1883", "listener 1884", REFUSED, REFUSED),
    "acl": Edit("fleet/hub/acl", "pattern write", "pattern read", UNDELIVERED, "MOM830 warning"),
    # Kafka does not start, or its cluster does not form.
    "advertised-loopback": Edit(SHOP, "INTERNAL://kafka-1:29092", "INTERNAL://localhost:29092", NO_START, NO_START),
    "protocol-map": Edit(SHOP, ",HOST:PLAINTEXT", "", NO_START, NO_START),
    "first-node-id": Edit(SHOP, "NODE_ID: 1", "NODE_ID: 2", NO_START, NO_START),
    "last-node-id": Edit(SHOP, "NODE_ID: 3", "NODE_ID: 2", NO_START, NO_START),
    "voters": Edit(SHOP, "1@kafka-1:9093,2@kafka-2:9093", "1@kafka1:9093,2@kafka2:9093", NO_START, NO_START),
    "refused-value": Edit(SHOP, 'ENABLE: "false"', "ENABLE: never", "MOM813 error", "MOM813 error"),
    # A topic does not exist. An application may create an undeclared one.
    "four-copies": Edit(SCRIPT, "factor 3", "factor 4", TOO_MANY_COPIES, TOO_MANY_COPIES),
    "four-replicas": Edit(TOPICS, "replicas: 3", "replicas: 4", TOO_MANY_COPIES, TOO_MANY_COPIES),
    "no-topic": Edit(SCRIPT, " payments.settled", "", "MOM839 error", cited="--topic"),
    # A failure loses messages or stops a route.
    "acks": Edit(SHOP, "ACKS: all", 'ACKS: "0"', "MOM820 error"),
    "client-standby": Edit("fleet/compose.yaml", ",mqtt://hub-standby:1883", "", UNDELIVERED),
    "site-standby": Edit("fleet/sites/elm/mosquitto.conf", " hub-standby:1883", "", UNDELIVERED),
    "two-copies": Edit(TOPICS, "replicas: 3", "replicas: 2", STOPS, "MOM505 note"),
    # The loss of a zone or a drain stops a store. A budget of 0 is right for Strimzi's Drain Cleaner.
    "two-copies-in-zones": Edit(TOPICS, "replicas: 3", "replicas: 2", STOPS, "MOM505 note", has_zones=True),
    "no-kafka-patch": Edit(OVERLAY, "  - path: kafka-zones.yaml\n", "", STOPS, cited="replicas: 3", has_zones=True),
    "no-rabbitmq-patch": Edit(
        OVERLAY, "  - path: rabbitmq-zones.yaml\n", "", STOPS, cited="replicas: 3", has_zones=True
    ),
    "affinity": Edit(f"{PROD}/rabbitmq-zones.yaml", "podAntiAffinity", "podAffinity", STOPS, has_zones=True),
    "rabbitmq-budget-0": Edit(f"{PROD}/pdb.yaml", BUDGET, "maxUnavailable: 0", "MOM507 error", has_zones=True),
    "rabbitmq-budget-2": Edit(f"{PROD}/pdb.yaml", BUDGET, "maxUnavailable: 2", STOPS, has_zones=True),
    "kafka-budget-0": Edit(KAFKA_ZONES, BUDGET, "maxUnavailable: 0", "MOM816 note", has_zones=True),
    "kafka-budget-2": Edit(KAFKA_ZONES, BUDGET, "maxUnavailable: 2", STOPS, has_zones=True),
    # These edits are harmless.
    "six-brokers": Edit(KAFKA_ZONES, "broker\nspec:\n  replicas: 3", "broker\nspec:\n  replicas: 6", has_zones=True),
    "unlisted-patches": Edit(OVERLAY, "patches:\n  - path: kafka-zones.yaml\n  - path: rabbitmq-zones.yaml\n", ""),
}
