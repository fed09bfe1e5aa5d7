"""Adds up the conclusions of a bridged analysis into its `Outcome`, from which the linter decides the verdict.

The main question is which *properties* were checked. Take a file with one link, and one route with ``durable``:

    conclusion or input             the proof says
    the link                        loop freedom and duplicate freedom were checked
    Checked(required_routes=1)      delivery was checked
    Checked(durable_routes=1)       durability was checked
    Violated("MOM803", ["orders"])  `orders` fails, and durability was skipped, because that check left its route out

`forbidden_claims` and `survival_claims` summarise what the topology proves besides delivery. `declared_limits` lists
what the proof does not cover, for ``Not covered``, as far as that follows from the topology's keys.

A *claim* is a counted statement of the verdict, such as "2 durable routes survive the outage of any one link". A
`Limit` is something that the proof does not cover, and not a limit on time. The argument ``followed`` has the searches
if their queries count, and is None otherwise.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place, Proof, ProvedStatement, Summary
from momlint.findings.settings import Acknowledgement, Setting
from momlint.findings.verdict import AssumedDetail, EngineUse, Limit, Property, add_engine_use, counted_engine_use
from momlint.model.facts.backlogs import QUEUE_RULES
from momlint.model.facts.designed_stores import stored_subject
from momlint.model.facts.settings import NEEDED_OPTIONS
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolved import Topology
from momlint.model.topology.written_entries import topic_label
from momlint.prove.conclusions import Checked, CutShort, Disagreement, Ledger, Repeated, Unanswered, Undecided
from momlint.prove.exemptions import BrokerLosses
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.conclusions import Conclusion, Conclusions, Gap
from momlint.rules.interface import Outcome
from momlint.rules.wording import level_scopes, tolerated_loss

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology
    from momlint.model.topology.resolved import Topic
    from momlint.prove.bridged.loops.search import Outcomes


_CUT_SHORT: Final = "The count of {code} may be cut short, because momlint limits the findings of one kind."

#: What a publisher must do for its messages to last. A Kafka cluster has an assumption of its own for that.
_LASTING = {
    "mqtt": "durable-sessions",
    "amqp": "persistent-messages",
    "jms": "persistent-messages",
    "nats": "jetstream-clients",
}
_WRITABLE = ProvedStatement(
    "required topic, queue or stream stays writable", "required topics, queues or streams stay writable"
)
FORBIDDEN = ProvedStatement(
    "forbidden route carries no message", "forbidden routes carry no message", is_in_entries=True
)


@dataclass(frozen=True)
class Results:
    """What the stages of one analysis have returned."""

    conclusions: Conclusions
    #: The searches, unless the topology has no messages to follow.
    searches: Outcomes | None = None
    #: Whether they have followed all messages without a disagreement. Only then do their queries count.
    is_followed: bool = False
    #: Whether a trial has ended at a loop.
    is_stopped: bool = False

    @property
    def followed(self) -> Outcomes | None:
        """Return the searches, if their queries count."""
        return self.searches if self.is_followed else None


def outcome_of(context: BridgedContext, results: Results) -> Outcome:
    """Return the counts and the proof, with the findings about the queries that have no answer."""
    topology, conclusions = context.topology, results.conclusions
    if results.searches is not None:
        conclusions += left_open(results.searches)
    # Several service levels can leave the same query unanswered. It gets one finding.
    repeated = Counter(repeat.query for repeat in conclusions.of(Repeated))
    unanswered = [*(Counter(conclusions.of(Unanswered)) - repeated).elements()]
    summary = Summary(
        brokers=len(topology.brokers),
        links=len(topology.links),
        colours=len(topology.colours) if topology.colours_declared else 0,
        topics=len(topology.topics),
        undecided=len(unanswered),
    )
    drafts = [_undecided_finding(topology.place, query) for query in unanswered]
    drafts += (_disagreement_finding(topology.place, query) for query in conclusions.of(Disagreement))
    return Outcome(summary, _proof(context, conclusions, results.followed), drafts, is_stopped=results.is_stopped)


def left_open(searches: Outcomes) -> Iterator[Conclusion]:
    """Yield what the searches have given up on: single queries, and the requirements that exceeded their own limit."""
    for subject, why in searches.queries.undecided:
        yield Unanswered(subject, why)
    for key, seconds in searches.limits.overdue.items():
        why = phrase("search-timeout", seconds=seconds)
        yield Undecided(why, [key])
        if key not in searches.limits.represented:
            yield Unanswered(phrase("requirement-key-check", key=key), why)


def _proof(context: BridgedContext, conclusions: Conclusions, followed: Outcomes | None) -> Proof:
    topology, ledger, total = context.topology, conclusions.ledger(), _total(conclusions.of(Checked))
    # Bindings are not requirements, but one that a topology file lists must not miss a declared publication.
    counts_bindings = context.loaded.configuration is None and total.has_missed_message
    has_subscriptions = bool(topology.links) and any(
        counts_bindings or not interest.local for interest in topology.subscriptions or ()
    )
    scopes = level_scopes(topology) if followed is not None else ()
    has_tolerant_level = any(scope.survives for scope in scopes) and bool(tolerated_loss(topology))
    properties = _checked_properties(
        topology, total, has_subscriptions=has_subscriptions, has_tolerant_level=has_tolerant_level
    )

    assumed = conclusions.assumed
    if Property.DELIVERY in properties and needs_first_connection(topology):
        assumed.add("first-connection")
    restarting = context.restarting_keys
    survivors = survival_claims(
        topology,
        total.durable_routes,
        total.writable_stores,
        has_restarts=0 < len(restarting) == len(context.durable_keys),
    )
    limits = declared_limits(
        topology,
        properties,
        has_writable_stores=bool(total.writable_stores),
        has_restarts=bool(total.durable_routes and restarting),
    )

    asked = total.specifications + (followed.queries.asked if followed is not None else 0)
    confirmed = total.confirmed_specifications + (followed.queries.confirmed if followed is not None else 0)
    by_nusmv = total.confirmed_specifications if context.request.engine == "nusmv" else 0
    engines = {"graph": True, "smt": confirmed - by_nusmv, "ctl": total.specifications, "nusmv": by_nusmv}
    return Proof(
        # What was checked.
        checked=frozenset(properties),
        skipped=frozenset(_skipped(topology, conclusions, total, ledger)).intersection(properties),
        claims=forbidden_claims(topology) | survivors,
        requirements=ledger.records(context.loaded),
        acknowledgements=frozenset(conclusions.of(Acknowledgement)),
        bridged=int(bool(topology.links)),
        with_subscriptions=int(has_subscriptions),
        with_delivery=int(has_subscriptions or bool(topology.links and total.required_routes)),
        required_routes=total.required_routes,
        slowest_ms=total.slowest_ms,
        scenarios=total.scenarios,
        domain_outages=dict(total.domain_outages),
        service_levels=scopes,
        specifications=total.specifications,
        # Which engines checked it.
        engines=tuple(engine for engine, is_used in engines.items() if is_used),
        engine_uses=_engine_uses(properties, followed, context.request.engine, total),
        questions=asked,
        decided_twice=confirmed,
        unconfirmed=tuple(followed.queries.left_out) if followed is not None else (),
        # What it assumes.
        assumed=dict.fromkeys(sorted(assumed), 0),
        assumed_details=frozenset(conclusions.of(AssumedDetail)),
        settings=frozenset(conclusions.of(Setting)),
        # What it leaves out.
        of_declared_topics=frozenset(_of_declared_topics(topology, conclusions, total, followed)),
        allowing_duplicates=keys_allowing_duplicates(context.loaded),
        exempt_routes=ledger.exempt.total(),
        exemptions=tuple(ledger.exemptions),
        limits=frozenset((*conclusions.of(Limit), *limits)),
        gaps=tuple(context.loaded.problem(gap.draft) for gap in conclusions.of(Gap)),
        bounds=tuple(sorted({_CUT_SHORT.format(code=rule.code) for rule in conclusions.of(CutShort)})),
    )


def _total(parts: Sequence[Checked]) -> Checked:
    domain_outages: Counter[str] = Counter()
    for part in parts:
        domain_outages.update(part.domain_outages)
    return Checked(
        required_routes=sum(part.required_routes for part in parts),
        durable_routes=sum(part.durable_routes for part in parts),
        writable_stores=sum(part.writable_stores for part in parts),
        scenarios=sum(part.scenarios for part in parts),
        specifications=sum(part.specifications for part in parts),
        confirmed_specifications=sum(part.confirmed_specifications for part in parts),
        slowest_ms=max([0.0, *(part.slowest_ms for part in parts)]),
        domain_outages=domain_outages,
        has_missed_message=any(part.has_missed_message for part in parts),
        has_uncounted_backlog=any(part.has_uncounted_backlog for part in parts),
    )


def _checked_properties(
    topology: Topology, total: Checked, *, has_subscriptions: bool, has_tolerant_level: bool
) -> list[Property]:
    has_routes = has_subscriptions or total.required_routes
    # The loss of a machine or zone counts only if a route must survive it. Each entry may have `tolerate: none`.
    has_failures = total.scenarios or any(total.domain_outages.values()) or has_tolerant_level
    has_budget = any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics)
    checked = {
        Property.LOOP_FREEDOM: topology.links,
        Property.DUPLICATE_FREEDOM: topology.links,
        Property.DELIVERY: has_routes,
        Property.DURABILITY: total.durable_routes,
        Property.FORBIDDEN_DELIVERY: forbidden_claims(topology),
        Property.FAULT_TOLERANCE: has_failures and has_routes,
        Property.BUDGETS: total.required_routes and has_budget,
        Property.SPECIFICATIONS: total.specifications,
    }
    return [name for name, is_checked in checked.items() if is_checked]


def _skipped(topology: Topology, conclusions: Conclusions, total: Checked, ledger: Ledger) -> Iterator[Property]:
    """Yield the properties whose search has left out some messages, because those have another fault."""
    if conclusions.has_error("MOM801", "MOM807"):
        yield Property.DUPLICATE_FREEDOM  # The search leaves out the duplicates over the links of a loop.
    if total.has_uncounted_backlog:
        yield Property.DURABILITY
    # The later checks skip a route that does not deliver.
    if conclusions.has_error("MOM803"):
        yield Property.FAULT_TOLERANCE
    for topic in topology.topics:
        is_undelivered = ledger.violates(topic.name, "MOM803")
        if is_undelivered and topic.durable:
            yield Property.DURABILITY
        has_budget = topic.has_latency_budget or topic.max_hops is not None
        if has_budget and (is_undelivered or ledger.violates(topic.name, "MOM502")):
            yield Property.BUDGETS


def _of_declared_topics(
    topology: Topology, conclusions: Conclusions, total: Checked, followed: Outcomes | None
) -> Iterator[Property]:
    """Yield the properties that were checked only for the declared messages."""
    if followed is None or not followed.net.omits_topics:
        return
    if topology.links:
        yield Property.DUPLICATE_FREEDOM
        if topology.publications is not None or Limit("undeclared-loops") in conclusions.of(Limit):
            yield Property.LOOP_FREEDOM
    if total.specifications:
        yield Property.SPECIFICATIONS


def _engine_uses(
    checked: Iterable[Property], followed: Outcomes | None, engine: str, total: Checked
) -> dict[Property, EngineUse]:
    """Return the engines that answered the queries of each checked property."""
    specifications, confirmed = total.specifications, total.confirmed_specifications
    recorded = dict(followed.queries.engine_uses) if followed is not None else {}
    by_graph = EngineUse(("graph",))
    # Each failure scenario repeats the queries of delivery.
    add_engine_use(recorded, [Property.FAULT_TOLERANCE], recorded.get(Property.DELIVERY, by_graph))
    if engine == "nusmv":
        in_colours = EngineUse(("ctl", "nusmv") if confirmed else ("ctl",))
    else:
        engines = ("ctl", "smt") if confirmed else ("ctl",)
        in_colours = counted_engine_use(engines, solved=confirmed, asked=specifications)
    add_engine_use(recorded, [Property.SPECIFICATIONS], in_colours)
    if followed is not None:
        for name, work in sorted(followed.queries.trusted):
            recorded[name] = recorded.get(name, by_graph).trusting(work)
    return {name: recorded.get(name, by_graph) for name in checked}


def _undecided_finding(place: Place, query: Unanswered) -> Draft:
    message = phrase("undecided", subject=query.subject, why=query.why)
    return Draft("MOM901", place, message, help=_help(query.subject, query.why))


def _disagreement_finding(place: Place, query: Disagreement) -> Draft:
    message = phrase("engines-disagree", subject=query.subject, details=query.details)
    help_ = "this is a bug in momlint; please report it with the topology and this message"
    return Draft("MOM902", place, message, help=help_)


def _help(subject: str, why: str) -> str:
    """Return the help line for an undecided query."""
    from momlint.prove.bridged.loops.shards import TOO_MANY

    if why == TOO_MANY:
        return "topic rewrites in a cycle create too many topics; narrow the filters of those links"
    if reason_of(why) == "spec-topic-grows":
        return "remove the loop that rewrites the topic (MOM807), or restrict the specification to other topics"
    if reason_of(why) == "search-too-large":
        # A longer time limit does not change the size limits.
        if reason_of(subject) == "tolerance-check":
            return "lower `failures.tolerate` or narrow it with `among`; with `--engine graph`, try the default engine"
        return "fix any loop first, or narrow the filters and topics that the check covers"
    return "raise the time limit with `--timeout`"


def forbidden_claims(topology: Topology) -> dict[ProvedStatement, int]:
    """Count the routes that ``never`` forbids."""
    forbidden = sum(topic.forbidden_routes for topic in topology.topics)
    return {FORBIDDEN: forbidden} if forbidden else {}


def keys_allowing_duplicates(loaded: LoadedTopology) -> frozenset[str]:
    """Return the keys of the written entries whose subscribers accept several copies."""
    assert loaded.topology is not None
    keys = set()
    for topic in loaded.topology.topics:
        if topic.allows_duplicates:
            keys.add(topic_label(loaded.origins.written(topic.place), topic.name))
    return frozenset(keys)


def survival_claims(
    topology: Topology, durable_routes: int, writable_stores: int, *, has_restarts: bool
) -> dict[ProvedStatement, int]:
    """Count the routes and stores that survive."""
    claims = {_durable(topology, has_restarts=has_restarts): durable_routes} if durable_routes else {}
    if writable_stores:
        # Only a declared cluster tells which entry needs each store.
        is_in_entries = all(cluster.is_designed for cluster in topology.clusters) and not topology.subscriptions
        claims[_WRITABLE._replace(is_in_entries=is_in_entries)] = writable_stores
    return claims


def _durable(topology: Topology, *, has_restarts: bool) -> ProvedStatement:
    """Describe what the durable routes survive, with the conditions of the products that they use."""
    conditions = sorted({_LASTING[protocol] for protocol in _unknown_publishers(topology) if protocol in _LASTING})
    if has_restarts:
        event = "the restart of any one broker"
        event += ", also during the outage of a link" if topology.links else ""
    else:
        event = "the outage of any one link"
        if not topology.may_lose_brokers:  # Otherwise the scope and the limits say what may fail.
            conditions.append("brokers-stay-up")
    # With links, a limit says that nothing sizes the queues.
    if not topology.links and any(topic.durable and not topic.max_outage for topic in topology.topics):
        conditions.append("records-kept" if topology.syntax_facts.has_topic_logs else "queues-have-room")
    singular, plural = f"durable route survives {event}", f"durable routes survive {event}"
    if not (topology.links or has_restarts):
        singular, plural = "durable route needs no link", "durable routes need no link"
    return ProvedStatement(singular, plural, tuple(conditions), is_in_entries=True)


def needs_first_connection(topology: Topology) -> bool:
    """Return whether a reader could take a proof to cover the messages that are sent right after the first start."""
    if topology.product in QUEUE_RULES:
        return bool(topology.links or topology.clusters)
    return bool(topology.links) and any(topic.durable for topic in topology.topics)


def _unknown_publishers(topology: Topology) -> set[str]:
    """Return the protocols of the durable entries' publishers whose options momlint does not read."""
    protocol_at = {}
    for cluster in topology.clusters:
        protocol = "amqp" if "persistent-messages" in cluster.assumes else cluster.advertises_to
        protocol_at.update(dict.fromkeys(cluster.nodes, protocol))
    protocols: set[str] = set()
    for topic in (topic for topic in topology.topics if topic.durable):
        brokers = (topology.brokers[broker].id for broker in topic.named_publishers)
        protocols.update(protocol_at.get(broker) or topology.syntax for broker in brokers)
        clients = (end.hop.protocol for end in topic.clients_in("publishers"))
        protocols.update(protocol for protocol in clients if (protocol, "writes") not in NEEDED_OPTIONS)
    return protocols


def declared_limits(
    topology: Topology, checked: Collection[Property], *, has_writable_stores: bool, has_restarts: bool
) -> Iterator[Limit]:
    """Yield the limits of the `checked` properties. A check adds those of its own search to its context.

    The two flags say whether the verdict claims that stores stay writable, and that messages survive restarts.
    """
    if Property.FAULT_TOLERANCE in checked and _requires_transient_delivery(topology):
        yield Limit("messages-during-failover")
    if any(topic.durable for topic in topology.topics) and _may_lose_whole_broker(topology):
        yield Limit("lost-broker")
    # Even a route within one broker needs a link for the copy at its standby.
    if (Property.DURABILITY in checked or topology.takeover_places) and _has_outage_of_any_length(topology):
        yield Limit(_outage_length(topology))
    has_max_outage = Property.DURABILITY in checked and any(topic.max_outage for topic in topology.topics)
    if has_max_outage and Property.FAULT_TOLERANCE in checked:
        yield Limit("outage-length-in-failures")
    if any(topic.durable and topic.routes for topic in topology.topics) and _may_have_quorum_queues(topology):
        yield Limit("delivery-limit")
    if _forbids_stored_subject(topology):
        yield Limit("never-through-jetstream")
    if narrowed := {link.shown_id for link in topology.links if link.is_narrowed}:
        yield Limit("narrowed-links", tuple(sorted(narrowed)))
    if Property.SPECIFICATIONS in checked:
        yield from _limits_of_specifications(topology)
    if Property.FAULT_TOLERANCE in checked and _has_subscriptions_beside_stores(topology):
        yield Limit("stores-of-subscriptions")
    may_lose_server = Property.FAULT_TOLERANCE in checked and topology.may_lose_brokers
    has_smaller_cluster = may_lose_server and _has_several_servers(topology)
    if has_smaller_cluster:
        yield Limit("load-after-failure")
    if has_writable_stores or has_smaller_cluster or _has_designed_cluster(topology):
        yield Limit("network-partitions")
    if has_restarts and topology.may_lose_brokers:
        yield Limit("restarts-in-failures")
    if Property.FAULT_TOLERANCE in checked and _may_lose_unchecked_targets(topology):
        yield Limit("failed-targets")


def _has_several_servers(topology: Topology) -> bool:
    """Return whether a cluster has several servers. Links with ``kind: route`` form such a cluster too."""
    has_routes = any(link.kind == "route" for link in topology.links)
    return has_routes or any(len(cluster.members) > 1 for cluster in topology.clusters)


def _has_designed_cluster(topology: Topology) -> bool:
    """Return whether a design has a cluster as one broker, so that no connection inside it fails."""
    has_inner_routes = any(link.kind == "route" and link.wiring.spans == () for link in topology.links)
    return has_inner_routes or any(cluster.is_designed for cluster in topology.clusters)


def _has_outage_of_any_length(topology: Topology) -> bool:
    """Return whether a ``durable`` entry without ``max_outage`` may cross a link."""
    if not topology.links:
        return False
    moving = set(topology.with_hosted(topology.takeover_places))
    for topic in topology.topics:
        if topic.durable and topic.max_outage is None and topic.routes:
            homes = {*topic.publishers, *topic.subscribers, *(queue.broker for queue in topic.queues)}
            if not (homes.isdisjoint(moving) and _stays_at_one_broker(topology, topic)):
                return True
    return False


def _may_have_quorum_queues(topology: Topology) -> bool:
    """Return whether a topology designs RabbitMQ brokers, or deploys one with a quorum queue."""
    if topology.clustering.limits_deliveries:
        return True
    has_exchanges = topology.syntax_facts.has_exchanges
    deployed = (cluster for cluster in topology.clusters if has_exchanges or "persistent-messages" in cluster.assumes)
    return any(store.is_majority and store.name for cluster in deployed for store in cluster.stores)


def _stays_at_one_broker(topology: Topology, topic: Topic) -> bool:
    """Return whether one broker has all the clients of an entry, and also its stream if it has one."""
    consumers = [queue.inlet.consumer for queue in topic.queues if queue.inlet.consumer]
    if len(consumers) == len(topic.queues) == 1 and not topic.subscribers:
        publishers = {topology.brokers[broker].id for broker in topic.publishers}
        return consumers[0].reads_own_origins and publishers <= {*consumers[0].servers}
    brokers = {*topic.publishers, *topic.subscribers}
    if len(brokers) != 1 or topic.queues or topic.clients or topic.arrives_as:
        return False
    stored = stored_subject(topology.entry_stores.get(topic.name, ()))
    if stored is None:
        return True
    name = topology.brokers[brokers.pop()].id
    return all(tuple(origin.brokers) == (name,) for origin in stored.origins)


def _forbids_stored_subject(topology: Topology) -> bool:
    """Return whether a JetStream stream may hold a subject with ``never``.

    A client asks for stored messages on the subjects of JetStream's API, and gets them on its own inbox. A link that
    blocks the stored subject passes both.
    """
    if not topology.syntax_facts.has_streams or not topology.links:
        return False
    forbidden = [topic.filter for topic in topology.topics if topic.forbids]
    if not forbidden:
        return False
    deployed = topology.streams.values()
    filters = (entry for link in topology.links for entry in link.filters or ())
    if deployed and (
        any(entry.strip or entry.add for entry in filters) or not all(each.is_certain for each in deployed)
    ):
        return True
    from momlint.model.topology.covering import TopicIndex

    subjects = {subject for stream in deployed for subject in stream.subjects}
    if topology.forwarding.backlog == "absent" and not topology.clusters:
        # Such a design plans no streams, but its `durable` entries need some.
        subjects.update(topic.filter for topic in topology.topics if topic.durable)
    for stores in topology.entry_stores.values():
        if (stored := stored_subject(stores)) is not None:
            subjects.add(stored.subject)
    index = TopicIndex(sorted(subjects), "nats")
    return any(index.overlapping(subject) for subject in forbidden)


def _outage_length(topology: Topology) -> str:
    """Return the name of the limit for ``durable`` without ``max_outage``. It gives the product's default if it can."""
    if topology.syntax_facts.has_topic_logs:
        return "outage-length-kafka"
    stores = (cluster.subscriber_store for cluster in topology.clusters)
    products = {topology.product, *(store.limits.product for store in stores if store and store.limits)}
    limits = (rules.outage_limit for product, rules in QUEUE_RULES.items() if product in products)
    return next(filter(None, limits), "outage-length")


def _limits_of_specifications(topology: Topology) -> Iterator[Limit]:
    tolerate = topology.tolerate
    if tolerate is not None and (tolerate.brokers or tolerate.groups or (tolerate.links and tolerate.unprotected)):
        yield Limit("specification-goals")
    if topology.has_choices:
        yield Limit("picks-in-specifications")
    if any(link.deduplicated for link in topology.links):
        yield Limit("deduplication-in-specifications")
    if topology.tolerate is not None and topology.tolerate.domain_counts:
        yield Limit("specifications-in-domains", tuple(topology.tolerate.domain_counts))


def _may_lose_whole_broker(topology: Topology) -> bool:
    """Return whether a declared failure stops a plain broker, or all members of a cluster."""
    losses, shared = BrokerLosses(topology), ClusterMembership(topology.brokers, topology.clusters).peers
    for number in range(len(topology.brokers)):
        others = shared.get(number, ()) if topology.clustering.has_interchangeable_servers else ()
        if losses.may_lose(number, *others):
            return True
    return False


def _may_lose_unchecked_targets(topology: Topology) -> bool:
    """Return whether a tolerated failure stops a broker with all its ``takeover`` targets, unreported by MOM409.

    Beside a deployed cluster, that rule checks only the colours, because clients may move to another of its servers.
    """
    if not any(len(cluster.members) > 1 and not cluster.is_designed for cluster in topology.clusters):
        return False
    losses, peers = BrokerLosses(topology), ClusterMembership(topology.brokers, topology.clusters).peers
    for failed in topology.takeover_places:
        for _, targets in topology.takeover[failed].by_noun():
            if targets and losses.tolerated(topology.tolerate, (failed, *targets, *peers.get(failed, ()))) is not None:
                return True
    return False


def _has_subscriptions_beside_stores(topology: Topology) -> bool:
    """Return whether ``subscriptions`` may depend on a deployed store, which only ``topics`` can require."""
    has_stores = any(cluster.stores and not cluster.is_designed for cluster in topology.clusters)
    return has_stores and _has_subscriptions(topology)


def _has_subscriptions(topology: Topology) -> bool:
    return any(not interest.local for interest in topology.subscriptions or ())


def _requires_transient_delivery(topology: Topology) -> bool:
    """Return whether the topology requires some delivery without ``durable``."""
    if _has_subscriptions(topology):
        return True
    # An entry without publishers has no routes of its own. It gets the messages of other entries.
    return any((topic.routes or topic.subscribers) and not topic.durable for topic in topology.topics)
