"""Renders a bridged topology as a NuSMV model or an SMT-LIB script.

`Export` computes the links, messages and claims. `render_smv` and `render_smt2` turn them into the variables of the
Jinja templates. A `Table` is a condition on the variables of the model.

One example topic stands for each topic class, so filters and rewrites become finite tables. So does the demand for a
link that forwards only on demand. Failures, transit, hop counters, split horizon and visited sets remain rules, which
the model checker or solver applies itself.

Brokers, topic names and colours are numbered. The model has these variables:

- `colour`, `demand`, `src` and `topic` say which message is published (see `PublishedMessage` and `DEMANDS`).
- `node` and `name` are the broker of a copy and its topic there. Such a pair is a *place*.
- `via` is the link over which the copy has arrived.

For example, the table ``[{"node": [0, 2], "name": [1]}]`` holds if a copy is at broker 0 or 2 under the name 1.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial, reduce
from itertools import permutations
from typing import Any, NamedTuple, TypeAlias, TypeVar

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted
from momlint.base.rendering import template
from momlint.findings.masking import mask
from momlint.model.bridged.filters import Tokens, exactly
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.network import UNLIMITED_COUNTER, Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import TopicClass
from momlint.model.bridged.topic_sets import Constrained, whole
from momlint.model.facts.choices import Choice
from momlint.model.formulas.syntax import (
    Atom,
    BooleanOperation,
    BrokerUp,
    Formula,
    Same,
    TopicMatches,
    TruthValue,
    VariableIn,
    fold,
)
from momlint.model.formulas.vocabulary import NORMAL
from momlint.prove.bridged.failures.exemptions import RequiredPublishers
from momlint.prove.bridged.graph.arrivals import Followed, Follower, with_demand
from momlint.prove.bridged.graph.duplicates import is_duplicate
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.prove.bridged.specifications.paths import CopyStates, PathModel, SpecMessage, filters_in, from_source
from momlint.solvers.smv_formulas import Constants, FormulaWriter, comment, constants

_T = TypeVar("_T")
#: The identifiers of ``relay.smv.j2``. A broker or colour with such a name gets another constant.
_IDENTIFIERS = re.compile(
    r"node|name|via|demand|stopped|declared|checked|subscribed|too_long|unused|(?:probe|for)_\w*|at_probe|choosing|rivals"
    r"|(?:hops|seen|offers|sends|renames|matches|pick)_\d+"
)

#: The maximum number of forwarding steps of all example topics.
MAX_STEPS = 1_000_000
#: The kind of property that a message is for: the plain check, the entries of ``topics``, or ``specs``.
#: It decides whose subscriptions create demand, and whether a fallback can take the message from a working link.
DEMANDS = ("subscriptions", "requirements", "specifications")
SUBSCRIPTIONS, REQUIREMENTS, SPECIFICATIONS = range(3)
#: The number of the name that a topic gets once it has grown without limit.
TOO_LONG = 0

#: A condition: some row holds, and a row holds if each of its variables has one of the listed values.
Table: TypeAlias = list[dict[str, list[int]]]


class Export:
    """The messages, links and properties of a topology. Raises `TooLarge`.

    Without `built_in`, it holds only what the specifications need.

    The constructor does all the work. The messages and claims come first, because `_links` tabulates only the names
    that they reach.
    """

    def __init__(self, model: PathModel, *, built_in: bool = True, omitted: Omitted | None = None) -> None:
        self.model, self.net = model, model.net
        #: The numbers of the brokers that the model has.
        self.brokers = [broker for broker in range(len(self.net.outs)) if not (omitted and broker in omitted.brokers)]
        self.scenarios = model.scenarios
        self.has_demand = any(arc.demand_hops is not None for arc in self.net.arcs)
        self.has_demand |= bool(model.formulas) and any(arc.choice and arc.choice.fallback for arc in self.net.arcs)
        #: The number of each topic name. `tokens` is the reverse, as a list.
        self.names: dict[Tokens, int] = {(): TOO_LONG}
        self.messages: dict[PublishedMessage, SpecMessage] = {}
        #: By colour and demand, which are the first two fields of a message.
        self._classes: dict[tuple[int, int], Classes] = {}
        #: Numbers each fork with each name that reaches it. The copies with one name get the same outcome.
        self.decisions: dict[tuple[Fork, int], int] = {}
        self._steps = 0
        #: By title, `arrives`, `hops` and the position of their places in `_accepted`.
        self._claims: dict[tuple[str, bool, int | None, int], ExportedClaim] = {}
        #: For each required delivery and message, the different sets of places that requirements accept.
        self._accepted: dict[tuple[str, PublishedMessage], list[frozenset[tuple[int, int]]]] = defaultdict(list)
        #: For each specification, whether it is about the declared publications only.
        self.is_declared = [model.applies_to_publications(formula) for _, formula in model.formulas]
        #: The messages of the specifications, by their `is_declared`. They are grouped by the home and the server of
        #: the publishers that have moved, and None stands for all other publishers.
        self.by_move: dict[bool, dict[tuple[int, int] | None, list[PublishedMessage]]] = {}
        self._add_specifications()
        self._requirements: Sequence[Requirement] = ()
        if built_in:
            self._requirements = omitted.requirements if omitted else list_requirements(self.net).required
            for colour, scenario in enumerate(self.scenarios):
                self._add_publications(colour, scenario)
                self._add_requirements(colour, scenario)
        self.claims = [*self._claims.values()]
        self.tokens = [*self.names]
        self.links = self._links()

    def table(self, columns: Sequence[str], rows: Iterable[Sequence[int]]) -> Table:
        """Return the condition that some variables have the values of a row. Variables with one value are omitted."""
        unused = {"colour": len(self.scenarios) == 1, "demand": not self.has_demand}
        varying = [number for number, column in enumerate(columns) if not unused.get(column)]
        groups = {tuple(frozenset({row[number]}) for number in varying) for row in rows}
        # Merge the rows that differ in only one variable, to keep the condition short.
        for axis in reversed(range(len(varying))):
            merged: dict[tuple[frozenset[int], ...], set[int]] = defaultdict(set)
            for group in groups:
                merged[group[:axis] + group[axis + 1 :]] |= group[axis]
            groups = {(*rest[:axis], frozenset(values), *rest[axis:]) for rest, values in merged.items()}
        ordered = sorted([sorted(values) for values in group] for group in groups)
        return [{columns[number]: values for number, values in zip(varying, row, strict=True)} for row in ordered]

    def demand(self, wanted: int) -> int:
        """Return the value of `demand` for a kind of property. It varies only if the kinds differ."""
        return wanted if self.has_demand else SUBSCRIPTIONS

    @cached_property
    def declared(self) -> list[PublishedMessage]:
        """Return the messages that match a publication."""
        published = [scenario.net.published_at for scenario in self.scenarios]
        return [
            start
            for start in self.messages
            if self._matches_any(published[start.colour].get(start.src, ()), self.tokens[start.topic])
        ]

    @cached_property
    def checked(self) -> list[PublishedMessage]:
        """Return the messages that must not loop or arrive twice."""
        return [start for start in self.declared if start.demand == SUBSCRIPTIONS and self.net.may_publish(start.src)]

    def subscribed(self) -> Table:
        """Return the condition that a copy is at a broker where a second one would be a duplicate."""
        rows = set()
        for colour, broker, name in {(start.colour, *place) for start in self.checked for place in self._places(start)}:
            if is_duplicate(self.scenarios[colour].net, self.model.sets, broker, self.tokens[name]):
                rows.add((colour, broker, name))
        return self.table(("colour", "node", "name"), rows)

    def _matches_any(self, needs: Iterable[Need], topic: Tokens) -> bool:
        return any(need.pattern is None or self.model.sets.matches(whole(need.pattern), topic) for need in needs)

    def _name(self, topic: Tokens) -> int:
        return self.names.setdefault(topic, len(self.names))

    def _places(self, start: PublishedMessage) -> Iterator[tuple[int, int]]:
        """Yield the brokers and names to which the filters lead a message, whatever the loop prevention."""
        topic_class = self.messages[start].topic_class
        return ((broker, self._name(topic_class.called(topic))) for broker, topic in topic_class.steps)

    def _add(self, colour: int, demand: int, net: BridgedNetwork, source: int, topic: Tokens) -> PublishedMessage:
        """Add a message, and follow its topic through the filters."""
        start = PublishedMessage(colour, self.demand(demand), source, self._name(topic))
        if start not in self.messages:
            if start[:2] not in self._classes:
                self._classes[start[:2]] = Classes(net, sets=self.model.sets)
            (found,) = self._classes[start[:2]].split(source, [Constrained((whole(exactly(topic)),), ())])
            self.messages[start] = SpecMessage(colour, source, net, found)
            # The names get their numbers in the order in which the messages reach them.
            for _, name in found.steps:
                self._name(found.called(name))
            self._steps += steps_of(net, found)
            if self._steps > MAX_STEPS:
                raise TooLarge
        return start

    def _add_specifications(self) -> None:
        """Add an example message for each set of topics that the filters of the specifications distinguish."""
        filters = map(TopicMatches, filters_in(formula for _, formula in self.model.formulas))
        # This formula is never trivial, so its cases are all the topic sets that the filters distinguish.
        nontrivial: Formula = Same("src", "loc")
        nontrivial = reduce(lambda left, right: BooleanOperation("xor", left, right), filters, nontrivial)
        for declared in sorted(set(self.is_declared)):
            by_move = self.by_move[declared] = defaultdict(list)
            for case in self.model.cases(nontrivial, declared=declared, homes=self.brokers):
                move = None if case.home == case.source else (case.home, case.source)
                for message in self.model.messages(case):
                    start = self._add(
                        case.colour, SPECIFICATIONS, message.net, case.source, message.topic_class.example
                    )
                    by_move[move].append(start)

    def _add_publications(self, colour: int, scenario: Scenario) -> None:
        """Add the published messages of a scenario, which must not loop or arrive twice."""
        net = scenario.net
        classes = Classes(net, sets=self.model.sets)
        for source in net.origins:
            for topic_class in classes.of(source):
                self._add(colour, SUBSCRIPTIONS, net, source, topic_class.example)

    def _add_requirements(self, colour: int, scenario: Scenario) -> None:
        """Add the messages and claims of the requirements in a scenario."""
        requirements = [requirement.moved(scenario.moved) for requirement in self._requirements]
        connected = RequiredPublishers.of(scenario, self._requirements)
        demanding = with_demand(scenario.net, requirements)
        follower = Follower(demanding, requirements)
        # The templates count every step, but a step inside a broker is not a hop.
        counts_hops = all(demanding.hops_of(arc) == 1 for arc in demanding.arcs)
        for declared, requirement in zip(self._requirements, requirements, strict=True):
            if requirement.subscribers:
                hops = requirement.topic.max_hops if counts_hops else None
                clients = tuple(end.client for end in requirement.subscribers if end.client and not end.queue)
                for followed in follower.follow(requirement._replace(readers=(*requirement.readers, *clients))):
                    for source in requirement.publishers:
                        if followed.publishers >> source & 1:
                            start = self._add(colour, REQUIREMENTS, demanding, source, followed.topic_class.example)
                            self._add_deliveries(start, requirement, followed, connected, hops)
            if requirement.never:
                failover_targets = {scenario.moved.publishers.get(broker) for broker in declared.publishers}
                self._add_forbidden(colour, requirement, demanding, failover_targets)
            if requirement.readers:
                self._add_readers(colour, requirement._replace(subscribers=()), self.model.forwarding(demanding))

    def _add_deliveries(
        self,
        start: PublishedMessage,
        requirement: Requirement,
        followed: Followed,
        connected: RequiredPublishers | None,
        hops: int | None,
    ) -> None:
        """Add the claims that a message reaches each subscriber of a requirement, within `hops` if that is set."""
        source = start.src
        within = "" if hops is None else f" within {counted(hops, 'hop')}"
        for number, (broker, _, queue, client) in enumerate(requirement.subscribers):
            is_required = connected is None or connected(requirement.topic.name, broker) >> source & 1
            is_trivial = broker == source and not (queue or client or requirement.topic.arrives_as)
            if is_trivial or not is_required:
                continue
            spots = followed.accepted.get(number, [])
            if client and not queue:
                spots = [spot for spot in spots if spot in followed.readable.get(client, ())]
            places = [(at, followed.topic_class.called(name)) for at, name in spots]
            target = self.net.names[broker]
            if client:
                target = f"client {client.name} at {target}"
            elif queue:
                target = f"queue {queue.name} at {target}"
            self._claim(f"{requirement.label} reaches {target}{within}", start, places, hops=hops)

    def _add_readers(self, colour: int, requirement: Requirement, net: BridgedNetwork) -> None:
        """Add the claims that the clients in ``never`` get no name that they may read."""
        for followed in Follower(net, [requirement]).follow(requirement):
            topic_class = followed.topic_class
            for source in followed.arrivals.senders:
                start = self._add(colour, SPECIFICATIONS, net, source, topic_class.example)
                for reader in requirement.readers:
                    places = [(at, topic_class.called(name)) for at, name in followed.readable.get(reader, ())]
                    title = f"{requirement.label} never reaches client {reader.name}"
                    self._claim(title, start, places, arrives=False, by_name=True)

    def _add_forbidden(
        self, colour: int, requirement: Requirement, demanding: BridgedNetwork, failover_targets: set[int | None]
    ) -> None:
        """Add the claims of ``never``. A publisher's own broker is exempt, unless it took over other publishers."""
        is_open = self.net.topology.partial_topics
        demand, net = (SPECIFICATIONS, self.model.forwarding(demanding)) if is_open else (REQUIREMENTS, demanding)
        classes = Classes(net, sets=self.model.sets)
        for source in requirement.publishers:
            for topic_class in classes.split(source, requirement.topics(net, source)):
                start = self._add(colour, demand, net, source, topic_class.example)
                for broker in requirement.never:
                    is_own = source in requirement.topic.exempt_publishers(broker)
                    if is_own and (broker != source or broker not in failover_targets):
                        continue
                    places = [(at, ()) for at, owner in enumerate(net.owners) if broker in (at, owner)]
                    title = f"{requirement.label} never reaches {net.names[broker]}"
                    self._claim(title, start, places, arrives=False)

    def _claim(
        self,
        title: str,
        start: PublishedMessage,
        places: Iterable[tuple[int, Tokens]],
        *,
        arrives: bool = True,
        hops: int | None = None,
        by_name: bool = False,
    ) -> None:
        """Add a case to a claim. Each further requirement with this title and message needs a claim of its own."""
        numbered, position = frozenset((broker, self._name(name)) for broker, name in places), 0
        if arrives:
            accepted = self._accepted[title, start]
            if numbered not in accepted:
                accepted.append(numbered)
            position = accepted.index(numbered)
        claim = ExportedClaim(title, arrives, hops, [], by_name)
        self._claims.setdefault((title, arrives, hops, position), claim).cases.append((start, numbered))

    def _links(self) -> list[ExportedLink]:
        """Tabulate the filters of each link, for the names that may arrive at its broker."""
        # By arc, tail, head and `nth`. An arc that a colour moves to a standby becomes a further link.
        links: dict[tuple[int, int, int, int], ExportedLink] = {}

        def link_of(net: BridgedNetwork, index: int, nth: int, colour: int) -> ExportedLink:
            arc = net.arcs[index]
            link = links.setdefault((index, arc.tail, arc.head, nth), ExportedLink(0, index, arc, nth))
            link.colours.add(colour)
            return link

        for colour, scenario in enumerate(self.scenarios):
            for index in (index for outs in scenario.net.outs for index in outs):
                link_of(scenario.net, index, 0, colour)
        # Collect the names at each broker, and the demand and run-time choices of each link.
        names_at: dict[int, set[int]] = defaultdict(set)
        grown = set()
        for start, (colour, _, net, topic_class) in self.messages.items():
            grown |= {(broker, topic_class.called(topic)) for broker, topic in topic_class.deep}
            forks = net.forks.possible if start.demand == SPECIFICATIONS else net.forks.of_arc
            for (broker, topic), steps in topic_class.steps.items():
                name = self._name(topic_class.called(topic))
                names_at[broker].add(name)
                for step in steps:
                    link = link_of(net, step.arc, step.nth, colour)
                    link.demanded.add((colour, start.demand, name))
                    if fork := forks.get(step.arc):
                        decision = self.decisions.setdefault((fork, name), len(self.decisions))
                        outcomes = tuple(number for number, arcs in enumerate(fork.alternatives) if step.arc in arcs)
                        link.picked.setdefault((decision, outcomes), set()).add((colour, start.demand, name))
        # Number the links, and apply their filters to those names.
        scope, ordered = FilterIndex(self.net), [links[key] for key in sorted(links)]
        for number, link in enumerate(ordered, 1):
            link.number = number
            for name in sorted(names_at[link.arc.tail]):
                entry = scope.first_match(link.index, self.tokens[name], self.model.sets)
                if entry is not None and not link.arc.entries[entry].deny:
                    after = link.arc.entries[entry].renamed(self.tokens[name], glued=self.net.language.glued)
                    is_cut = (link.arc.head, after) in grown and self.names.get(after) not in names_at[link.arc.head]
                    link.renames[name] = TOO_LONG if is_cut else self._name(after)
        self.tokens = [*self.names]
        return ordered


@dataclass
class ExportedLink:
    """One direction of a link, as a forwarding rule."""

    #: The value of `via` after this link. It starts at 1, because `via` is 0 where a message is published.
    number: int
    #: The position of `arc` in `BridgedNetwork.arcs`.
    index: int
    arc: Arc
    #: Numbers the copies of a link that sends one per subscription.
    nth: int
    #: The colours in which the link works.
    colours: set[int] = field(default_factory=set)
    #: The names that the link forwards, each with its new name.
    renames: dict[int, int] = field(default_factory=dict)
    #: The (colour, demand, name) triples for which an on-demand link has demand.
    demanded: set[tuple[int, int, int]] = field(default_factory=set)
    #: Maps a number in `Export.decisions` and some outcomes to the (colour, demand, name) triples that need one.
    picked: dict[tuple[int, tuple[int, ...]], set[tuple[int, int, int]]] = field(default_factory=dict)


class _Rule(NamedTuple):
    """The conditions under which a link forwards a copy.

    - `open`: the copy is at the link's broker, the link works, a filter passes the name, and there is demand.
    - `rivals`: earlier links to the same broker. Only the first one that offers a name forwards it (`once`).
    - `barred`: the copy came over the same connection (split horizon), or the broker has no transit.
    - `avoids`, `marks`: the member of the visited set that blocks the link, and the one that it adds.
    - `raises`: the hop counter that the link increments.
    - `picks`: the decisions of a choice, each with the outcomes that pick the link and with where it applies.
    """

    link: ExportedLink
    text: str
    open: Table
    rivals: list[int]
    barred: Table
    avoids: int | None
    marks: int | None
    raises: int | None
    picks: list[tuple[int, tuple[int, ...], Table]]


def render_smv(export: Export, specs: Sequence[int] | None = None) -> str:
    """Return the NuSMV model with all properties, or with only some of `PathModel.formulas`."""
    model, topology = export.model, export.net.topology
    texts = _texts(export)
    taken = {name for name in (*texts["node"], *texts["colour"]) if _IDENTIFIERS.fullmatch(name)}
    brokers, colours = constants(texts["node"], "broker", taken), constants(texts["colour"], "colour", taken)
    names = ("too_long", *constants(texts["name"][1:], "topic", {*texts["name"], *brokers, *colours}))
    symbols = {"src": brokers, "node": brokers, "colour": colours, "topic": names, "name": names}
    symbols |= {"demand": tuple(f"for_{demand}" for demand in DEMANDS), "via": _numbers("", len(export.links) + 1)}
    symbols["probe_via"] = symbols["via"]
    filters = {
        text: f"matches_{number}" for number, text in enumerate(filters_in(formula for _, formula in model.formulas), 1)
    }
    writer = FormulaWriter(Constants(brokers, colours, ()), (), filters=filters)
    worlds = [(colour, export.demand(SPECIFICATIONS)) for colour in range(len(model.scenarios))]
    chosen = range(len(model.formulas)) if specs is None else specs
    common = _common(export)
    written_specs = []
    for number in chosen:
        spec, formula = model.formulas[number]
        parts = _by_publisher(
            export, fold(formula, partial(_in_terms_of_model, export)), declared=export.is_declared[number]
        )
        written = [(messages, writer.write(part)) for messages, part in parts]
        written_specs.append((spec.logic, _shown(spec.name or spec.text), export.is_declared[number], written))
    return template("smv/relay.smv.j2").render(
        **common,
        symbols=symbols,
        domains={variable: _in_model(export, variable, values) for variable, values in symbols.items()},
        legend=[
            (symbol, text)
            for kind in ("node", "colour", "name")
            for symbol, text in _in_model(export, kind, [*zip(symbols[kind], texts[kind], strict=True)])
            if symbol != text and (kind != "colour" or common["has_colours"])
        ],
        owners=[(broker, owner) for broker, owner in enumerate(model.owners.tolist()) if broker != owner],
        homes=[(colour, *home) for colour, scenario in enumerate(model.scenarios) for home in scenario.net.homes],
        declared=export.table(PublishedMessage._fields, export.declared),
        filters=[(symbol, _shown(text), _matching(export, text)) for text, symbol in filters.items()],
        built_in=specs is None,
        spec_scope=export.table(("colour", "demand"), worlds),
        specs=written_specs,
        invalid=len(topology.specs) - len(model.formulas),
    )


def _by_publisher(export: Export, formula: Formula, *, declared: bool) -> list[tuple[Table | None, Formula]]:
    """Return what a formula says about each group of messages. None stands for all messages.

    The model's `src` is the broker at which a message starts, so a publisher that has moved needs its own formula.
    """
    by_move = export.by_move[declared]
    # The only key is None, so no publisher has moved.
    if not any(by_move):
        return [(None, formula)]
    parts: list[tuple[Table | None, Formula]] = []
    for move, messages in by_move.items():
        part = formula if move is None else fold(formula, partial(from_source, home=move[0], source=move[1]))
        parts.append((export.table(PublishedMessage._fields, messages), part))
    return parts


def render_smt2(export: Export) -> str:
    """Return the SMT-LIB script for the built-in properties. Raises `TooLarge`."""
    texts = _texts(export)
    counts = {"b": len(texts["node"]), "c": len(texts["colour"]), "t": len(texts["name"]), "d": len(DEMANDS)}
    counts["l"] = len(export.links) + 1
    letters = {"src": "b", "node": "b", "colour": "c", "topic": "t", "name": "t", "demand": "d", "via": "l"}
    letters["probe_via"] = "l"
    return template("smt/relay_export.smt2.j2").render(
        **_common(export),
        symbols={variable: _numbers(letter, counts[letter]) for variable, letter in letters.items()},
        texts={
            variable: _in_model(export, variable, [*enumerate(names)])
            for variable, names in {**texts, "demand": DEMANDS}.items()
        },
        width=max(*counts.values(), export.net.most_hops + 1).bit_length(),
        length=max(
            [1, *(_longest_path(CopyStates(message, export.model.owners)) for message in export.messages.values())]
        ),
    )


def _in_model(export: Export, variable: str, values: Sequence[_T]) -> Sequence[_T]:
    """Remove the brokers that a reduced export omits from the values of a variable."""
    return [values[broker] for broker in export.brokers] if variable in ("src", "node") else values


def _common(export: Export) -> dict[str, Any]:
    """Return the variables that both templates use."""
    net = export.net
    identities = {name: number for number, name in enumerate(dict.fromkeys(filter(None, net.identity)))}
    return {
        "title": _shown(net.topology.name),
        "has_colours": bool(export.model.names.colours),
        "has_demand": export.has_demand,
        "counters": range(net.counters if net.most_hops else 0),
        "most_hops": net.most_hops,
        "identities": [*map(_shown, identities)],
        "rules": [*_rules(export, identities)],
        "decisions": [len(fork.alternatives) + fork.optional for fork, _ in export.decisions],
        "exclusive": _exclusive(export),
        "too_long": TOO_LONG,
        "starts": export.table(PublishedMessage._fields, export.messages),
        "checked": export.table(PublishedMessage._fields, export.checked),
        "subscribed": export.subscribed(),
        "claims": [(claim._replace(title=_shown(claim.title)), [*_cases(export, claim)]) for claim in export.claims],
    }


def _rules(export: Export, identities: dict[str, int]) -> Iterator[_Rule]:
    """Yield the forwarding rule of each link. `identities` numbers the members of the visited set."""
    net = export.net
    arriving: dict[int, list[ExportedLink]] = defaultdict(list)
    for link in export.links:
        arriving[link.arc.head].append(link)
    parallel: dict[tuple[int, int], list[ExportedLink]] = defaultdict(list)
    for link in export.links:
        arc, guard = link.arc, net.guards[link.arc.tail]
        if arc.demand_hops is None:
            rows = [(colour, arc.tail, name) for colour in link.colours for name in link.renames]
            is_open = export.table(("colour", "node", "name"), rows)
        else:
            demanded = [(arc.tail, *row) for row in link.demanded if row[2] in link.renames]
            is_open = export.table(("node", "colour", "demand", "name"), demanded)
        rivals = []
        if guard.once and not arc.forgets:
            earlier = (other for other in parallel[arc.tail, arc.head] if other.index != link.index)
            rivals = [other.number for other in earlier if not (arc.choice and arc.choice.excludes(other.arc.choice))]
            parallel[arc.tail, arc.head].append(link)
        barred = [
            (other.number,)
            for other in arriving[arc.tail]
            if not guard.passes_on
            or (guard.split == "connection" and other.arc.came[0] == arc.connection)
            or (guard.split == "link" and other.arc.came[1] == arc.link)
        ]
        marks: int | None = None
        avoids: int | None = None
        if not arc.unguarded:
            marks = identities.get(net.identity[arc.tail] or "")
            avoids = identities.get(net.identity[arc.head] or "")
        raises = None if arc.unguarded or arc.counter == UNLIMITED_COUNTER or not net.most_hops else arc.counter
        text = _shown(f"{net.names[arc.tail]} to {net.names[arc.head]}")
        picks = [(*pick, export.table(("colour", "demand", "name"), rows)) for pick, rows in link.picked.items()]
        yield _Rule(
            link,
            text,
            open=is_open,
            rivals=rivals,
            barred=export.table(("via",), barred),
            avoids=avoids,
            marks=marks,
            raises=raises,
            picks=picks,
        )


def _exclusive(export: Export) -> Table:
    """Return the condition that the links `via` and `probe_via` are different alternatives of one choice."""
    groups: dict[tuple[int, str], list[tuple[int, Choice]]] = defaultdict(list)
    for link in export.links:
        if link.arc.choice is not None:
            groups[link.arc.tail, link.arc.choice.group].append((link.number, link.arc.choice))
    pairs = (pair for links in groups.values() for pair in permutations(links, 2))
    rows = ((first, second) for (first, choice), (second, other) in pairs if choice.excludes(other))
    return export.table(("via", "probe_via"), rows)


def _cases(export: Export, claim: ExportedClaim) -> Iterator[tuple[Table, Table]]:
    """Yield the messages of a claim that have the same targets, with those targets."""
    columns = ("node", "name") if claim.arrives or claim.by_name else ("node",)
    by_places: dict[frozenset[tuple[int, int]], list[PublishedMessage]] = defaultdict(list)
    for start, places in claim.cases:
        by_places[places].append(start)
    for places, starts in by_places.items():
        yield export.table(PublishedMessage._fields, starts), export.table(columns, places)


def _matching(export: Export, text: str) -> Table:
    """Return the condition that the published topic matches the filter of a formula."""
    published = {(start.src, start.topic) for start in export.messages}
    rows = (row for row in published if export.model.matches(text, row[0], export.tokens[row[1]]))
    return export.table(("src", "topic"), rows)


def _texts(export: Export) -> dict[str, list[str]]:
    """Return the names of the brokers, colours and topics, in a form that is safe in a comment."""
    net = export.net
    colours = export.model.names.colours or (NORMAL,)
    topics = ["a topic that has grown without limit", *map(net.language.text, export.tokens[1:])]
    return {"node": [*map(_shown, net.names)], "colour": [*map(_shown, colours)], "name": [*map(_shown, topics)]}


def _shown(text: str) -> str:
    """Mask the secrets in a text, and make it safe for a comment."""
    return comment(mask(text))


def _numbers(prefix: str, count: int) -> tuple[str, ...]:
    return tuple(f"{prefix}{number}" for number in range(count))


def _in_terms_of_model(export: Export, atom: Atom) -> Atom:
    """Replace the condition that a broker is up by a condition on the colour, and name no omitted broker."""
    if isinstance(atom, VariableIn) and atom.variable in ("src", "loc"):
        return VariableIn(atom.variable, atom.values.intersection(export.brokers))
    if not isinstance(atom, BrokerUp):
        return atom
    up = frozenset(colour for colour, scenario in enumerate(export.scenarios) if atom.broker not in scenario.down)
    return TruthValue(bool(up)) if len(up) in (0, len(export.scenarios)) else VariableIn("colour", up)


def _longest_path(copies: CopyStates) -> int:
    """Return the most links that a copy crosses. If the message loops, return enough to reach every state."""
    layers: dict[frozenset[int], None] = {}
    layer = frozenset({0})
    while layer and layer not in layers and len(layers) <= len(copies.states):
        layers[layer] = None
        layer = frozenset(after for state in layer for after in copies.successors(state).tolist() if after != state)
    return len(layers) - 1 + copies.grows


class PublishedMessage(NamedTuple):
    """A published message. `topic` is a number in `Export.names`."""

    colour: int
    demand: int
    src: int
    topic: int


class ExportedClaim(NamedTuple):
    """A required or forbidden delivery. Each case is a message and the (broker, name) pairs that count as arrival.

    A forbidden delivery ignores the names, unless it is `by_name`.
    """

    title: str
    arrives: bool
    hops: int | None
    cases: list[tuple[PublishedMessage, frozenset[tuple[int, int]]]]
    by_name: bool = False


class Omitted(NamedTuple):
    """The `brokers` that a reduced export omits, and the `requirements` of the others (see `reduced_export`)."""

    brokers: frozenset[int] = frozenset()
    requirements: Sequence[Requirement] = ()


def steps_of(net: BridgedNetwork, topic_class: TopicClass) -> int:
    """Count the forwarding steps of one message of a class: its spots, and the links that leave them."""
    return sum(1 + len(net.outs[broker]) for broker, _ in topic_class.steps)
