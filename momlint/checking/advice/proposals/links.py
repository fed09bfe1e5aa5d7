"""Proposes edits to the links of a topology file that are nearest to some findings.

| Function | Proposal |
|---|---|
| `link_edits` | Another direction, kind or hop limit, a standby, or a key that similar links have |
| `cell_edits` | Another broker in a cell of a table that names the other end of a link |
| `further_links` | New links across a cut of several failures, in a routed topology |
| `deduplication_edits` | ``deduplicated`` for the rest of a mesh, because one entry alone may not be enough |
| `number_edits` | A latency or a cost with fewer digits, on or beside a path that exceeds a budget |

For example, if a message cannot get from ``shop`` to ``hub``, ``{from: hub, to: shop}`` may have its ends swapped.

A single failure gets no further link, because it already shows the author where one is missing. With several failures,
a new link may only move the cut, so it is worth a trial.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence, Set
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.base.name_patterns import VARIABLE, NamePattern, substitute
from momlint.base.phrasing import fields_of, listed
from momlint.checking.advice.corrections import NearMiss, Replacement
from momlint.checking.advice.edits import Act, DataEdit, Edits, as_yaml, in_flow, scalars_in
from momlint.checking.advice.proposals.records import Proposal, Rated, Slots, Tier
from momlint.checking.advice.symptoms import Fault
from momlint.findings import Place, Span
from momlint.findings.root_causes import TextEdit
from momlint.model.facts.forwarding import LINK_KINDS
from momlint.model.topology.written_entries import value_place, written_path
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.checking.advice.symptoms import Estate, Graph, Symptoms
    from momlint.findings import Finding
    from momlint.model.failures import Failure
    from momlint.model.topology.resolved import Link
    from momlint.model.topology.written_entries import WrittenNode
    from momlint.source.tables import Table


#: The rows of this many brokers try this many other values of each column.
_MAX_BROKERS, _MAX_VALUES = 2, 2
#: A finding already names a missed cell, so it comes before the other slips.
_MISSED_RATING = 10.0

_MAX_LINKS: Final = 3
#: A new link takes these keys from the nearest entry.
_COPIED_KEYS: Final = ("cost", "latency_ms")

#: The keys that a link may have lost, although a similar entry has them, by the fault that follows.
_SHARED_KEYS: Final = {
    Fault.LOSS: ("alternatives", "counter", "max_hops", "demand_hops"),
    Fault.EXCESS: ("connection", "counter", "max_hops"),
    Fault.DELAY: ("cost",),
}
_MAX_SIMILAR: Final = 2
#: The limits that are tried for a federation link with the default of one hop.
_RAISED_HOPS: Final = ("2", "3")

DEDUPLICATES: Final = "the receiver drops a second copy"
_MAX_LINES: Final = 8
#: This is above the rating of any single entry, whose replays would use up the budget of a large mesh.
_RATING: Final = 10.0

_NUMBER: Final = re.compile(r"\d+(?:[.,]\d+)?")
_MAX_NUMBERS: Final = 4
#: A number is unlike the others if it has this multiple of the largest, and like them up to the second multiple.
_FAR_ABOVE, _NEAR = 3, 2
_IS_WRONG: Final = "the number is a mistake"


def link_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Yield the edits of each near entry of ``links``."""
    estate, faults = symptoms.estate, symptoms.faults
    for rating, entry in symptoms.near_links:
        rated = Rated(estate.files, entry, rating)
        if not ends_of(entry):
            continue
        yield from _directions(rated, symptoms)
        yield from _keys_of_similar_entries(rated, symptoms)
        yield from _other_kinds(rated, symptoms)
        if estate.is_bridged:
            yield from _hop_limits(rated, symptoms)
        if estate.is_bridged and Fault.LOSS in faults:
            yield from _standbys(rated, symptoms)
            yield from _default_hop_limit(rated, symptoms)
        if estate.is_bridged and Fault.EXCESS in faults:
            yield from _route_between_hubs(rated, symptoms)
            yield from _leaking_link(rated, symptoms)
            if estate.topology.may_lose_brokers:
                yield from _as_standbys(rated, symptoms)
            is_usual = entry.value("deduplicated") or any(link.deduplicated for link in estate.topology.links)
            tier = Tier.CONCESSION if is_usual else Tier.GUESS
            tier = tier.unless_odd(_is_usual(entry, symptoms, "deduplicated", "true"))
            if is_usual or estate.topology.tolerate is not None:
                yield from rated.setting(tier, entry.node, "deduplicated", "true", DEDUPLICATES)


def cell_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Yield other values of the column for an empty cell, or for one that may name the wrong broker."""
    estate = symptoms.estate
    weights = {estate.names[broker]: symptoms.weight(broker) for broker in symptoms.focus[:_MAX_BROKERS]}
    for entry in estate.links:
        ends = [end.text for end in ends_of(entry) if isinstance(end, ScalarNode)]
        if len(ends) < 2 or not entry.rows or not entry.rows[0].entry.has_rows:
            continue
        # A row with an empty end makes no link, so only the table has it.
        table, columns = entry.rows[0].entry.table, entry.rows[0].entry.columns
        for own, other in (ends, ends[::-1]):
            variables = sorted((set(VARIABLE.findall(other)) - set(VARIABLE.findall(own))) & columns.keys())
            for number, cells in enumerate(table.rows):
                name = substitute(own, {variable: str(cells[column]) for variable, column in columns.items()})
                if name not in weights:
                    continue
                for variable in variables:
                    yield from _other_values(symptoms, table, number, columns[variable], weights[name])


def missed_cells(symptoms: Symptoms, findings: Sequence[Finding]) -> Iterator[Proposal]:
    """Yield the spelling that a selector wants, for each cell that is the only one of its finding (MOM113)."""
    if len(findings) == 1:
        return  # It is at its cell already, and nothing shows whether the cell or the selector is wrong.
    for finding in findings:
        fields = fields_of(finding.phrase) if finding.reason == "misses-cell" else {}
        meant = fields_of(fields.get("why", "")).get("meant")
        if meant is not None and symptoms.estate.files.text_at(finding.file, finding.span) == fields["cell"]:
            edits = (TextEdit(finding.file, finding.span, meant),)
            instruction = f"change `{fields['cell']}` to `{meant}`"
            yield Proposal(Tier.TYPO, _MISSED_RATING, finding.file, finding.span, edits, instruction)


def _other_values(symptoms: Symptoms, table: Table, row: int, column: int, weight: float) -> Iterator[Proposal]:
    cells = table.rows[row]
    span = table.span(row, column)
    is_own_cell = symptoms.estate.files.text_at(table.file, span).strip("\"' ") == cells[column]
    is_identifier = len({other[column] for other in table.rows}) == len(table.rows) > _MAX_VALUES + 1
    if not is_own_cell or is_identifier:
        return
    # An empty cell, or one that repeats its neighbour, makes no link of its own.
    tier = Tier.SLIP if not cells[column] or cells.count(cells[column]) > 1 else Tier.CONCESSION
    values = dict.fromkeys(str(other[column]) for other in table.rows if other[column] not in ("", *cells))
    for value in list(values)[:_MAX_VALUES]:
        instruction = f"give this row another `{table.headings[column]}`, such as `{value}`"
        edits = (TextEdit(table.file, span, value),)
        yield Proposal(tier, 2 + weight, table.file, span, edits, instruction, "that link exists")


def further_links(symptoms: Symptoms) -> Iterator[Proposal]:
    """Give a cut-off broker enough new links for its cut to exceed the tolerated failures by one."""
    estate, sample, failure = symptoms.estate, symptoms.samples[0], symptoms.failures[0]
    tolerate = estate.topology.tolerate
    if estate.is_bridged or tolerate is None or not symptoms.is_cut or not symptoms.near_links:
        return
    if any(each.code != "MOM502" for each in symptoms.samples) or sample.witness is None:
        return
    size = len(sample.witness.cut)
    missing = tolerate.links + tolerate.brokers + tolerate.groups + tolerate.zones + 1 - size
    if size < 2 or not 0 < missing <= _MAX_LINKS:
        return
    stranded = estate.graph.reach(sample, failure).stranded
    others = list(islice(_brokers_beyond(estate.graph, stranded, failure), missing))
    if len(others) < missing:
        return
    entry = symptoms.near_links[0][1]
    links = [_link_like(entry, estate.names[stranded[0]], estate.names[other]) for other in others]
    edits = tuple(DataEdit(entry.file, Act.APPEND, entry.path[:-1], link) for link in links)
    instruction = f"add {listed(links)} beside the link"
    # Any edit of an existing entry is more likely, so this one has the lowest rating.
    rated = Rated(estate.files, entry, rating=0.0)
    yield rated.editing(Tier.CONCESSION, entry.node.span, edits, instruction)


def _brokers_beyond(graph: Graph, stranded: Sequence[int], failure: Failure) -> Iterator[int]:
    """Yield the relaying brokers that the cut-off ones have no link to, the nearest first."""
    seen = dict.fromkeys(stranded)
    level = list(stranded)
    is_linked = True  # The first level holds the neighbours, which have a link already.
    while level:
        neighbours = dict.fromkeys(other for broker in level for other, _ in graph.outward[broker])
        level = [broker for broker in neighbours if broker not in seen]
        seen.update(dict.fromkeys(level))
        if not is_linked:
            yield from (each for each in level if graph.topology.brokers[each].transit and each not in failure.brokers)
        is_linked = False


def _link_like(entry: WrittenNode, tail: str, head: str) -> str:
    ends = f"[{as_yaml(tail)}, {as_yaml(head)}]"
    keys = [f"{key}: {in_flow(value)}" for key in _COPIED_KEYS if (value := entry.value(key)) is not None]
    return f"{{between: {ends}, {', '.join(keys)}}}" if keys else ends


def ends_of(entry: WrittenNode) -> list[Node]:
    """Return the two written ends of a link, or none if it has another shape."""
    between = entry.node if isinstance(entry.node, SequenceNode) else entry.value("between")
    ends = between.items if isinstance(between, SequenceNode) else [entry.value("from"), entry.value("to")]
    known = [end for end in ends if end is not None]
    return known if len(known) == 2 else []


def _is_usual(entry: WrittenNode, symptoms: Symptoms, key: str, value: str | None) -> bool:
    """Return whether `value` is the usual one for a key of ``links``. None stands for a missing key.

    At least two other entries must have it, and more than twice as many as have the value of this entry.
    """
    values = Counter(_written(other, key) for other in symptoms.estate.links if other is not entry)
    return values[value] >= max(2, 2 * values[_written(entry, key)] + 1)


def _written(entry: WrittenNode, key: str) -> str | None:
    value = entry.value(key)
    if isinstance(value, ScalarNode):
        return value.text if value.text.isdecimal() else as_yaml(value.text)
    return None if value is None else in_flow(value)


def _directions(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Swap the ends of a link, make a one-way link two-way, or make a two-way link one-way."""
    node = rated.entry.node
    tail, head = ends_of(rated.entry)
    first, second = in_flow(tail), in_flow(head)
    # A swap is a `Tier.SLIP`: if the link works as well or better in reverse, its present direction has no effect.
    swap = rated.edit(Act.PUT, tail, second), rated.edit(Act.PUT, head, first)
    source = node.get("from") if isinstance(node, MappingNode) else None
    kind = rated.entry.value("kind")
    if isinstance(kind, ScalarNode) and kind.text in LINK_KINDS and LINK_KINDS[kind.text].is_two_way:
        if kind.text == "leaf":
            yield rated.editing(Tier.SLIP, node.span, swap, f"swap the ends, so that `{second}` dials `{first}`")
    elif source is not None:
        span = Span(source.span.start, head.span.end) if source.key.start_line == head.start_line else source.span
        span = span if span.start < span.end else source.span
        if symptoms.estate.is_bridged and Fault.LOSS in symptoms.faults:
            swapping = rated.editing(Tier.SLIP, span, swap, "swap `from` and `to`")
            yield swapping._replace(correction=_swapped_names(rated.entry.file, tail, head))
        if Fault.EXCESS not in symptoms.faults:
            between = f"between: [{first}, {second}]"
            edits = rated.edit(Act.REKEY, node, between, "from"), rated.edit(Act.REMOVE, node, key="to")
            tier = Tier.CONCESSION.unless_odd(_is_lone_one_way(rated.entry, symptoms))
            yield rated.editing(tier, span, edits, f"make the link two-way, with `{between}`")
    elif Fault.EXCESS in symptoms.faults and isinstance(node, MappingNode) and (ends := node.get("between")):
        tier = Tier.CONCESSION.unless_odd(_is_usual(rated.entry, symptoms, "between", None))
        for start, end in ((first, second), (second, first)):
            edit = rated.edit(Act.REKEY, node, f"from: {start}\nto: {end}", "between")
            instruction = f"make the link one-way, with `from: {start}` and `to: {end}`"
            yield rated.editing(tier, ends.span, (edit,), instruction)


def _is_lone_one_way(entry: WrittenNode, symptoms: Symptoms) -> bool:
    """Return whether a one-way entry is unlike the two-way links around it, and a lost message would have to cross it.

    In a bridged topology, a two-way link would pass its topics in both directions, so it is never the evident repair.
    """
    estate = symptoms.estate
    others = [other for other in estate.links if other is not entry]
    one_way = sum(other.value("from") is not None for other in others)
    if estate.is_bridged or 2 * one_way > len(others):
        return False
    return any(symptoms.nearness(number) >= 1 for number in entry.members)


def _other_kinds(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Give a Kafka link the other way to name topics. Make a leaf connection a gateway, and a shovel a federation."""
    node, written = rated.entry.node, _written(rated.entry, "kind")

    def tier(kind: str | None) -> Tier:
        return Tier.CONCESSION.unless_odd(_is_usual(rated.entry, symptoms, "kind", kind))

    if written == "identity":
        yield from rated.removing(tier(None), node, "kind", "a copy may have the name of its source as a prefix")
    elif written == "leaf" and Fault.EXCESS in symptoms.faults:
        yield from rated.setting(tier("gateway"), node, "kind", "gateway", "the ends are clusters of one supercluster")
    elif written == "shovel" and Fault.EXCESS in symptoms.faults:
        proviso = "you can federate the exchange"
        yield from rated.raised(1).setting(tier("federation"), node, "kind", "federation", proviso)
    elif symptoms.estate.topology.forwarding.prefixes_copies and Fault.LOSS in symptoms.faults:
        proviso = "MirrorMaker keeps the topic names (otherwise the requirement needs `arrives_as`)"
        yield from rated.setting(tier("identity"), node, "kind", "identity", proviso)


def _route_between_hubs(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Put the hubs of a NATS leaf node into one cluster, so that its leaf links are one connection."""
    entry = rated.entry
    if _written(entry, "kind") != "leaf":
        return
    leaf = in_flow(ends_of(entry)[0])
    hubs: dict[str, None] = {}
    routed: set[str] = set()
    gateway_ends: set[str] = set()
    for other in symptoms.estate.links:
        kind, ends = _written(other, "kind"), ends_of(other)
        if kind == "leaf" and ends and in_flow(ends[0]) == leaf:
            hubs.update(dict.fromkeys(as_yaml(hub.text) for hub in scalars_in(ends[1])))
        elif kind == "route":
            routed.update(map(as_yaml, _end_texts(other)))
        elif kind == "gateway":
            gateway_ends.update(map(in_flow, ends))
    if routed.issuperset(hubs):
        return
    first, *others = hubs
    if not others and "*" not in first:
        return
    second = f"[{', '.join(others)}]" if len(others) > 1 else (others or [first])[0]
    route = f"{{between: [{first}, {second}], kind: route}}"
    edit = DataEdit(entry.file, Act.APPEND, entry.path[:-1], route)
    instruction = f"add `{route}` beside the link"
    # In a file with other routes, the leaf link may select the hubs of too many clusters instead. The end of a gateway
    # usually names one cluster, though.
    tier = Tier.SLIP if not routed or in_flow(ends_of(entry)[1]) in gateway_ends else Tier.ADDITION
    yield rated.editing(tier, entry.node.span, (edit,), instruction, "the hubs are one cluster")


def _leaking_link(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Remove a link that lets a forbidden topic in, if the finding blames it and not the last link of its path."""
    entry = rated.entry
    span = entry.node.span
    for sample in symptoms.samples:
        is_inside = sample.file == entry.file and span.start <= sample.span.start <= span.end
        if sample.code == "MOM819" and is_inside and len(sample.steps) > 1 and sample.span != sample.steps[-1].span:
            edit = DataEdit(entry.file, Act.REMOVE, entry.path)
            yield rated.editing(Tier.SLIP, span, (edit,), "remove the link", "no undeclared topic needs it")
            return


def _swapped_names(file: str, tail: Node, head: Node) -> NearMiss | None:
    """Return the swap of two ends as a correction, if both are plain names."""
    if not (isinstance(tail, ScalarNode) and isinstance(head, ScalarNode) and tail.plain and head.plain):
        return None
    replacements = sorted((Replacement(tail.span, tail.text, head.text), Replacement(head.span, head.text, tail.text)))
    return NearMiss("direction", file, tuple(replacements))


def _hop_limits(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    for key in ("max_hops", "demand_hops"):
        limit = rated.entry.value(key)
        if isinstance(limit, ScalarNode) and limit.text.isdecimal():
            hops = int(limit.text)
            others = [hops + 1, 2 * hops + 1] if Fault.LOSS in symptoms.faults else [hops - 1]
            for other in filter(None, others):
                yield from rated.setting(Tier.CONCESSION, rated.entry.node, key, str(other))


def _default_hop_limit(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Give `max_hops` to a federation link that has none, if a lost message stops at it."""
    entry = rated.entry
    if _written(entry, "kind") != "federation" or entry.value("max_hops") is not None:
        return
    if any((sample.file, sample.span.start) == (entry.file, entry.node.span.start) for sample in symptoms.samples):
        for hops in _RAISED_HOPS:
            yield from rated.setting(Tier.SLIP, entry.node, "max_hops", hops)


def _dialled_ends(entry: WrittenNode, symptoms: Symptoms) -> list[Node]:
    """Return the ends of a link that can have standbys in the files of its product."""
    topology, (tail, head) = symptoms.estate.topology, ends_of(entry)
    dialler = topology.forwarding.diallers.get(_written(entry, "kind"))
    if dialler is None:
        return [tail, head]
    # Each end of a two-way link dials. The addresses of a cluster's members leave no room for a standby.
    if entry.value("from") is None or topology.clusters:
        return []
    return [head] if dialler == "tail" else [tail]


def _standbys(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Let an end that has failed move to the brokers whose names differ from it in one part."""
    if rated.entry.value("alternatives") is not None:
        return
    estate = symptoms.estate
    failed = [estate.names[broker] for failure in symptoms.failures for broker in sorted(failure.brokers)]
    for end in _dialled_ends(rated.entry, symptoms):
        if not isinstance(end, ScalarNode):
            continue
        pattern = NamePattern.parse(end.text, {})
        if any(pattern.match(name) is not None for name in failed):
            for siblings in Slots(estate).sibling_patterns(end.text):
                standbys = f"{{{as_yaml(end.text)}: [{as_yaml(siblings)}]}}"
                yield from rated.raised(2).setting(Tier.ADDITION, rated.entry.node, "alternatives", standbys)


def _as_standbys(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Link only the first broker of a list, and let the link move to the others if that one fails."""
    node, ends = rated.entry.node, ends_of(rated.entry)
    for end in _dialled_ends(rated.entry, symptoms):
        names = [as_yaml(name.text) for name in scalars_in(end) if "*" not in name.text]
        if (
            not isinstance(end, SequenceNode)
            or not 1 < len(names) == len(end.items)
            or rated.entry.value("alternatives")
        ):
            continue
        standbys = f"{{{names[0]}: [{', '.join(names[1:])}]}}"
        edits: Edits = rated.edit(Act.PUT, end, names[0]), rated.edit(Act.PUT, node, standbys, "alternatives")
        if isinstance(node, SequenceNode):
            between = ", ".join(names[0] if other is end else in_flow(other) for other in ends)
            edits = (rated.edit(Act.PUT, node, f"{{between: [{between}], alternatives: {standbys}}}"),)
        instruction = f"link only `{names[0]}`, and add `alternatives: {standbys}`"
        yield rated.editing(Tier.CONCESSION, end.span, edits, instruction, "one connection at a time is enough")


def _keys_of_similar_entries(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Take a value from the entries that share the most ends with this one, and then from the closest."""
    own_ends = _end_texts(rated.entry)

    def difference(other: WrittenNode) -> tuple[int, int]:
        return -len(own_ends & _end_texts(other)), abs(other.node.start_line - rated.entry.node.start_line)

    others = [other for other in symptoms.estate.links if other is not rated.entry]
    for other in sorted(others, key=difference)[:_MAX_SIMILAR]:
        shared = len(own_ends & _end_texts(other))
        for fault, keys in _SHARED_KEYS.items():
            for key in keys:
                written = _written(other, key)
                if fault not in symptoms.faults or not shared or written is None:
                    continue
                has_same_ends = _end_texts(other) == own_ends
                if key in ("alternatives", "connection") and not has_same_ends:
                    continue
                is_odd = has_same_ends or _is_usual(rated.entry, symptoms, key, written)
                tier = Tier.CONCESSION.unless_odd(is_odd)
                yield from rated.raised(shared / 2).setting(tier, rated.entry.node, key, written)


def _end_texts(entry: WrittenNode) -> set[str]:
    return {scalar.text for end in ends_of(entry) for scalar in scalars_in(end)}


def deduplication_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Add the key to the entries on the failing paths, and then to all the entries of the mesh."""
    estate, links = symptoms.estate, symptoms.estate.topology.links
    if Fault.EXCESS not in symptoms.faults or not any(link.deduplicated for link in links):
        return
    in_mesh = _links_in_mesh(links)
    lacking = [entry for entry in estate.links if entry.value("deduplicated") is None]
    lacking = [entry for entry in lacking if not in_mesh.isdisjoint(entry.members)]
    on_paths = [entry for entry in lacking if any(_is_on_path(links[number], symptoms) for number in entry.members)]
    with_key = sum(entry.value("deduplicated") is not None for entry in estate.links)
    tier = Tier.ADDITION.unless_odd(with_key >= max(2, len(lacking) + 1))
    for rating, entries in ((_RATING + 1, on_paths), (_RATING, lacking)):
        if entries:
            yield _with_key(estate, entries, tier, rating)


def _is_on_path(link: Link, symptoms: Symptoms) -> bool:
    return (link.tail, link.head) in symptoms.hops or (link.head, link.tail) in symptoms.hops


def _links_in_mesh(links: Sequence[Link]) -> set[int]:
    """Return the indices of the links that remain after all dead ends are cut off."""
    neighbours: dict[int, set[int]] = defaultdict(set)
    for link in links:
        neighbours[link.tail].add(link.head)
        neighbours[link.head].add(link.tail)
    dead_ends = [broker for broker, others in neighbours.items() if len(others) == 1]
    while dead_ends:
        broker = dead_ends.pop()
        for other in neighbours.pop(broker) - {broker}:
            neighbours[other].discard(broker)
            if len(neighbours[other]) == 1:
                dead_ends.append(other)
    return {number for number, link in enumerate(links) if link.tail in neighbours and link.head in neighbours}


def _with_key(estate: Estate, entries: Sequence[WrittenNode], tier: Tier, rating: float) -> Proposal:
    """Return one proposal that gives several entries the key."""
    parts: list[Proposal] = []
    for entry in entries:
        rated = Rated(estate.files, entry, rating)
        parts += rated.setting(tier, entry.node, "deduplicated", "true", DEDUPLICATES)
    first = parts[0]
    if len(parts) == 1:
        return first
    lines = [str(line) if file == first.file else f"{file}:{line}" for file, line in (part.line for part in parts)]
    instruction = f"{first.instruction} on lines {listed(lines, _MAX_LINES, plain=True)}"
    edits = tuple(edit for part in parts for edit in part.edits)
    return first._replace(edits=edits, instruction=instruction, names_its_lines=True)


def number_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Yield the largest numbers with one or two digits less."""
    if Fault.DELAY not in symptoms.faults:
        return
    estate = symptoms.estate
    latencies, costs = [], []
    for number, link in enumerate(estate.topology.links):
        # A message may take a detour because of a link that it does not cross.
        if nearness := symptoms.nearness(number):
            latencies.append((max(link.latency_ms, link.latency_ms_back or 0) * nearness, link.place, "latency_ms"))
            costs.append((link.cost * nearness, link.place, "cost"))
    for number in symptoms.focus:
        broker = estate.topology.brokers[number]
        latencies.append((broker.processing_ms, broker.place, "processing_ms"))
    links = estate.topology.links
    if any("allowed_ms" in sample.data for sample in symptoms.samples):
        usual = {link.latency_ms for link in links} | {broker.processing_ms for broker in estate.topology.brokers}
        yield from _smaller(estate, latencies, usual - {0})
    if not (estate.is_bridged or estate.topology.routes_by_latency):
        yield from _smaller(estate, costs, {link.cost for link in links})


def _smaller(estate: Estate, values: list[tuple[float, Place, str]], usual: Set[float]) -> Iterator[Proposal]:
    """Yield the edits of the values with the largest shares. Each value is a share, an entry and its key.

    A *share* is the written number. That of a link is multiplied by the link's nearness to the findings.
    """
    values.sort(key=lambda value: -value[0])
    seen = set()
    for share, entry, key in values:
        place = value_place(entry, key)
        file, span, _ = estate.loaded.locate(place)
        written = estate.files.text_at(file, span).strip("\"' ")
        if not share or (file, span) in seen or not _NUMBER.fullmatch(written):
            continue
        seen.add((file, span))
        number = float(written.replace(",", "."))
        for divisor in (10, 100):
            smaller = f"{number / divisor:g}"
            edit: DataEdit | TextEdit = TextEdit(file, span, smaller)
            if estate.loaded.origins.cell_of(place) is None:
                edit = DataEdit(file, Act.PUT, written_path(estate.loaded, place), smaller)
            tier = Tier.CONCESSION.unless_odd(_is_outlier(number, divisor, usual - {number}))
            rating = 2.5 * share / values[0][0] - divisor / 1000
            yield Proposal(tier, rating, file, span, (edit,), f"change `{written}` to `{smaller}`", _IS_WRONG)
        if len(seen) == _MAX_NUMBERS:
            return


def _is_outlier(number: float, divisor: int, others: Set[float]) -> bool:
    """Return whether a number is far above all the others, and would be among them with fewer digits."""
    if len(others) < 2:
        return False
    return number >= _FAR_ABOVE * max(others) and min(others) / _FAR_ABOVE <= number / divisor <= _NEAR * max(others)
