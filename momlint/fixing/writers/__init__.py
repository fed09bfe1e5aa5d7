"""Write fixes as text patches, with one writer per configuration format."""

from __future__ import annotations

from collections.abc import Callable

from momlint.analysers.routed.recovery.quoting import yaml_name
from momlint.fixing.writers.bridges import MosquittoWriter, VerneMQWriter
from momlint.fixing.writers.form import Writer
from momlint.fixing.writers.settings import ActiveMQWriter, MirrorMakerWriter
from momlint.fixing.writers.topology import TopologyWriter
from momlint.fixing.writers.trees import HoconWriter, NatsWriter, RabbitMQWriter
from momlint.source.patching import Patches, Unpatchable
from momlint.topology.rewriting import Rewriting

_WRITERS: dict[str, Callable[[Patches], Writer]] = {
    "mosquitto": MosquittoWriter,
    "vernemq": VerneMQWriter,
    "rabbitmq": RabbitMQWriter,
    "nats": NatsWriter,
    "emqx": HoconWriter,
    "nanomq": HoconWriter,
    "activemq": ActiveMQWriter,
    "mm2": MirrorMakerWriter,
}


def writer_for(rewriting: Rewriting, file: str) -> Writer:
    """Return the writer for a file, or raise `Unpatchable` if its format has none."""
    kind = kind_in(rewriting, file)
    if kind is None:
        return TopologyWriter(rewriting.patches(file), lambda number: rewriting.loaded.documents[number][1], yaml_name)
    if kind not in _WRITERS:
        raise Unpatchable(f"momlint cannot edit {kind} files")
    return _WRITERS[kind](rewriting.patches(file))


def kind_in(rewriting: Rewriting, file: str) -> str | None:
    """Return the broker product of a file or its includer, or None for a topology file."""
    return rewriting.loaded.kinds.get(file)


__all__ = ["Writer", "kind_in", "writer_for"]
