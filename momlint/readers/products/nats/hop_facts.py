"""Records the hop facts of linked servers: their listeners, connections and limits.

The checks use them to decide whether one server can connect and send to another. They are recorded last, because only
linking shows how a server is deployed.
"""

from __future__ import annotations

from momlint.readers.products.nats.admission import state_admission
from momlint.readers.products.nats.connections import Connections
from momlint.readers.products.nats.learnt_connections import learnt_connections
from momlint.readers.products.nats.listeners import describe_listeners
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.size_limits import state_size_limits
from momlint.readers.products.nats.start_faults import setting_faults
from momlint.readers.products.nats.stated_values import StatedValues


def state_hop_facts(meshes: Meshes) -> None:
    """State the listeners, connections and size limits of every server, and the settings that stop it."""
    linker = meshes.linker
    values = {broker.id: StatedValues(broker) for broker in linker.brokers}
    state_admission(linker)
    for broker in linker.brokers:
        describe_listeners(broker, values[broker.id])
        Connections(broker, values[broker.id], linker).add()
        if server_of(broker).launch.is_stock and values[broker.id].is_whole and broker.ports_known:
            broker.prerequisites += setting_faults(broker, values[broker.id])
    for broker, connection in learnt_connections(meshes, values):
        broker.connections.append(connection)
    state_size_limits(linker, values)
