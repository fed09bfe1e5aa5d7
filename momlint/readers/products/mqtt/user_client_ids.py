"""Applies Mosquitto's ``use_username_as_clientid`` to the bridges that connect to such a listener."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.network.model import ClientId
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.server import server_of


def replace_client_ids(broker: BrokerBuilder, linker: Linker) -> None:
    """Replace the client id of each Mosquitto bridge whose remote broker uses the user name instead."""
    for address, user in server_of(broker).bridge_users:
        remote = linker.broker_at(broker, address)
        if remote is None or not remote.ports_known or not server_of(remote).renaming_ports:
            continue
        uses_own_name = server_of(remote).renaming_ports.get(linker.peers.port_at(broker, address))
        if uses_own_name is None:
            continue
        broker.client_ids[:] = [client for client in broker.client_ids if client.address != address]
        if user and uses_own_name:
            effect, advice = phrase("user-name-as-client-id"), "give each bridge its own `remote_username`"
            broker.client_ids.append(
                ClientId(
                    name=user,
                    explicit=True,
                    address=address,
                    at=address.at,
                    effect=effect,
                    advice=advice,
                    is_user_name=True,
                )
            )
