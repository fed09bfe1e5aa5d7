"""States the settings that a proof may need of JetStream. The defaults are those of nats-server 2.9 to 2.15."""

from __future__ import annotations

from typing import Final

from momlint.model.facts.settings import ProductSetting

#: The conditions under which the origins, the sources and the clients are those of the proof.
ORIGINS: Final = "jetstream-origin"
SOURCES: Final = "jetstream-source"
CLIENTS: Final = "jetstream-clients"
#: The system account of a server that names none. A cluster keeps its meta group in a folder with that name.
SYSTEM_ACCOUNT_NAME: Final = "$SYS"


def _nats(name: str, default: str | int | None, condition: str, reason: str) -> ProductSetting:
    return ProductSetting("nats", name, default, condition, f"otherwise {reason}")


JETSTREAM: Final = _nats("jetstream", "disabled", ORIGINS, "a server holds no replica, and has no vote")
ACCOUNTS: Final = _nats("accounts", None, ORIGINS, "a server does not find its system account, and does not start")
SYSTEM_ACCOUNT: Final = _nats("system_account", None, ORIGINS, "a server with gateways and leaf links does not start")
UNIQUE_TAG: Final = _nats("jetstream.unique_tag", None, ORIGINS, "two replicas of a stream may share a rack")
SERVER_TAGS: Final = _nats("server_tags", None, ORIGINS, "a server has no rack, and gets no replica")
DOMAIN: Final = _nats("jetstream.domain", None, CLIENTS, "a request across a leaf link gets the error 503")

ORIGIN_SUBJECTS: Final = _nats("subjects", None, ORIGINS, "no stream stores what is published here")
PLACEMENT: Final = _nats(
    "placement.cluster", None, ORIGINS, "the stream lies in the cluster of the client that creates it"
)
ORIGIN_REPLICAS: Final = _nats("num_replicas", 1, ORIGINS, "the stream has other replicas than the proof counts")

SOURCE: Final = _nats("sources", None, SOURCES, "the messages from an outage of the link never arrive")
SOURCE_REPLICAS: Final = _nats("num_replicas", 1, SOURCES, "the loss of one server stops the source")
SOURCE_FILTER: Final = _nats("filter_subject", None, SOURCES, "the source copies subjects that its link does not allow")
#: One of several filters of a stream.
SOURCE_FILTERS: Final = SOURCE_FILTER._replace(name="sources.filter_subject")
SOURCE_DELIVER: Final = _nats("external.deliver", None, SOURCES, "the link's permissions block the source's deliveries")
SOURCE_API: Final = _nats("external.api", None, SOURCES, "the source looks for its origin in its own domain")
DENY_EXPORTS: Final = _nats("deny_exports", None, SOURCES, "the hub's origin stores a message that it also sources")
DENY_IMPORTS: Final = _nats("deny_imports", None, SOURCES, "the leaf's origin stores a message that it also sources")
LINK_PERMISSIONS: Final = _nats(
    "permissions", None, CLIENTS, "the link blocks JetStream, or passes the deliveries of other consumers"
)

PUBLISH: Final = _nats("PubAck", None, CLIENTS, "a publisher does not learn that the stream has not stored a message")
DURABLE_NAME: Final = _nats(
    "durable_name", None, CLIENTS, "the consumer has one replica, and is deleted while its client is away"
)
ACK_POLICY: Final = _nats("ack_policy", "none", CLIENTS, "a message that is lost on its way is not delivered again")
CONSUMER_REPLICAS: Final = _nats(
    "num_replicas", "the stream's", CLIENTS, "the consumer stops in a failure that its stream survives"
)
CONSUMER_STREAM: Final = _nats("stream", None, CLIENTS, "a subscriber misses some messages, or gets some twice")
CONSUMER_FILTER: Final = _nats(
    "filter_subject", None, CLIENTS, "a link refuses the consumer, or it delivers other subjects too"
)
INBOX_PREFIX: Final = _nats("inbox_prefix", None, CLIENTS, "a link blocks the replies, or passes them to other clients")
CONSUMER_DOMAIN: Final = _nats("domain", None, CLIENTS, "the request stays on this side of the leaf link")


def for_stream(name: str) -> str:
    """Return the `Setting.only_with` of a value that holds for one of several streams."""
    return f"the stream `{name}`"
