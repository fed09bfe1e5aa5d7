"""Lists the readers of custom resources. A reader loads only when one of its kinds is present."""

from __future__ import annotations

from typing import Final, NamedTuple


class Operator(NamedTuple):
    """Reads the objects that have one of `kinds` and whose ``apiVersion`` contains `group`.

    `read` names a function ``(cluster) -> None`` as ``module:function``, in the `operators` package. It runs once
    for each set of objects, after the workloads and the earlier operators.
    """

    kinds: tuple[str, ...]
    read: str
    group: str = ""


_RABBITMQ = (
    "RabbitmqCluster Vhost Exchange SuperStream Queue Binding Policy OperatorPolicy User Permission TopicPermission "
    "Federation Shovel"
)
OPERATORS: Final[tuple[Operator, ...]] = (
    Operator(("KafkaMirrorMaker2", "KafkaMirrorMaker", "KafkaConnector", "KafkaConnect"), "strimzi:read"),
    # The groups are `broker.amq.io` and `broker.arkmq.org`.
    Operator(("ActiveMQArtemis", "ActiveMQArtemisAddress", "Broker"), "artemis:read", group="broker.a"),
    Operator(tuple(_RABBITMQ.split()), "rabbitmq:read", group="rabbitmq.com"),
    Operator(("Interconnect",), "interconnect:read", group="interconnectedcloud"),
    Operator(("HelmRelease", "Application"), "nats_chart.releases:read"),
)


def has_operator(kind: str, api_version: str) -> bool:
    """Return whether an operator reads objects of this kind."""
    return any(kind in one.kinds and one.group in api_version for one in OPERATORS)
