"""Reads the arguments that ``trace`` and ``why`` share, and prints the results of both commands.

`FlowQuery` validates the options and selects the topology. ``--from`` and ``--to`` may each name a broker or a client.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

from momlint.answers.records import MessageQuery
from momlint.base.errors import UsageError
from momlint.base.escaping import json_printable, printable
from momlint.base.phrasing import listed
from momlint.cli import topologies
from momlint.cli.console import complain, write
from momlint.cli.queries.large_tables import TopicSamples
from momlint.findings.masking import mask, mask_data
from momlint.model.facts.clients import ClientHop
from momlint.rules.analysers import complete
from momlint.run import settings
from momlint.run.options import ReadingOptions
from momlint.source.node_names import sought_noun
from momlint.tools.flow.topology import OpenedTopology, topologies_of, unread_input

_GAPS_SHOWN = 10

#: Marks the name of a client, if a broker has the same name.
_CLIENT = "client:"


class QueryArguments(NamedTuple):
    """The arguments that ``trace`` and ``why`` share."""

    paths: Sequence[str]
    source: str
    dest: str | None
    topic: str | None
    colour: str | None
    topology: str | None
    form: str
    reading: ReadingOptions
    #: The file with one message, for links that select messages by their content.
    message: str | None = None
    #: The names of the brokers, members, links and groups that are down.
    fail: Sequence[str] = ()


class FlowQuery:
    """A query about messages from one broker or client. The constructor raises `UsageError`.

    `start` and `goal` are broker indices. `goal` is None without ``--to``, or if that broker is in another deployment.
    If an end is a client, `variants` sets `sender` or `receiver` to one of its hops, and the index to that broker.
    """

    def __init__(self, arguments: QueryArguments) -> None:
        self._as_json = settings.choice("--format", arguments.form, ("text", "json")) == "json"
        if arguments.fail and arguments.colour is not None:
            raise UsageError("--scenario and --fail both select a failure scenario; choose one")
        run = topologies.run_of(arguments.paths, arguments.reading)
        samples = TopicSamples(arguments.topic, run.options)
        units = topologies.open_run(run, arguments.reading, opener=samples.open)
        self.options = run.options
        everything = topologies_of(units)
        arguments = _with_full_names(arguments, everything)
        self.opened = origin_of(
            everything, arguments.source, arguments.dest, arguments.topology, arguments.paths[0], topic=arguments.topic
        )
        arguments = arguments._replace(source=id_of(self.opened, arguments.source, "--from"))
        if arguments.dest is not None:
            arguments = arguments._replace(dest=id_of(self.opened, arguments.dest, "--to"))
        self.arguments = arguments
        complete(self.opened.loaded)
        self.topology = self.opened.topology
        self.senders = hops_called(self.opened, arguments.source)
        self.receivers = hops_called(self.opened, arguments.dest)
        self.sender: ClientHop | None = None
        self.receiver: ClientHop | None = None
        self.start = -1 if self.senders else topologies.broker(self.topology, arguments.source, "--from")
        if arguments.message is not None and not self.opened.loaded.content:
            raise UsageError("--message does not apply here, because these brokers do not forward by content")
        dest, elsewhere = arguments.dest, []
        if self.opened.bridged:
            if dest not in self.opened.brokers and not self.receivers:
                elsewhere = [
                    other
                    for other in everything
                    if dest in other.brokers or dest in other.topology.names.aliases or hops_called(other, dest)
                ]
        elif dest is None and arguments.topic is None:
            raise UsageError("a routed topology needs --to or --topic, because it forwards by destination broker")
        is_here = not elsewhere and not self.receivers
        self.goal = broker_index(self.opened, dest, "--to") if dest is not None and is_here else None
        self.incomplete = unread_input(units, [self.opened, *elsewhere])
        file = self.opened.loaded.source.file
        #: Whether the topology lacks the rows of other topics, because its tables are large.
        self.is_sample = file in samples.files
        if file in samples.omissions:
            self.incomplete.append(samples.omissions[file])
        topologies.note_errors(self.opened)

    def variants(self) -> Iterator[FlowQuery]:
        """Yield the query for each choice among the hops of its clients, which must lead to brokers."""
        brokers = self.opened.brokers
        ends: list[Sequence[ClientHop | None]] = [self.senders or [None], self.receivers or [None]]
        for sender, receiver in product(*ends):
            variant = copy.copy(self)
            variant.sender, variant.receiver = sender, receiver
            variant.start = self.start if sender is None else brokers.index(sender.node)
            variant.goal = self.goal if receiver is None else brokers.index(receiver.node)
            yield variant

    @property
    def message(self) -> MessageQuery:
        """Return the question for the analyser of a bridged topology."""
        return MessageQuery(self.start, self.goal, self.arguments.topic, self.sender, self.receiver)

    def with_clients(self, walk: Sequence[str]) -> list[str]:
        """Return a path between brokers with the clients at its ends."""
        first, last = ([] if hop is None else [hop.client] for hop in (self.sender, self.receiver))
        return [*first, *walk, *last]

    def print(self, lines: Iterable[str], data: Mapping[str, object]) -> None:
        """Print the result as text `lines` or as JSON `data`. Both state any incomplete input."""
        arguments, gaps = self.arguments, self.incomplete
        if self._as_json:
            asked = {"from": arguments.source, "to": arguments.dest, "topic": arguments.topic}
            document = {
                "version": 1,
                "estate": self.opened.name,
                **{key: value for key, value in asked.items() if value is not None},
                **data,
                "complete": not gaps,
                "incomplete": gaps,
            }
            write(json_printable(json.dumps(mask_data(document), ensure_ascii=False, indent=2) + "\n"))
            return
        lines = [*lines]
        if gaps:
            lines.append("Incomplete: some input was not read, so the real result may differ.")
            lines += [f"  {gap}" for gap in gaps[:_GAPS_SHOWN]]
        if len(gaps) > _GAPS_SHOWN:
            lines.append(f"  and {len(gaps) - _GAPS_SHOWN:,} more (`momlint inspect` lists them all)")
        write("".join(printable(mask(line)) + "\n" for line in lines))


def _with_full_names(arguments: QueryArguments, everything: Sequence[OpenedTopology]) -> QueryArguments:
    """Expand the short names in ``--from`` and ``--to``. The source's topology is searched first for ``--to``."""
    selected = [
        topology for topology in everything if arguments.topology is None or topology.is_called(arguments.topology)
    ]
    source = topologies.full_name(arguments.source, end_names(selected), "--from")
    dest, all_names = arguments.dest, end_names(everything)
    if dest is not None and dest not in all_names:
        beside = end_names([topology for topology in selected if source in end_names([topology])])
        dest = topologies.full_name(topologies.full_name(dest, beside, "--to"), all_names, "--to")
    return arguments._replace(source=source, dest=dest)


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
