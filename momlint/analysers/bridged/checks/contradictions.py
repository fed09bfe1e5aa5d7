"""MOM816 and MOM820: withholds a proof whose assumption about clients, releases or failures the input contradicts.

For example, a proof assumes that all producers wait for acknowledgements, but one service sets ``acks=0``. Most other
assumptions apply only where the input is silent. `momlint.report.premises` classifies every assumption.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Draft, Place, RelatedDraft
from momlint.findings.verdict import ClientRole
from momlint.model.facts.designed_stores import CAPS_MINIMUM_FROM
from momlint.model.facts.stores import Cluster
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the contradictions. A client's is an error, and any other makes the result incomplete."""
    if context.topology.forwarding.has_leaf_nodes or any(link.wiring.leads_to_hub for link in context.topology.links):
        from momlint.analysers.bridged.checks import leaf_clusters

        yield from leaf_clusters.find(context)
    if context.verdict is None:
        return
    drafts = [*_uncapped_minimums(context)]
    if context.durable_keys and any(hop.options for hop in context.topology.client_hops):
        drafts += context.ask(phrase("client-check"), partial(_lossy_clients, context), context.durable_keys) or ()
        if context.topology.takeover:
            drafts += (
                context.ask(phrase("client-check"), partial(_skipping_consumers, context), context.durable_keys) or ()
            )
    if any(map(_may_contradict_failures, context.topology.clusters)):
        from momlint.analysers.bridged.checks.failure_premises import contradicted_clusters

        drafts += context.ask(phrase("store-check"), partial(contradicted_clusters, context), None) or ()
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    yield from drafts


def _may_contradict_failures(cluster: Cluster) -> bool:
    """Return whether a cluster has a fact that `failure_premises` judges."""
    if cluster.coordinator_store or cluster.failover_vote or cluster.session_replicas:
        return True
    rules = cluster.placement
    if rules is None:
        return False
    return any(pin.domain == "machine" for pin in rules.pins) or any(
        rule.domain == "machine" for rule in rules.affinities
    )


def _uncapped_minimums(context: BridgedContext) -> Iterator[Draft]:
    """Yield each Kafka cluster that has fewer replicas than a write needs, and a release that then refuses writes."""
    names = {detail.subject for detail in context.assumed_details if detail.condition == "fewer-insync-replicas"}
    for cluster in context.topology.clusters:
        if cluster.name not in names:
            continue
        old = [member for member in cluster.members if not Version(member.release).at_least(*CAPS_MINIMUM_FROM)]
        if old:
            context.ledger.leave_unchecked(f"the release of `{cluster.name}` refuses some writes")
            message = phrase("minimum-not-capped", cluster=cluster.name, release=".".join(map(str, old[0].release)))
            later = ".".join(map(str, CAPS_MINIMUM_FROM))
            help_ = f"add brokers to `{cluster.name}`, lower `min_insync_replicas`, or run Kafka {later} or later"
            yield Draft("MOM816", context.topology.place.at_setting(old[0].location), message, help_)


def _lossy_clients(context: BridgedContext) -> list[Draft]:
    """Return the services that lose the messages of a durable entry which names only their broker.

    Raises `TooLarge`.
    """
    from momlint.analysers.bridged.model.client_names import ClientNames, Naming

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
            context.ledger.violate("MOM820", [topic.name])
            message = phrase("unnamed-client-loses", topic=topic.name, client=end.name, why=durability.reason)
            help_ = f"{durability.advice}; or, if `durable` is for other services, list those in `{end.role}`"
            drafts.setdefault(location, _loss(topic, end.place.at_setting(location), message, help_))
    return [*drafts.values()]


def _skipping_consumers(context: BridgedContext) -> list[Draft]:
    """Return the services that start at the latest record when a covered failure moves them. Raises `TooLarge`."""
    from momlint.analysers.bridged.model.client_names import ClientNames, Naming
    from momlint.analysers.bridged.storage.route_ends import RouteFinder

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
            context.ledger.violate("MOM820", [topic.name])
            message = phrase("moved-client-skips", topic=topic.name, client=end.name, why=option.durability.reason)
            help_ = f"{option.durability.advice}; a group without offsets then reads all the records that a topic keeps"
            drafts.setdefault(location, _loss(topic, end.place.at_setting(location), message, help_))
    return [*drafts.values()]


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
