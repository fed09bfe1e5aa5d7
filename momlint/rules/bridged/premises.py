"""The stage that withholds a proof whose assumption about clients, releases or failures the input contradicts.

    routing: {product: nats}
    brokers:
      "hub-{n}": {for_each: {n: [1, 2]}, cluster: hub}
      "shop-{n}": {for_each: {n: [1, 2]}, cluster: shop}
    links: [{between: [shop, hub], kind: leaf}]

    >>> premises = check_premises(context, deliveries, earlier)
    >>> premises.drafts, premises.assumed  # An old hub can miss messages, and the file states no release.
    ([], {'hub-release'})

Here the input is silent, so the proof assumes. A contradiction would be a service with ``acks=0``, where a proof
assumes that all producers wait for acknowledgements. That of a client is an error (MOM820), and any other makes the
result incomplete (MOM816). `momlint.report.assumptions` classifies every assumption.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Draft, Place, RelatedDraft
from momlint.findings.verdict import AssumedDetail, ClientRole
from momlint.model.facts.designed_stores import CAPS_MINIMUM_FROM
from momlint.model.facts.stores import Cluster
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.prove.conclusions import ALL_ENTRIES, Unchecked, Violated
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.deliveries.stage import Deliveries
from momlint.rules.conclusions import Conclusion, Conclusions, gaps_among


def check_premises(context: BridgedContext, deliveries: Deliveries, earlier: Conclusions) -> Conclusions:
    """Compare the input with what the `earlier` stages assume."""
    topology, durable = context.topology, context.durable_keys
    of_leaf_clusters = Conclusions()
    if topology.forwarding.has_leaf_nodes or any(link.wiring.leads_to_hub for link in topology.links):
        from momlint.rules.bridged.failures.premises import old_hubs

        of_leaf_clusters = Conclusions(old_hubs(context, checks_routes=deliveries.verdict is not None))
    if deliveries.verdict is None:
        return of_leaf_clusters

    conclusions = Conclusions(_uncapped_minimums(context, earlier.of(AssumedDetail)))
    if durable and any(hop.options for hop in topology.client_hops):
        conclusions += context.collect(phrase("client-check"), _lossy_clients(context), durable)
        if topology.takeover:
            conclusions += context.collect(phrase("client-check"), _skipping_consumers(context), durable)
    if any(map(_may_contradict_failures, topology.clusters)):
        from momlint.rules.bridged.failures.premises import contradicted_clusters

        conclusions += context.collect(
            phrase("store-check"), contradicted_clusters(context, earlier.assumed), ALL_ENTRIES
        )
    return of_leaf_clusters + conclusions + gaps_among(conclusions.drafts)


def _may_contradict_failures(cluster: Cluster) -> bool:
    """Return whether a cluster has a fact that `contradicted_clusters` judges."""
    if cluster.coordinator_store or cluster.failover_vote or cluster.session_replicas:
        return True
    rules = cluster.placement
    if rules is None:
        return False
    return any(pin.domain == "machine" for pin in rules.pins) or any(
        rule.domain == "machine" for rule in rules.affinities
    )


def _uncapped_minimums(context: BridgedContext, assumed: Iterable[AssumedDetail]) -> Iterator[Conclusion]:
    """Yield each Kafka cluster that has fewer replicas than a write needs, and a release that then refuses writes."""
    names = {detail.subject for detail in assumed if detail.condition == "fewer-insync-replicas"}
    for cluster in context.topology.clusters:
        if cluster.name not in names:
            continue
        old = [member for member in cluster.members if not Version(member.release).at_least(*CAPS_MINIMUM_FROM)]
        if old:
            yield Unchecked(f"the release of `{cluster.name}` refuses some writes", ALL_ENTRIES)
            message = phrase("minimum-not-capped", cluster=cluster.name, release=".".join(map(str, old[0].release)))
            later = ".".join(map(str, CAPS_MINIMUM_FROM))
            help_ = f"add brokers to `{cluster.name}`, lower `min_insync_replicas`, or run Kafka {later} or later"
            yield Draft("MOM816", context.topology.place.at_setting(old[0].location), message, help_)


def _lossy_clients(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield the services that lose the messages of a durable entry which names only their broker.

    Raises `TooLarge`.
    """
    from momlint.model.bridged.clients import ClientNames, Naming

    topology = context.topology
    names = ClientNames(context.outcomes.net)
    replicated = {node for cluster in topology.clusters if len(cluster.members) > 1 for node in cluster.nodes}
    drafts: dict[object, Draft] = {}
    for topic in topology.topics:
        if not topic.durable:
            continue
        for end in _unnamed_clients(topology, topic):
            options = (
                option for option in end.hop.options if option.direction == end.direction and not option.needs_failover
            )
            lossy = [option for option in options if option.durability.state == "lost" and not option.is_imposed]
            lossy = [option for option in lossy if end.hop.node in replicated or not option.needs_replicas]
            if not lossy or names.use(topic, end).naming is not Naming.REQUIRED:
                continue
            durability = lossy[0].durability
            location = durability.location or end.hop.location
            yield Violated("MOM820", [topic.name])
            message = phrase("unnamed-client-loses", topic=topic.name, client=end.name, why=durability.reason)
            help_ = f"{durability.advice}; or, if `durable` is for other services, list those in `{end.role}`"
            drafts.setdefault(location, _loss(topic, end.place.at_setting(location), message, help_))
    yield from drafts.values()


def _skipping_consumers(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield the services that start at the latest record when a covered failure moves them. Raises `TooLarge`."""
    from momlint.model.bridged.clients import ClientNames, Naming
    from momlint.prove.bridged.stores.routes import RouteFinder

    topology, net = context.topology, context.outcomes.net
    names, finder = ClientNames(net), RouteFinder(net)
    drafts: dict[object, Draft] = {}
    for ends in finder.ends(context.outcomes.listed.durable):
        topic = ends.requirement.topic
        if not ends.subscriber_standbys:
            continue
        for end in (*topic.clients, *_unnamed_clients(topology, topic)):
            option = next((option for option in end.hop.options if option.needs_failover), None)
            if (
                option is None
                or end.role != "subscribers"
                or not finder.standbys_of(end.broker, end.role, ends.tolerate)
            ):
                continue
            if end not in topic.clients and names.use(topic, end).naming is not Naming.REQUIRED:
                continue
            location = option.durability.location or end.hop.location
            yield Violated("MOM820", [topic.name])
            message = phrase("moved-client-skips", topic=topic.name, client=end.name, why=option.durability.reason)
            help_ = f"{option.durability.advice}; a group without offsets then reads all the records that a topic keeps"
            drafts.setdefault(location, _loss(topic, end.place.at_setting(location), message, help_))
    yield from drafts.values()


def _loss(topic: Topic, place: Place, message: str, help_: str) -> Draft:
    related = (RelatedDraft(topic.durable_place, "`durable` is required here"),)
    return Draft("MOM820", place, message, help_, related=related, data={"topic": topic.name})


def _unnamed_clients(topology: Topology, topic: Topic) -> Iterator[ClientEnd]:
    """Yield the services with options at the brokers that an entry lists, unless it lists them too."""
    roles: dict[ClientRole, set[int]] = {
        "publishers": {*topic.named_publishers},
        "subscribers": {*topic.named_subscribers},
    }
    for role, brokers in roles.items():
        number_of = {topology.brokers[broker].id: broker for broker in brokers}
        named = {end.name for end in topic.clients_in(role)}
        for hop in topology.client_hops:
            if hop.options and hop.node in number_of and hop.client not in named and not hop.is_observer:
                yield ClientEnd(role, topic.place.key, number_of[hop.node], hop)
