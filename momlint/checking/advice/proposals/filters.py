"""Proposes edits to the topic filters of a topology file, and to its misspelt words.

| Function | Proposal | Example |
|---|---|---|
| `spelling_edits` | A similar word of the same files | ``private/#`` for ``privte/#`` |
| `syntax_edits` | Another ``routing.syntax``, or a filter in the right one | ``sales/#`` for ``sales.>`` |
| `filter_edits` | A wider filter or another prefix, for a lost message | ``sales/#`` for ``sales/eu/#`` |
| `filter_edits` | A narrower filter, for a loop, a duplicate or a leak | ``sales/#`` for ``#`` |

The topics that the file requires suggest the new filters. Only the links nearest to the findings get such edits.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.rule_files import traits_of
from momlint.base.spelling import WORD
from momlint.checking.advice.corrections import Clues, NearMiss, NearMisses
from momlint.checking.advice.edits import Act, as_yaml
from momlint.checking.advice.proposals.records import Proposal, Rated, Tier
from momlint.checking.advice.symptoms import Fault
from momlint.findings.root_causes import TextEdit
from momlint.model.facts.forwarding import takes_key
from momlint.model.facts.syntaxes import SYNTAXES, Syntax
from momlint.model.network.topics import FilterSyntax
from momlint.model.topology.covering import covers
from momlint.model.topology.filter_mistakes import fitting_forms
from momlint.model.topology.written_entries import written_values
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.checking.advice.symptoms import Symptoms
    from momlint.findings import Finding
    from momlint.model.topology.resolved import Topic
    from momlint.model.topology.written_entries import WrittenNode


#: The search tries this many spellings from each of the two most likely groups.
_MAX_SPELLINGS: Final = 4
_MAX_NAME: Final = 200

#: The signs that show a syntax, the clearest first, with the systems that have it. NATS and AMQP have ``*`` too.
_TELLING_SIGNS: Final = (
    (">", "nats", "NATS"),
    ("/", "mqtt", "MQTT"),
    ("+", "mqtt", "MQTT"),
    ("#", "amqp", "AMQP"),
    ("*", "kafka", "Kafka, and not for NATS (`syntax: nats`) or AMQP (`syntax: amqp`)"),
)
#: These edits come before the spellings, because a finding has already named the filter.
_RATING: Final = 5.0

#: An entry tries this many topics, for this many of its filters.
_MAX_TOPICS, _MAX_FILTERS = 2, 4


def spelling_edits(symptoms: Symptoms, findings: Sequence[Finding]) -> Iterator[Proposal]:
    """Yield the spellings that are like an unknown name, or like the topic or the brokers of a bridged message."""
    estate = symptoms.estate
    unknown = [finding for finding in findings if traits_of(finding.code).reports_undeclared_name]
    if not unknown and not (estate.is_bridged and symptoms.samples):
        return
    topics = [str(sample.data["topic"]) for sample in symptoms.samples if "topic" in sample.data]
    topics += [topic for sample in symptoms.samples if sample.affected for topic in sample.affected.topics[:1]]
    names = [estate.names[broker] for broker in symptoms.focus[:_MAX_SPELLINGS]]
    # The finding may be at a cell with a long list, and each word of a name is compared with all others.
    names += [estate.files.text_at(finding.file, finding.span)[:_MAX_NAME] for finding in unknown[:_MAX_SPELLINGS]]
    groups = estate.near_misses.ranked(Clues(topics, names, symptoms.cited))
    for rating in (4.0, 1.0):  # These rate the first two groups of `ranked`, which hold the likely misspellings.
        misses = next(groups)
        if len(findings) == 1 and unknown:
            misses = [miss for miss in misses if _is_declaration(miss, unknown[0], estate.near_misses)]
        for miss in misses[:_MAX_SPELLINGS]:
            edits = tuple(TextEdit(miss.file, span, new) for span, _, new in miss.replacements)
            yield Proposal(
                _tier(miss, symptoms),
                rating,
                miss.file,
                edits[0].span,
                edits,
                miss.text,
                changes_requirement=miss.line in estate.required,
                correction=miss,
            )


def _is_declaration(miss: NearMiss, finding: Finding, near_misses: NearMisses) -> bool:
    """Return whether a word elsewhere is rarer than the unknown name of a finding, and so more probably wrong."""
    _, old, new = miss.replacements[0]
    return miss.line != (finding.file, finding.span.start.line) and near_misses.count(old) < near_misses.count(new)


def _tier(miss: NearMiss, symptoms: Symptoms) -> Tier:
    """Rate a spelling. A word that other lines have too may be meant, unless a finding says that it matches nothing."""
    _, old, new = miss.replacements[0]
    near_misses = symptoms.estate.near_misses
    if near_misses.is_stray(old, new):
        return Tier.TYPO
    is_rarer = near_misses.count(old) <= near_misses.count(new)
    is_separator = WORD.findall(old) != [old]
    has_finding = miss.line in symptoms.suspicious or miss.line in symptoms.unused
    return Tier.SLIP if has_finding or (is_rarer and (is_separator or near_misses.count(old) == 1)) else Tier.CONCESSION


def syntax_edits(symptoms: Symptoms, findings: Sequence[Finding]) -> Iterator[Proposal]:
    """Yield another syntax for the topology, and then another form for each filter that may have lost a message."""
    estate = symptoms.estate
    if not estate.is_bridged or Fault.LOSS not in symptoms.faults:
        return
    foreign = {str(finding.data["filter"]) for finding in findings if finding.reason == "foreign-wildcard"}
    if foreign and estate.topology.product is None:
        yield from _other_syntax(symptoms, "".join(foreign))
    syntax = estate.topology.syntax
    for _, entry in symptoms.near_links:
        if entry.value("syntax") is not None:
            continue
        for _, node in filters_in(entry):
            # No finding names a Kafka filter such as `orders.*`, which is also a valid glob.
            if node.text in foreign or SYNTAXES[syntax].has_regex:
                rated = Rated(estate.files, entry, _RATING)
                for form in fitting_forms(node.text, syntax):
                    yield rated.replacing(Tier.SLIP, node, as_yaml(form))


def _other_syntax(symptoms: Symptoms, signs: str) -> Iterator[Proposal]:
    estate = symptoms.estate
    syntax, system = next(((name, system) for sign, name, system in _TELLING_SIGNS if sign in signs), ("", ""))
    if not syntax or syntax == estate.topology.syntax:
        return
    for routing in written_values(estate.loaded, "routing"):
        rated = Rated(estate.files, routing, _RATING + 1)
        yield from rated.setting(Tier.SLIP, routing.node, "syntax", syntax, f"the filters are written for {system}")


class _Wanted(NamedTuple):
    """The topic of an entry of ``topics`` and its name on arrival, as written."""

    topic: str
    arrives_as: str


class _Filter(NamedTuple):
    """An `item` of the ``topics`` of a link, and the node of its filter."""

    item: Node
    text: ScalarNode


def filter_edits(symptoms: Symptoms) -> Iterator[Proposal]:
    """Yield wider filters and other prefixes for a loss, and narrower filters for a loop, duplicate or leak."""
    estate = symptoms.estate
    if not estate.is_bridged:
        return
    levels = _Levels(estate.topology.syntax)
    lost = _lost_topics(symptoms) if Fault.LOSS in symptoms.faults and not symptoms.is_cut else []
    for rating, entry in symptoms.near_links:
        rated = Rated(estate.files, entry, rating)
        if lost:
            yield from _wider(rated, lost, levels, symptoms)
            yield from _prefixes(rated, lost, levels)
            yield from _names_on_arrival(rated, levels, symptoms)
        if Fault.EXCESS in symptoms.faults:
            yield from _narrower(rated, levels, symptoms)
            yield from _fewer(rated, symptoms)


class _Levels:
    """Splits and builds the filters of one syntax. `rest` is its wildcard for all further levels, such as ``#``."""

    def __init__(self, syntax: Syntax) -> None:
        self.separator, self.rest = SYNTAXES[syntax].separator, SYNTAXES[syntax].rest

    def shared(self, first: str, second: str) -> list[str]:
        """Return the levels with which two filters start."""
        pairs = zip(first.split(self.separator), second.split(self.separator), strict=False)
        return [level for level, _ in takewhile(lambda pair: pair[0] == pair[1], pairs)]

    def below(self, levels: Sequence[str]) -> str:
        """Return the filter for all topics that start with some levels."""
        return self.separator.join([*(level for level in levels if level != self.rest), self.rest])

    def family(self, topic: str) -> str:
        """Return the filter for all topics with the same first level."""
        return self.below(topic.split(self.separator)[:1])


def filters_in(entry: WrittenNode) -> list[_Filter]:
    """Return the items of a link's ``topics``."""
    listed, filters = entry.value("topics"), []
    for item in getattr(listed, "items", ()):
        keyed = item.get("filter") if isinstance(item, MappingNode) else None
        text = item if keyed is None else keyed.value
        if isinstance(text, ScalarNode):
            filters.append(_Filter(item, text))
    return filters


def _wanted(entry: WrittenNode) -> _Wanted:
    stated, arrival = entry.value("topic") or entry.key, entry.value("arrives_as")
    topic = stated.text if isinstance(stated, ScalarNode) else ""
    return _Wanted(topic, arrival.text if isinstance(arrival, ScalarNode) else topic)


def _lost_names(symptoms: Symptoms) -> list[str]:
    return [name for sample in symptoms.samples if sample.affected for name in sample.affected.topics[:1]]


def _lost_entries(symptoms: Symptoms) -> list[WrittenNode]:
    topology = symptoms.estate.topology
    names = _lost_names(symptoms)
    lost = []
    for entry in symptoms.estate.topics:
        if any(topology.topics[topic].name in names for topic in entry.members):
            lost.append(entry)
    return lost[:_MAX_TOPICS]


def _lost_topics(symptoms: Symptoms) -> list[_Wanted]:
    # A subscription of the lists has no entry.
    return [*map(_wanted, _lost_entries(symptoms))] or [_Wanted(name, name) for name in _lost_names(symptoms)[:1]]


def _names_on_arrival(link: Rated, levels: _Levels, symptoms: Symptoms) -> Iterator[Proposal]:
    """Give a repeated entry the name to which a filter renames its topic, with the variables of that filter."""
    for entry in _lost_entries(symptoms):
        if entry.value("arrives_as") is not None:
            continue
        topic = _wanted(entry).topic
        for each in filters_in(link.entry)[:_MAX_FILTERS]:
            for added in _prefix(each, "add"):
                if "{" not in added or not (levels.shared(each.text.text, topic) or each.text.text == levels.rest):
                    continue
                name = added + topic.removeprefix("".join(_prefix(each, "strip")))
                rated = link._replace(entry=entry)
                proviso = "the subscribers read the new name"
                for proposal in rated.setting(Tier.ADDITION, entry.node, "arrives_as", as_yaml(name), proviso):
                    yield proposal._replace(changes_requirement=True)


def _wider(rated: Rated, lost: Sequence[_Wanted], levels: _Levels, symptoms: Symptoms) -> Iterator[Proposal]:
    """Let a link pass each lost topic: widen its closest filter, add a filter, or remove all its filters."""
    listed, filters = rated.entry.value("topics"), filters_in(rated.entry)
    if not isinstance(listed, SequenceNode) or not filters:
        return
    for topic in dict.fromkeys(name for wanted in lost for name in wanted):
        if any(each.text.text in (topic, levels.rest, levels.family(topic)) for each in filters):
            continue
        # Of two filters that start like the topic, the shorter has probably lost its end.
        closest = max(filters, key=lambda each: (len(levels.shared(each.text.text, topic)), -len(each.text.text)))
        if shared := levels.shared(closest.text.text, topic):
            is_odd = _serves_no_requirement(closest.text, rated, symptoms)
            for wider in dict.fromkeys((topic, levels.below(shared))):
                if wider != closest.text.text:
                    proviso = "" if wider == topic else _may_pass(wider)
                    tier = (Tier.CONCESSION if proviso else Tier.ADDITION).unless_odd(is_odd)
                    yield rated.raised(1).replacing(tier, closest.text, as_yaml(wider), proviso)
        span = listed.span if listed.start_line == listed.end_line else filters[-1].item.span
        for added in dict.fromkeys((topic, levels.family(topic))):
            adding = rated.appending(Tier.ADDITION, span, listed, as_yaml(added), f"add the filter `{added}`")
            yield adding if added == topic else adding._replace(tier=Tier.CONCESSION, proviso=_may_pass(added))
    if not any(isinstance(each.item, MappingNode) and len(each.item.entries) > 1 for each in filters):
        yield from rated.removing(Tier.GUESS, rated.entry.node, "topics")


def _may_pass(wide_filter: str) -> str:
    return f"the link may pass all of `{wide_filter}`"


def _serves_no_requirement(link_filter: ScalarNode, rated: Rated, symptoms: Symptoms) -> bool:
    """Return whether a filter is without effect: it forwards nothing, or no required topic passes it as a whole."""
    if (rated.entry.file, link_filter.span.start.line) in symptoms.unused:
        return True
    topology = symptoms.estate.topology
    names = {name for topic in topology.topics for name in (topic.filter, topic.arrives_as) if name}
    names.update(interest.filter for interest in topology.subscriptions or ())
    separator, rest = topology.syntax_facts.separator, topology.syntax_facts.rest
    # The filter is as written. A level with a variable or with any wildcard's sign may match every level.
    written = link_filter.text.split(separator)
    widest = separator.join(level if level == rest or set(level).isdisjoint("*+{") else "+" for level in written)
    filters = FilterSyntax(separator, "+", rest, matches_parent=True)
    return not any(filters.covers(widest, name) for name in names)


def _prefixes(rated: Rated, lost: Sequence[_Wanted], levels: _Levels) -> Iterator[Proposal]:
    """Yield the prefix that turns a lost topic into its name on arrival, or that another filter of the link has.

    A requirement states that name, so a filter that gives the topic another one contradicts it.
    """
    filters = filters_in(rated.entry)[:_MAX_FILTERS]
    for topic, arrival in lost:
        if not filters and topic != arrival and arrival.endswith(topic):
            renaming = f"[{{filter: {as_yaml(topic)}, add: {as_yaml(arrival.removesuffix(topic))}}}]"
            for proposal in rated.setting(Tier.ODD, rated.entry.node, "topics", renaming):
                yield proposal._replace(new_key="add")
        for each in filters:
            if not levels.shared(each.text.text, topic) and each.text.text != levels.rest:
                continue
            for key, longer, shorter in (("add", arrival, topic), ("strip", topic, arrival)):
                prefixes = [longer.removesuffix(shorter)] if longer != shorter and longer.endswith(shorter) else []
                if prefixes:
                    prefixes[:0] = [text for other in filters if other is not each for text in _prefix(other, key)]
                for prefix in dict.fromkeys(prefixes):
                    yield from _with_prefix(rated, each, key, prefix)
                if topic == arrival:
                    yield from rated.removing(Tier.CONCESSION, each.item, key)


def _prefix(link_filter: _Filter, key: str) -> list[str]:
    entry = link_filter.item.get(key) if isinstance(link_filter.item, MappingNode) else None
    return [entry.value.text] if entry is not None and isinstance(entry.value, ScalarNode) else []


def _with_prefix(rated: Rated, link_filter: _Filter, key: str, prefix: str) -> Iterator[Proposal]:
    if not isinstance(link_filter.item, MappingNode):
        mapping = f"{{filter: {as_yaml(link_filter.text.text)}, {key}: {as_yaml(prefix)}}}"
        yield rated.replacing(Tier.ODD, link_filter.item, mapping)._replace(new_key=key)
    elif _prefix(link_filter, key) != [prefix]:
        yield from rated.setting(Tier.ODD, link_filter.item, key, as_yaml(prefix))


def _carried_topics(symptoms: Symptoms, link_entry: WrittenNode) -> list[str]:
    """Return the topics that are published at the start of the entry's links, or wanted at their end."""
    topology = symptoms.estate.topology
    tails: set[int] = set()
    heads: set[int] = set()
    for number in link_entry.members:
        link = topology.links[number]
        tails.add(link.tail)
        heads.add(link.head)
        if not link.one_way:
            tails.add(link.head)
            heads.add(link.tail)
    carried = []
    for entry in symptoms.estate.topics:
        topics = [topology.topics[number] for number in entry.members]
        if all(_is_only_forbidden(topic, heads) for topic in topics):
            continue
        if any(not tails.isdisjoint(topic.publishers) for topic in topics):
            carried.append(_wanted(entry).topic)
        elif any(not heads.isdisjoint(topic.subscribers) for topic in topics):
            carried.append(_wanted(entry).arrives_as)
    carried += [interest.filter for interest in topology.publications or () if interest.broker in tails]
    carried += [interest.filter for interest in topology.subscriptions or () if interest.broker in heads]
    return list(dict.fromkeys(carried))


def _is_only_forbidden(topic: Topic, brokers: set[int]) -> bool:
    """Return whether an entry keeps its topic from one of some brokers, and requires no route between two brokers."""
    is_local = not topic.subscribers or len({*topic.publishers, *topic.subscribers}) == 1
    return is_local and any(broker in topic.never for broker in brokers)


def _narrower(rated: Rated, levels: _Levels, symptoms: Symptoms) -> Iterator[Proposal]:
    """Limit a link to the topics that it must carry: add ``topics``, or replace a filter that ends in a wildcard."""
    filters, carried = filters_in(rated.entry), _carried_topics(symptoms, rated.entry)
    # An entry that passes every topic is unlike its siblings if each of them has narrower filters.
    others = [filters_in(other) for other in symptoms.estate.links if other is not rated.entry]
    are_others_narrow = bool(others) and all(
        listed and all(each.text.text != levels.rest for each in listed) for listed in others
    )
    topology = symptoms.estate.topology
    kinds = {topology.links[number].kind for number in rated.entry.members}
    takes_filters = all(takes_key(kind, topology.product, "topics") for kind in kinds)
    if takes_filters and not filters and carried and len(carried) <= _MAX_FILTERS:
        narrow = "[" + ", ".join(map(as_yaml, carried)) + "]"
        tier = Tier.CONCESSION.unless_odd(are_others_narrow)
        yield from rated.raised(-1).setting(tier, rated.entry.node, "topics", narrow)
    written = {each.text.text for each in filters}
    for each in filters[:_MAX_FILTERS]:
        start = each.text.text.removesuffix(levels.rest)
        if start == each.text.text:
            continue
        tier = Tier.CONCESSION.unless_odd(are_others_narrow and not start)
        within = [topic for topic in carried if topic.startswith(start) and topic not in written]
        for topic in within[:_MAX_TOPICS]:
            for narrower in dict.fromkeys((topic, levels.family(topic))):
                if narrower.startswith(start) and narrower not in written:
                    yield rated.raised(1).replacing(tier, each.text, as_yaml(narrower))


def _fewer(rated: Rated, symptoms: Symptoms) -> Iterator[Proposal]:
    """Remove a filter for the topic of a loop or a duplicate that has no repair of its own, as after a failover."""
    filters = filters_in(rated.entry)
    if len(filters) < 2:
        return
    topics = set()
    for sample in symptoms.samples:
        if sample.repair is not None and not sample.repair.edits and sample.witness is not None:
            topics.add(sample.witness.topic)
    syntax = symptoms.estate.topology.syntax
    for each in filters:
        if any(topic and covers(each.text.text, topic, syntax) for topic in topics):
            edits, instruction = (rated.edit(Act.REMOVE, each.item),), f"remove the filter `{each.text.text}`"
            proviso = "" if each.text.text in topics else "no undeclared topic needs it"
            yield rated.raised(1).editing(Tier.CONCESSION, each.item.span, edits, instruction, proviso)
