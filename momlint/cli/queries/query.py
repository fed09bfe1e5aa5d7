"""Selects the topology for ``trace`` and ``why``, validates their shared options and prints their results."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

from momlint.answers.records import MessageQuery
from momlint.base.errors import UsageError
from momlint.base.escaping import json_printable, printable
from momlint.cli import topologies
from momlint.cli.console import write
from momlint.cli.queries.ends import broker_index, end_names, hops_called, id_of, origin_of
from momlint.cli.queries.large_tables import TopicSamples
from momlint.findings.masking import mask, mask_data
from momlint.model.facts.clients import ClientHop
from momlint.rules.analysers import complete
from momlint.run import settings
from momlint.run.options import ReadingOptions
from momlint.tools.flow.topology import OpenedTopology, topologies_of, unread_input

_GAPS_SHOWN = 10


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
