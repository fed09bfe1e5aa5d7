"""Reports the requirements whose routes work, although the files suggest that no message takes them (MOM839)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

from momlint.analysers.bridged.deliveries.renamed_topics import names_on_arrival
from momlint.analysers.bridged.matching.automata import Tokens
from momlint.analysers.bridged.matching.patterns import Constrained, Constraint, whole
from momlint.analysers.bridged.model.client_links import ClientLinks
from momlint.analysers.bridged.model.client_names import NameUse, Naming
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.required_stores import RequiredStores
from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import most_alike
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.stores import Cluster, Location
from momlint.model.topology.covering import is_impossible
from momlint.model.topology.resolved import Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.validation.nearest import did_you_mean


def impossible_keys(net: BridgedNetwork) -> Iterator[Draft]:
    """Yield a finding for each entry whose key matches no topic that its publishers can use. Raises `TooLarge`."""
    stores, syntax = RequiredStores(net), net.topology.syntax_facts
    for topic in net.topology.topics:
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
