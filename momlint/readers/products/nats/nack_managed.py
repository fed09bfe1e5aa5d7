"""Describes the streams that NACK manages. The defaults are those of its resource definition."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.shell_words import shell_command
from momlint.model.network.broker import Broker
from momlint.readers.formats.model import CustomResource
from momlint.readers.products.managed import BrokerData, ManagedResource, as_boolean, spec_field, value_at
from momlint.readers.products.nats.jetstream.limits import seconds_of
from momlint.readers.products.nats.server import server_of
from momlint.source.values import walk


def describe(resources: Sequence[CustomResource], brokers: Sequence[Broker]) -> Iterator[ManagedResource]:
    """Yield the streams of a deployment."""
    hosts = [broker for broker in brokers if broker.kind == "nats" and server_of(broker).has_jetstream]
    is_before_2_10 = bool(hosts) and not any(server_of(broker).version.at_least(2, 10) for broker in hosts)
    data = _data(hosts)
    for stream in resources:
        if stream.kind != "Stream":
            continue
        name = spec_field(stream, "name", stream.name.value)
        storage, retention = spec_field(stream, "storage", "memory"), spec_field(stream, "retention", "limits")
        is_valid = (
            storage.value in ("file", "memory", None)
            and retention.value in ("limits", "interest", "workqueue", None)
            and not re.search(r"[\s.*>/\\]", name.value or "")
        )
        max_age = spec_field(stream, "maxAge", "0", _as_seconds)
        yield ManagedResource(
            resource=stream,
            name=name.value,
            fields={"name": name, "storage": storage, "retention": retention, "maxAge": max_age},
            broker=" ".join(spec_field(stream, key).written for key in ("account", "jsDomain")).strip(),
            data=data,
            traits=frozenset({"nats-2.9"} if is_before_2_10 else ()),
            exclusive_subjects=frozenset(subject.value for _, subject in walk(value_at(stream.body, "spec.subjects"))),
            delete_command=shell_command(("nats", "stream", "rm", name.written)),
            can_exist=is_valid,
            is_retained=spec_field(stream, "preventDelete", "false", as_boolean).value != "false",
            skips_updates=spec_field(stream, "preventUpdate", "false", as_boolean).value != "false",
        )


def _data(brokers: Sequence[Broker]) -> BrokerData:
    """Describe the data of the servers. A change to a stream restarts none, so only certain loss counts."""
    hostings = [server_of(broker).hosting for broker in brokers]
    is_lost = [bool(hosting and hosting.data and hosting.data.is_lasting is False) for hosting in hostings]
    return BrokerData(is_lasting=not (is_lost and all(is_lost)), has_peers=len(brokers) > 1)


def _as_seconds(text: str) -> str | None:
    seconds = seconds_of(text)
    return None if seconds is None else f"{seconds:f}".rstrip("0").rstrip(".")
