"""Finds the broker or the client that ``--from`` or ``--to`` names."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.phrasing import listed
from momlint.cli import topologies
from momlint.cli.console import complain
from momlint.source.node_names import sought_noun

if TYPE_CHECKING:
    from momlint.model.facts.clients import ClientHop
    from momlint.tools.flow.topology import OpenedTopology

#: Marks the name of a client, if a broker has the same name.
_CLIENT = "client:"


def hops_called(topology: OpenedTopology, name: str | None) -> list[ClientHop]:
    """Return the hops of the client with this name: those that lead to a broker, or else the others."""
    if name is None or name in topology.brokers or not topology.bridged:
        return []
    names = (name, name.removeprefix(_CLIENT))
    hops = [hop for hop in topology.topology.client_hops if hop.client in names and not hop.is_observer]
    return [hop for hop in hops if hop.node in topology.brokers] or hops


def end_names(selected: Sequence[OpenedTopology]) -> list[str]:
    """Return every name that ``--from`` and ``--to`` accept in some topologies."""
    names: list[str] = []
    for topology in selected:
        clients = [hop.client for hop in topology.topology.client_hops]
        names += [
            *topology.brokers,
            *topology.topology.names.aliases,
            *clients,
            *(_CLIENT + client for client in clients),
        ]
    return names


def origin_of(
    everything: Sequence[OpenedTopology],
    source: str,
    dest: str | None,
    name: str | None,
    path: str,
    *,
    topic: str | None,
) -> OpenedTopology:
    """Return the only topology with the broker or client `source`, among those called `name`, or raise `UsageError`.

    A client may use several parts of a network. One that also has `dest` then comes first, and then one where the
    client sends `topic`.
    """
    if not everything:
        raise topologies.nothing_found(path)
    selected = everything if name is None else topologies.called(everything, name, path)
    matching = [topology for topology in selected if source in topology.brokers]
    if not matching:
        matching = [topology for topology in selected if hops_called(topology, source)]
        connected = [topology for topology in matching if any(hop.node for hop in hops_called(topology, source))]
        matching = connected or matching
        with_dest = [topology for topology in matching if dest in topology.brokers or hops_called(topology, dest)]
        matching = with_dest or matching
        if len(matching) > 1 and all(part.opened is matching[0].opened and part.other_parts for part in matching):
            return _sending_part(matching, source, topic)
    if not matching:
        matching = [topology for topology in selected if source in topology.topology.names.aliases]
    if not matching:
        raise _unknown(selected, source, "--from")
    return topologies.only(matching, name, path)


def _sending_part(parts: Sequence[OpenedTopology], client: str, topic: str | None) -> OpenedTopology:
    """Return the part of a network in which a client sends `topic`. Print a note if several may be meant."""
    from momlint.answers.bridged.clients import names_topic

    sending = [part for part in parts if topic and names_topic(part.topology, hops_called(part, client), topic)]
    chosen, *others = sending or parts
    if others:
        brokers = listed([hop.node for part in others for hop in hops_called(part, client)])
        complain(f"momlint: note: `{client}` also uses {brokers}; --to or --topic selects the broker to follow")
    return chosen


def id_of(topology: OpenedTopology, name: str, option: str) -> str:
    """Return the id of the node with a deployed name, and any other name unchanged.

    Raise `UsageError` if several nodes have that deployed name.
    """
    names = topology.topology.names
    if name in topology.brokers or name not in names.aliases:
        return name
    ids = names.aliases[name]
    if len(ids) > 1:
        raise UsageError(f"{option}: `{name}` is the deployed name of {listed([*map(names.shown, ids)])}; choose one")
    return ids[0]


def broker_index(topology: OpenedTopology, name: str, option: str) -> int:
    """Return the index of a broker. Raise `UsageError` if the name is unknown."""
    if name not in topology.brokers:
        raise _unknown([topology], name, option)
    return topology.brokers.index(name)


def _unknown(selected: Sequence[OpenedTopology], name: str, option: str) -> UsageError:
    """Return the error for a `name` that is no broker and no sending or receiving client, with suggestions."""
    for topology in selected:
        cluster = topology.loaded.origins.cluster_of(name)
        if cluster is not None:
            return UsageError(f"{option}: `{name}` is a member of a cluster; name the cluster `{cluster}`")
    brokers = [topology.topology.names.shown(broker) for topology in selected for broker in topology.brokers]
    noun = sought_noun(
        name, [topology.topology.names.noun(broker) for topology in selected for broker in topology.brokers]
    )
    hops = [hop for topology in selected for hop in topology.topology.client_hops]
    if any(hop.client == name and hop.is_observer for hop in hops):
        return UsageError(f"{option}: `{name}` is a scaler, which neither sends nor gets messages")
    clients = [hop.client for hop in hops if not hop.is_observer]
    hint = topologies.candidates(name, [*dict.fromkeys([*brokers, *clients])])
    sought = f"{noun} or client" if clients else noun
    return UsageError(f"{option}: there is no {sought} `{name}`{hint}")
