"""Renders a bridged topology as a NuSMV model or an SMT-LIB script.

`export` computes the links, messages and claims. This module turns them into the variables of the Jinja templates. A
`Table` is a condition on the variables of the model.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import permutations
from typing import Any, NamedTuple, TypeVar

from momlint.analysers.bridged.model.form import UNLIMITED_COUNTER
from momlint.analysers.bridged.specifications.export import (
    DEMANDS,
    SPECIFICATIONS,
    TOO_LONG,
    Export,
    ExportedClaim,
    ExportedLink,
    PublishedMessage,
    Table,
)
from momlint.analysers.bridged.specifications.paths import CopyStates, filters_in, from_source
from momlint.analysers.temporal.formula import Atom, BrokerUp, Formula, TruthValue, VariableIn, fold
from momlint.analysers.temporal.smv_constants import Constants, comment, constants
from momlint.analysers.temporal.smv_writer import FormulaWriter
from momlint.analysers.temporal.vocabulary import NORMAL
from momlint.base.rendering import template
from momlint.findings.masking import mask
from momlint.model.facts.choices import Choice

_T = TypeVar("_T")
#: The identifiers of ``relay.smv.j2``. A broker or colour with such a name gets another constant.
_IDENTIFIERS = re.compile(
    r"node|name|via|demand|stopped|declared|checked|subscribed|too_long|unused|(?:probe|for)_\w*|at_probe|choosing|rivals"
    r"|(?:hops|seen|offers|sends|renames|matches|pick)_\d+"
)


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
