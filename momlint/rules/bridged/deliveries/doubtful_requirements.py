"""Reports the requirements that hold, although the files suggest that they say something other than their author meant.

MOM839 reports a requirement whose routes work, although no message may take them.

MOM834 reports a ``never`` that holds only because its key is spelt differently from a link's filter. For example, an
entry of ``topics`` forbids ``plant/alarm/#`` at a broker, and a link forwards ``plant/alarms/#`` to it. The `Speller`
suggests other spellings from the filters of the links. `mistyped_keys` repeats the check with each, in normal operation
and after a few failovers.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, islice, product, takewhile
from typing import Final, NamedTuple

from momlint.base.name_patterns import VARIABLE
from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import WORD, is_slip, most_alike
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.model.bridged.clients import ClientLinks, NameUse, Naming
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import Scenario, colours_of, tolerated
from momlint.model.bridged.stores import RequiredStores
from momlint.model.bridged.topic_sets import Constrained, Constraint, whole
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.stores import Cluster, Location
from momlint.model.facts.syntaxes import SYNTAXES, has_wildcards
from momlint.model.topology.covering import is_impossible
from momlint.model.topology.resolved import LinkFilter, Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.prove.bridged.deliveries.never import names_on_arrival
from momlint.prove.bridged.deliveries.requirements import check_requirements

#: The limits on the searches for all respelt keys, and on the sum of the arcs that these searches read.
_MAX_SEARCHES: Final = 200
_MAX_ARCS: Final = 200_000
#: The number of failures that are tried after normal operation.
_MAX_FAILOVERS: Final = 10

#: A part of a filter or key that begins and ends with a word, and has no wildcard or regular expression.
_LITERAL: Final = re.compile(r"[^\W_](?:[\w./: -]*[^\W_])?")
_NUMBER: Final = re.compile(r"[0-9]+")
#: The number of spellings that are tried for the words of one key.
_MAX_VARIANTS: Final = 4
#: Only this many words of a literal part are compared.
_MAX_WORDS: Final = 8


def impossible_keys(net: BridgedNetwork) -> Iterator[Draft]:
    """Yield a finding for each entry whose key matches no topic that its publishers can use. Raises `TooLarge`."""
    stores, syntax = RequiredStores(net), net.topology.syntax_facts
    for topic in net.topology.topics:
        if "topics" in net.topology.incomplete and VARIABLE.search(topic.filter):
            continue  # The entry has lost all its rows to other errors.
        if syntax.refuses_blanks and is_impossible(topic.filter, syntax):
            yield _about_key(topic, phrase("subject-impossible"), "remove the white space or the empty token")
        elif is_impossible(topic.filter, syntax):
            yield _about_key(topic, phrase("kafka-name-impossible"), "correct the key; its wildcard for Kafka is `*`")
        elif cluster := stores.cluster_without(topic):
            yield _uncreated(topic, cluster)


def _uncreated(topic: Topic, cluster: Cluster) -> Draft:
    """Return the finding for a key without a declared topic. It locates the declaration with the closest name."""
    declared = {store.name: store.location for store in cluster.stores}
    why = phrase("topic-not-created", cluster=cluster.name, hint=did_you_mean(topic.filter, [*declared]))
    help_ = "declare the topic, or correct the key; this is a fault unless an application creates it"
    closest = most_alike(topic.filter, declared, alike=0)
    if closest is None:
        return _about_key(topic, why, help_)
    related = RelatedDraft(topic.place.at_setting(declared[closest]), f"`{closest}` is declared here")
    return replace(_about_key(topic, why, help_), related=(related,))


def _about_key(topic: Topic, why: str, help_: str) -> Draft:
    return Draft(
        "MOM839",
        topic.place.key,
        phrase("key-matches-no-topic", key=topic.name, why=why),
        help=help_,
        affected=Affected((topic.name,)),
        label="covers no topic",
        data={"topic": topic.name},
    )


class ClientDoubts:
    """Finds the settings that cast doubt on what the required clients do. The methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork, links: ClientLinks) -> None:
        self._net, self._links, self._names = net, links, links.names
        self._stores = RequiredStores(net)

    def of(self, topic: Topic) -> Iterator[Draft]:
        """Yield at most one MOM839 for each client of an entry. Skip a client whose link has an error already."""
        published = self._published(topic)
        for end in topic.delivering_clients:
            use, draft = self._names.use(topic, end), None
            if use.naming is Naming.ONLY_OTHERS:
                names = listed([name.name or "" for name in use.names])
                why = phrase("client-names-others", verb=end.direction, names=names)
                help_ = "correct the setting or the requirement; suppress this if the client's code has the name"
                draft = _about_client(topic, end, why, help_, use.names[0].location)
            elif end.role == "subscribers":
                draft = self._narrower(topic, end, use, published) or self._other_consumer(topic, end, use)
            if draft is not None and self._links.of(topic, end).fault is None:
                yield draft

    def _published(self, topic: Topic) -> list[Constraint] | None:
        """Return the topics that the publishers name or their cluster declares, or None if they may use any."""
        published: list[Constraint] = []
        brokers = {*topic.named_publishers}
        for end in topic.clients_in("publishers"):
            use = self._names.use(topic, end)
            if use.naming is Naming.REQUIRED:
                published += (self._names.selected_by(end, name.name or "") for name in use.names)
            else:
                brokers.add(end.broker)
        for broker in sorted(brokers):
            if broker not in self._stores.with_topics:
                return None
            declared = self._stores.declared_topics(topic, broker)
            published += (whole(self._net.language.topic(name)) for name in declared)
        return [*dict.fromkeys(published)]

    def _narrower(self, topic: Topic, end: ClientEnd, use: NameUse, published: list[Constraint] | None) -> Draft | None:
        """Return the finding for a subscriber whose names leave out some of the required topics."""
        has_several_names = topic.is_filter or topic.arrives_as
        if use.naming is not Naming.REQUIRED or end.hop.protocol_facts.has_exchanges or not has_several_names:
            return None
        # An unknown name may cover the rest.
        if any(name.kind == "topic" and name.name is None for name in end.hop.names):
            return None
        required = self._names.required(topic, end)
        selected = tuple(self._names.selected_by(end, name.name or "") for name in use.names)
        if topic.arrives_as:
            example = self._unread_arrival(topic, end, Constrained((required,), selected), published)
        else:
            candidates = [required] if published is None else published
            examples = (self._names.sets.example(Constrained((required, topics), selected)) for topics in candidates)
            example = next((example for example in examples if example is not None), None)
        if example is None:
            return None
        why = phrase("client-reads-part", topic=self._net.language.text(example))
        help_ = "let the client subscribe to all the required topics, or narrow the requirement"
        return _about_client(topic, end, why, help_, use.names[0].location)

    def _unread_arrival(
        self, topic: Topic, end: ClientEnd, unread: Constrained, published: list[Constraint] | None
    ) -> Tokens | None:
        """Return the name under which a published topic arrives at a subscriber, if all its names are `unread`.

        `arrives_as` may be wider than the names that arrive, so this follows an example through the links.
        """
        net, sets = self._net, self._names.sets
        sources = {*topic.named_publishers, *(publisher.broker for publisher in topic.clients_in("publishers"))}
        for source in sorted(sources):
            key = whole(net.language.filter(net.topology.brokers[source].prefix + topic.filter))
            candidates = [key] if published is None and not topic.is_filter else published
            for topics in candidates or ():
                example = sets.example(Constrained((key, topics), ()))
                arrived = [] if example is None else names_on_arrival(net, sets, example, source, end.broker)
                required = [name for name in arrived if sets.matches(unread.inside[0], name)]
                if required and all(sets.contains(unread, name) for name in required):
                    return required[0]
        return None

    def _other_consumer(self, topic: Topic, end: ClientEnd, use: NameUse) -> Draft | None:
        """Return the finding for a group or queue through which a client outside the entry reads the same topics."""
        for share, location in self._links.shares(end, use):
            for hop, other_location in self._readers.get((end.hop.node, share.name), ()):
                # A service that only shares a file of variables with the client may read nothing.
                if hop.client == end.name or other_location == location:
                    continue
                if share.noun != "group" or self._names.use(topic, replace(end, hop=hop)).naming is Naming.REQUIRED:
                    if any(publisher.name == hop.client for publisher in topic.clients_in("publishers")):
                        continue
                    why = phrase("client-competes", noun=share.noun, name=share.name, other=hop.client)
                    return _about_client(topic, end, why, f"give each subscriber its own {share.noun}", location)
        return None

    @cached_property
    def _readers(self) -> dict[tuple[str, str | None], list[tuple[ClientHop, Location]]]:
        """Return the clients that certainly read through each name at each broker."""
        readers = defaultdict(list)
        for hop in self._net.topology.client_hops:
            for name in hop.names:
                is_share = name.kind in ("group", "queue") or hop.protocol_facts.share_prefix
                if is_share and name.likely_direction == "reads" and not hop.is_observer:
                    readers[hop.node, name.name].append((hop, name.location))
        return readers


def _about_client(topic: Topic, end: ClientEnd, why: str, help_: str, location: Location) -> Draft:
    return Draft(
        "MOM839",
        end.place.at_setting(location),
        phrase("required-client-doubted", key=topic.name, client=end.name, why=why),
        help=help_,
        affected=Affected((topic.name,)),
        related=(RelatedDraft(end.place, "required here"),),
        label="does not fit the requirement",
        data={"topic": topic.name, "client": end.name},
    )


def mistyped_keys(net: BridgedNetwork, topics: Sequence[Topic]) -> Iterator[Draft]:
    """Yield a finding for each of some entries whose ``never`` would fail if its key were spelt like a filter."""
    filters = {entry.given[1:]: entry.given for arc in net.arcs for entry in arc.entries if entry.given}
    speller = Speller({_text(net, link_filter) for link_filter in filters.values()}, net.language.separator)
    # A spelling that is the key of another entry differs on purpose.
    attempts = (
        (topic, respelling)
        for topic in topics
        for respelling in dict.fromkeys(speller.respellings(topic.filter))
        if respelling.key not in net.topic_names
    )
    scenarios: list[Scenario] = []
    searches_left = min(_MAX_SEARCHES, _MAX_ARCS // (len(net.arcs) + 1) + 1)
    reported: set[str] = set()
    for topic, respelling in attempts:
        scenarios = scenarios or [Scenario(net, ()), *islice(_failovers(net), _MAX_FAILOVERS)]
        if topic.name in reported:
            continue
        for scenario in scenarios:
            if not searches_left:
                return
            searches_left -= 1
            if draft := _leak(scenario, topic, respelling):
                reported.add(topic.name)
                yield draft
                break


def _failovers(net: BridgedNetwork) -> Iterator[Scenario]:
    """Yield the colours and single tolerated failures that move a link or clients."""
    topology = net.topology
    movable = {end for link in topology.links for end, _ in link.alternatives}
    movable.update(topology.takeover, net.membership.moving)
    singles = takewhile(lambda scenario: scenario.size == 1, tolerated(net))
    scenarios = chain(colours_of(net), singles) if movable else ()
    return (scenario for scenario in scenarios if not movable.isdisjoint(scenario.down))


def _text(net: BridgedNetwork, link_filter: LinkFilter) -> str:
    """Return a filter with the topology's separator."""
    if link_filter.syntax is None or not SYNTAXES[link_filter.syntax].has_levels:
        return link_filter.filter
    return link_filter.filter.replace(SYNTAXES[link_filter.syntax].separator, net.language.separator)


def _leak(scenario: Scenario, topic: Topic, respelling: Respelling) -> Draft | None:
    """Return the finding if the respelt key reaches a forbidden broker through a filter with that spelling."""
    key = respelling.key
    respelt = replace(
        topic, name=key, stated_filter=None, is_filter=has_wildcards(key, scenario.normal.topology.syntax)
    )
    readers = [end for end in topic.clients_in("never") if end.hop.readable is not None and not end.hop.is_observer]
    requirement = Requirement(respelt, topic.publishers, (), topic.never, tuple(readers))
    # The key was not written by the user, so a search that is too large is not an undecided requirement.
    verdict = check_requirements(scenario.working, moved=scenario.moved, requirements=[requirement], undecided=[])
    net = verdict.net
    for trip in verdict.forbidden:
        for step in trip.path:
            entry = net.arcs[step.arc].entries[step.entry]
            if entry.given is not None and respelling.meant in _text(net, entry.given):
                broker, filter_ = net.names[trip.broker], entry.given.filter
                return Draft(
                    "MOM834",
                    topic.place.key,
                    phrase("mistyped-forbidden-topic", key=topic.name, filter=filter_, broker=broker),
                    help=f"if you mean `{key}`, correct the key, and stop the links from forwarding it to `{broker}`",
                    affected=Affected((topic.name,)),
                    related=(RelatedDraft(entry.place, f"forwards `{filter_}`"),),
                    label=f"does not cover `{key}`",
                    data={"topic": topic.name, "filter": filter_, "broker": broker, "suggestion": key},
                )
    return None


class Respelling(NamedTuple):
    """Another spelling of a key. A filter that suggests it contains the text `meant`."""

    key: str
    meant: str


class Speller:
    """Compares keys with some filters, whose levels end with `separator`. Its time is linear in the size of both."""

    def __init__(self, filters: Iterable[str], separator: str) -> None:
        self._separator = separator
        self._words: set[str] = set()
        #: The first word of each filter, with the separator before it if there is one.
        self._starts: set[str] = set()
        #: The spellings of each run of words that begins a literal part, by its `_skeleton`.
        self._runs: dict[tuple[str, ...], set[str]] = defaultdict(set)
        for text in filters:
            self._words.update(WORD.findall(text))
            self._starts.add(self._start(text))
            for literal in _LITERAL.findall(text):
                for word in islice(WORD.finditer(literal), _MAX_WORDS):
                    self._runs[_skeleton(literal[: word.end()])].add(literal[: word.end()])
        #: The known words, by each of their `_deletions`. This finds the similar words without comparing all pairs.
        self._by_deletion: dict[str, set[str]] = defaultdict(set)
        for known in self._words:
            for shorter in _deletions(known):
                self._by_deletion[shorter].add(known)
        self._near: dict[str, list[str]] = {}

    def respellings(self, key: str) -> Iterator[Respelling]:
        """Yield spellings that differ from a key in letter case, in separators, or by one typing error in a word."""
        for variant in (Respelling(key, ""), *self._with_known_words(key)):
            if variant.meant:
                yield variant
            yield from self._with_known_separators(variant.key)

    def _with_known_words(self, key: str) -> Iterator[Respelling]:
        """Replace the words that no filter has. A word that a filter has is spelt as intended."""
        unknown = [word for word in dict.fromkeys(WORD.findall(key)) if word not in self._words and self._similar(word)]
        if not unknown:
            return
        for choice in islice(product(*map(self._similar, unknown)), _MAX_VARIANTS):
            yield Respelling(_replaced(key, dict(zip(unknown, choice, strict=True))), choice[0])

    def _similar(self, word: str) -> list[str]:
        if word not in self._near:
            close = {known for shorter in _deletions(word) for known in self._by_deletion.get(shorter, ())}
            self._near[word] = sorted(known for known in close if _is_similar(word, known))
        return self._near[word]

    def _with_known_separators(self, key: str) -> Iterator[Respelling]:
        """Yield the key with each run of words spelt as in a filter, and then with a leading separator changed."""
        separator = self._separator
        for literal in _LITERAL.finditer(key):
            words = [*islice(WORD.finditer(key, *literal.span()), _MAX_WORDS)]
            for number, first in enumerate(words):
                for last in words[number:]:
                    yield from self._with_known_run(key, first.start(), last.end())
        start = self._start(key)
        other = key.removeprefix(separator) if key.startswith(separator) else separator + key
        if start and start not in self._starts and self._start(other) in self._starts:
            yield Respelling(other, self._start(other))

    def _with_known_run(self, key: str, begin: int, end: int) -> Iterator[Respelling]:
        """Spell ``key[begin:end]`` as a filter does, and end it with the topology's separator."""
        before, written, after = key[:begin], key[begin:end], key[end:]
        spellings = self._runs.get(_skeleton(written), ())
        candidates = [written] if written in spellings else sorted(spellings)[:_MAX_VARIANTS]
        for meant in candidates:
            if meant != written:
                yield Respelling(before + meant + after, meant)
            if after in ("#", ">"):
                yield Respelling(before + meant + self._separator + after, meant)
            elif re.match(r"[./\\][^0-9]", after) and not after.startswith(self._separator):
                yield Respelling(before + meant + after.replace(after[0], self._separator), meant)

    def _start(self, text: str) -> str:
        word = WORD.match(text, int(text.startswith(self._separator)))
        return text[: word.end()] if word else ""


def resembling(keys: Iterable[str], names: Collection[str]) -> dict[str, list[str]]:
    """Return the `names` that a respelling of each key may match. They are far fewer than a `Speller` could take."""
    by_length: dict[int, list[str]] = defaultdict(list)
    for known in set(WORD.findall("\n".join(names))):
        by_length[len(known)].append(known)
    found = {}
    for key in keys:
        patterns = []
        for word in sorted(set(WORD.findall(key)), key=len, reverse=True):
            close = (known for length in range(len(word) - 1, len(word) + 2) for known in by_length[length])
            letters = set(word.lower())
            # One edit removes at most one letter, and that test is quick.
            similar = [
                known for known in close if len(letters.difference(known.lower())) < 2 and _is_similar(word, known)
            ]
            # A name may have the word with separators between its letters, or a similar word.
            patterns.append("|".join([r"[\W_]*".join(word), *similar]))
        # A name needs every word of the key, unless that is an expression with optional parts.
        if patterns and not set("|?[").isdisjoint(key):
            patterns = ["|".join(patterns)]
        remaining: Iterable[str] = names if patterns else ()
        for pattern in patterns:
            remaining = filter(re.compile(pattern, re.IGNORECASE).search, remaining)
        found[key] = [*remaining]
    return found


def _is_similar(word: str, known: str) -> bool:
    return known.lower() == word.lower() or is_slip(word, known)


def _replaced(key: str, meant: dict[str, str]) -> str:
    return WORD.sub(lambda word: meant.get(word[0], word[0]), key)


def _skeleton(text: str) -> tuple[str, ...]:
    """Return a text without its separators and letter case. Its numbers follow, so that 1/23 differs from 12/3.

    ``Plant-1/alarm`` and ``plant1.alarm`` both give ``("plant1alarm", "1")``.
    """
    return "".join(WORD.findall(text)).lower(), *_NUMBER.findall(text)


def _deletions(word: str) -> set[str]:
    """Return a word in lower case, also without any one letter. Two words that are one edit apart share a result."""
    word = word.lower()
    return {word, *(word[:at] + word[at + 1 :] for at, sign in enumerate(word) if not sign.isdigit())}
