"""The reference for bridged topologies: says which requirements a file breaks.

It reads the long form, in which brokers are a mapping, each link has an ``id``, and no selector occurs. It imports
nothing from momlint. `bridged_topics` defines filters, `bridged_flow` defines what links do with a message, and
`bridged_outages` defines ``durable``. `bridged_backlogs` adds the limits of queues.
"""

import copy as copying
from collections import defaultdict
from functools import cached_property, partial
from itertools import combinations, product
from typing import NamedTuple

from tests.reference.bridged_backlogs import Queues, floods, overflows
from tests.reference.bridged_connections import with_separate_bridges
from tests.reference.bridged_flow import MAX_GROWTH, TooLarge, connection_of, ends_of, exact, first_up, networks_of
from tests.reference.bridged_outages import empty_standbys, losses_in_outages
from tests.reference.bridged_rules import is_measured, outside_brokers, selected_keys
from tests.reference.bridged_specs import Specification
from tests.reference.bridged_topics import (
    OTHER,
    Filter,
    Renaming,
    example_topics,
    link_filters,
    topics_with_empty_levels,
)

ROLES = "publishers", "subscribers"
SHORT_FORMS = {"none": {}, "single-link": {"links": 1}, "single-broker": {"brokers": 1}}
#: The reference tries every failure with each combination of addresses, and gives up beyond this many combinations.
MAX_PLACES = 729
#: The most messages, counted in each state, for which every order of arrival is tried. More take minutes.
MAX_RACES = 10_000
#: The kinds of fault that are warnings. All kinds withhold the proof.
WARNINGS = frozenset({"duplicate", "partial-loss", "core-cut", "standby-leak", "standby-escape"})
WARNINGS |= {"fragile-specification", "undeclared-loop", "unknown-durability", "flooded"}


class Fault(NamedTuple):
    """A broken requirement, with an example.

    | Kind | Meaning |
    |---|---|
    | loss | A required message can miss its subscriber, although links lead there |
    | partial-loss | A subscription misses topics that it only has in common with a publication |
    | cut | A failure leaves a required route no chain of links |
    | core-cut | The same for an unprotected end that still reaches a protected broker that relays |
    | stranded | A broker fails together with all its failover targets |
    | loop, duplicate, leak, budget | A copy circles, arrives twice, reaches a forbidden broker or arrives late |
    | not-durable | A ``durable`` route loses a message in the outage of one connection, or in a full queue |
    | also-not-durable | The same for a route that already has a loss under some pick or order |
    | unknown-durability | It does so unless a link of unknown durability or room keeps the message |
    | flooded | Such a route shares a queue with the copies of a loop, and that queue is not unlimited |
    | empty-standby | The subscribers of such a route fail over to a broker that lacks its earlier messages |
    | standby-leak | A copy reaches a forbidden broker if one connection moves, although no checked failure moves it |
    | escape, standby-escape | The same two for a broker that ``stays-within`` does not allow, or a client there |
    | detour | A copy that a subscriber may keep exceeds ``hops-within`` |
    | interruption | A route of ``survives`` loses a message in normal operation, or in a failure of that rule |
    | specification | A specification is false in normal operation or in a colour |
    | fragile-specification | A specification is false only in a tolerated failure that has no colour |
    | undeclared-loop | A copy can circle if any broker publishes any topic |
    """

    kind: str
    #: The key of the entry of ``topics`` that states the requirement, if there is one.
    entry: str | None = None
    failed: tuple = ()
    publisher: str = ""
    topic: str = ""
    broker: str = ""
    #: For a loop or a duplicate, the keys of the entries whose subscribers get the copies and refuse them.
    readers: frozenset = frozenset()


class Client(NamedTuple):
    """A publisher or subscriber. `key` names its entry of ``topics``, and is None for an item of a list."""

    home: str
    filter: Filter
    key: str | None = None
    has_prefix: bool = True
    is_local: bool = False


class Requirement(NamedTuple):
    """A topic that must travel from a publisher to a subscriber."""

    publisher: Client
    subscriber: Client
    topic: str
    #: The topic must arrive as it was published. Otherwise, any name that the subscriber matches will do.
    keeps_name: bool = False
    loss: str = "loss"

    def fault(self, kind, failed, broker):
        return Fault(kind, self.subscriber.key, failed, self.publisher.home, self.topic, broker)


def faults_of(document):
    """Yield the faults of a topology, those of normal operation first."""
    reference = Reference(document)
    yield from reference.faults()
    yield from reference.fragile_specifications()
    yield from reference.undeclared_loops()


def as_list(value):
    return value if isinstance(value, list) else [value]


class Reference:
    """The clients, requirements and failures of one topology."""

    def __init__(self, document):
        self.document = document = with_separate_bridges(document)
        self.syntax = document["routing"].get("syntax", "mqtt")
        self.entries = document.get("topics", {})
        self.failures = document.get("failures", {})
        self.rules = document.get("rules", {})
        self._levels = {}
        self.specifications = [*map(Specification, document.get("specs", ()))]
        self.publishers = self._clients("publishers", "publications")
        self.subscribers = self._clients("subscribers", "subscriptions")
        self.link_filters = [item for link in document["links"] for item in link_filters(link, self.syntax) or ()]
        self.renamings = {item.renaming for item in self.link_filters} - {None, Renaming()}
        self.declares_publishers = bool(self.publishers)
        self.topics = self._example_topics()
        if not self.declares_publishers:
            # Any broker may then publish any topic.
            self.publishers = [Client(origin, None, has_prefix=False) for origin in document["brokers"]]
        #: The messages of an external broker can serve a subscription. They are checked only if the file declares them.
        self.checked_publishers = [
            publisher
            for publisher in self.publishers
            if self.declares_publishers or not document["brokers"][publisher.home].get("external")
        ]
        self.network_of = networks_of(document)
        self.normal = Scenario(self, frozenset())

    def filter_of(self, key):
        return Filter(self.entries[key].get("topic", key), self.syntax, self.syntax)

    def _clients(self, role, section):
        clients = []
        for key, entry in self.entries.items():
            pattern = self.filter_of(key)
            if role == "subscribers" and "arrives_as" in entry:
                pattern = pattern._replace(text=entry["arrives_as"])
            clients += [Client(broker, pattern, key) for broker in entry.get(role, ())]
        for item in self.document.get(section, ()):
            pattern = Filter(item["filter"], item.get("syntax", self.syntax), self.syntax)
            clients.append(Client(item["at"], pattern, None, "syntax" not in item, item.get("local", False)))
        return clients

    def _example_topics(self):
        filters = {client.filter for client in self.publishers + self.subscribers}
        filters |= {item.filter for item in self.link_filters} | set(map(self.filter_of, self.entries))
        filters |= {Filter(spec.filter, self.syntax, self.syntax) for spec in self.specifications if spec.filter}
        prefixes = {broker["prefix"] for broker in self.document["brokers"].values() if "prefix" in broker}
        renamings = self.renamings | {Renaming(add=prefix) for prefix in prefixes}
        renamings |= {Renaming(strip=prefix) for prefix in prefixes}
        topics = example_topics(filters, renamings, self.syntax)
        # These show a loop that strips a prefix in every round.
        topics += sorted({renaming.strip * MAX_GROWTH + OTHER for renaming in self.renamings if renaming.strip})
        if self.syntax in ("mqtt", "amqp"):
            topics += topics_with_empty_levels(filters, self.renamings, self.syntax)
        # Brokers reserve the topics that start with a dollar, so those count only if the file names one.
        if any(topic.startswith("$") for topic in topics):
            topics += [f"${topic}" for topic in topics if topic.startswith(OTHER)]
        return topics

    @cached_property
    def messages(self):
        """Map each publisher to the topics that it may publish, as it names them before its broker adds a prefix."""
        messages = {}
        for publisher in self.publishers:
            pattern = publisher.filter
            messages[publisher] = [topic for topic in self.topics if pattern is None or pattern.matches(topic)]
        return messages

    def entry_of(self, client):
        return self.entries.get(client.key, {})

    def forbidden_by(self, key):
        entry = self.entries.get(key, {})
        return {*entry.get("never", ())} | {*entry.get("never_others", ())} - {*entry.get("subscribers", ())}

    # What is required

    @cached_property
    def requirements(self):
        if not self.declares_publishers:
            return []
        requirements = []
        for publisher, subscriber in product(self.publishers, self.subscribers):
            topics = self.messages[publisher]
            if publisher.key is not None and publisher.key == subscriber.key:
                # A route within one broker is required like any other. A split takeover can pull its ends apart.
                keeps_name = "arrives_as" not in self.entry_of(publisher)
                requirements += [Requirement(publisher, subscriber, topic, keeps_name) for topic in topics]
                continue
            if not self._counts_for(publisher, subscriber):
                continue
            # A delivery that `never` forbids is not shared.
            topics = [topic for topic in topics if not self.is_forbidden(publisher, topic, subscriber.home)]
            is_renamed = "arrives_as" in self.entry_of(subscriber)
            if self._is_subscription(subscriber) or (publisher.key is None and not is_renamed):
                requirements += self._subscribed(publisher, subscriber, topics)
            elif not is_renamed and self._shares(self.entry_of(publisher), subscriber):
                common = filter(subscriber.filter.matches, topics)
                requirements += [Requirement(publisher, subscriber, topic, keeps_name=True) for topic in common]
        return requirements

    def _only_forbids(self, key):
        return bool(self.forbidden_by(key)) and not self.entries[key].get("subscribers")

    def _counts_for(self, publisher, subscriber):
        """Return False for the publisher of an entry that only forbids, if its topics have other publishers.

        It still counts for a subscriber who wants more than those topics.
        """
        if not self._only_forbids(publisher.key):
            return True
        own = {*self.entry_of(publisher)["publishers"]}
        alike = (other for other in self.publishers if other.key is not None and other.filter == publisher.filter)
        if all(other.home in own or self._only_forbids(other.key) for other in alike):
            return True
        return not all(map(publisher.filter.matches, filter(subscriber.filter.matches, self.topics)))

    def _shares(self, entry, subscriber):
        """Return whether an entry shares its publishers with the subscriber of another."""
        other = self.entry_of(subscriber)
        # A route that the entry has itself counts only there, unless the other entry asks for more or has no route.
        asks_for_more = "publishers" not in other or "max_hops" in other or "max_latency_ms" in other
        asks_for_more |= other.get("durable", False)
        # Fewer failures can ask for more too, because `unprotected` then excuses fewer colours.
        asks_for_more |= other.get("tolerate") != entry.get("tolerate")
        return "arrives_as" not in entry and (asks_for_more or subscriber.home not in entry.get("subscribers", ()))

    def _is_subscription(self, subscriber):
        if subscriber.key is None:
            return True
        if self.entry_of(subscriber).get("publishers"):
            return False
        if self.renamings or self.document.get("publications"):
            return True
        # An entry without publishers is also a subscription if no entry shares its publishers with it.
        sharing = [publisher for publisher in self.publishers if "arrives_as" not in self.entry_of(publisher)]
        sharing = [publisher for publisher in sharing if self._counts_for(publisher, subscriber)]
        homes = {
            publisher.home for publisher in sharing if any(map(subscriber.filter.matches, self.messages[publisher]))
        }
        # Publishers at the broker of its only subscriber do not count.
        return not homes or len(homes.union(self.entry_of(subscriber)["subscribers"])) == 1

    def _subscribed(self, publisher, subscriber, topics):
        """Yield what a subscription requires of a publisher."""
        common = {topic for topic in self.messages[publisher] if self._has_in_common(publisher, subscriber, topic)}
        is_covered = len(common) == len(self.messages[publisher])
        arrivals = {topic: self.normal.arrivals(publisher, subscriber, topic) for topic in topics}
        paths = {tuple(step.renaming for step in copy.path) for copies in arrivals.values() for copy in copies}
        for topic in topics:
            if is_covered or arrivals[topic]:
                yield Requirement(publisher, subscriber, topic)
            elif topic in common:
                yield Requirement(publisher, subscriber, topic, loss="partial-loss")
            elif loss := self._loss_after_renaming(publisher, subscriber, topic):
                yield Requirement(publisher, subscriber, topic, loss=loss)
            elif any(self._would_match(publisher, subscriber, topic, path) for path in paths):
                yield Requirement(publisher, subscriber, topic, loss="partial-loss")

    def _loss_after_renaming(self, publisher, subscriber, topic):
        """Judge a message that misses a subscription, although a link may have given it a matching name.

        That is a loss if later links lead to the subscriber. Without such links it is a warning, provided that the
        message has only gained prefixes, and that the subscriber's broker does not have it under any name.
        """
        if not self.renamings or subscriber.home == publisher.home:
            return None
        copies = {copy for run in self.normal.runs(publisher, topic) for copy in run.copies}
        wanted = self.normal.filter_of(subscriber)
        renamed = [copy for copy in copies if copy.path and copy.path[-1].renaming != Renaming()]
        matching = [copy for copy in renamed if wanted.matches(copy.header.topic)]
        if any(subscriber.home in self.normal.network.onward(copy.path[-1]) for copy in matching):
            return "loss"
        if any(copy.header.broker == subscriber.home for copy in copies):
            return None
        for copy in matching:
            has_gained_prefixes = copy.header.topic.endswith(self.normal.stored(publisher, "publishers", topic))
            if has_gained_prefixes and not any(step.renaming.to for step in copy.path):
                return "partial-loss"
        return None

    def _has_in_common(self, publisher, subscriber, topic):
        """Match a topic at its publisher's broker. An item with its own `syntax` gets no prefix there."""
        if publisher.has_prefix and subscriber.has_prefix:
            return subscriber.filter.matches(topic)
        at_publisher = self.normal.filter_of(subscriber._replace(home=publisher.home))
        return at_publisher.matches(self.normal.stored(publisher, "publishers", topic))

    def _selects(self, pattern, publisher, topic):
        """Return whether the filter of an entry matches a message, as the publisher's broker stores both."""
        return self._has_in_common(publisher, Client(publisher.home, pattern), topic)

    def _would_match(self, publisher, subscriber, topic, renamings):
        """Return whether a subscription would match a topic that had its prefix replaced like another topic."""
        name = self.normal.stored(publisher, "publishers", topic)
        for renaming in renamings:
            if renaming.to or not name.startswith(renaming.strip):
                return False
            name = renaming.apply(name)
        return self.normal.filter_of(subscriber).matches(name)

    @cached_property
    def prohibitions(self):
        """Map each publisher, topic and broker that it must never reach to the keys of the entries that say so."""
        prohibitions = defaultdict(list)
        for key, publisher in product(self.entries, self.publishers * self.declares_publishers):
            # The publisher's own broker is exempt, but its failover target is not.
            brokers = sorted(self.forbidden_by(key) - {publisher.home})
            topics = filter(partial(self._selects, self.filter_of(key), publisher), self.messages[publisher])
            for broker, topic in product(brokers, topics):
                if publisher.key == key or not self._is_asked_for(key, publisher, topic, broker):
                    prohibitions[publisher, topic, broker].append(key)
        return dict(prohibitions)

    def is_forbidden(self, publisher, topic, broker):
        """Return whether a message must never reach a broker. Its publisher's broker may be declared several times."""
        alike = (other for other in self.publishers if other.home == publisher.home)
        return any((other, topic, broker) in self.prohibitions for other in alike)

    def _is_asked_for(self, key, publisher, topic, broker):
        """Return whether a delivery that the entry `key` forbids is required elsewhere.

        It is if another entry has that route, or if the broker subscribes to nothing but forbidden topics. A wider
        subscription does not ask for them.
        """
        for subscriber in self.subscribers:
            if subscriber.home != broker or subscriber.key == key:
                continue
            has_route = publisher.home in self.entry_of(subscriber).get("publishers", ())
            if has_route and self.filter_of(subscriber.key).matches(topic):
                return True
            wanted = filter(subscriber.filter.matches, self.topics)
            if subscriber.filter.matches(topic) and all(map(self.filter_of(key).matches, wanted)):
                return True
        return False

    # Custom rules

    @cached_property
    def confined(self):
        """Return each publisher and topic that ``stays-within`` binds, with the brokers that it must not reach."""
        rule = self.rules.get("stays-within")
        if rule is None:
            return []
        outside, confined = outside_brokers(rule, self.document["brokers"]), []
        filters = [*map(self.filter_of, selected_keys(rule, self.entries))] * self.declares_publishers
        for publisher in self.checked_publishers:
            is_bound = "topics" not in rule and publisher.home not in outside
            for topic in self.messages[publisher]:
                if is_bound or any(self._selects(pattern, publisher, topic) for pattern in filters):
                    confined.append((publisher, topic, outside))
        return confined

    def _clients_outside(self):
        if rule := self.rules.get("stays-within"):
            outside, keys = outside_brokers(rule, self.document["brokers"]), selected_keys(rule, self.entries)
            for client in self.publishers + self.subscribers:
                if client.key in keys and client.home in outside:
                    yield Fault("escape", broker=client.home)

    def _routes_of(self, rule):
        """Return the routes that a rule covers. They have the subscribers or topics of its entries."""
        keys = selected_keys(rule, self.entries)
        subscribers = [client for client in self.subscribers if "topics" not in rule or client.key in keys]
        filters, routes = [*map(self.filter_of, keys)], []
        for route in (route for route in self.requirements if route.loss == "loss"):
            has_topic = any(self._selects(pattern, route.publisher, route.topic) for pattern in filters)
            if route.subscriber in subscribers or has_topic:
                routes.append(route)
        if not self.declares_publishers:
            for publisher, subscriber in product(self.checked_publishers, subscribers):
                routes += [Requirement(publisher, subscriber, topic) for topic in self.topics]
        return routes

    @cached_property
    def measured(self):
        """Return the routes that ``hops-within`` limits."""
        rule, brokers = self.rules.get("hops-within"), self.document["brokers"]
        routes = [] if rule is None else self._routes_of(rule)
        if rule is not None and "topics" not in rule and not (self.declares_publishers or self.subscribers):
            # Without any client, the rule limits each message that reaches a broker.
            anything = Filter("*", "kafka", self.syntax)
            for publisher, broker, topic in product(self.checked_publishers, brokers, self.topics):
                routes.append(Requirement(publisher, Client(broker, anything, has_prefix=False), topic))
        return [route for route in routes if is_measured(rule, brokers, route.publisher.home, route.subscriber.home)]

    def _interruptions(self, failing):
        """Yield the losses of ``survives``. Its failures can leave a link at a standby, as can the `failing` ones."""
        rule = self.rules["survives"]
        routes, failures = self._routes_of(rule), self.failures_within(rule)
        for placed, failed in product(self._places_after_repairs(failing.union(*failures)), failures):
            yield from Scenario(self, failed, placed=placed).interruptions(routes)

    # Specifications

    def _false_specifications(self):
        """Yield a fault for each message that violates a specification in normal operation or in a colour."""
        for spec in self.specifications:
            yield from self.violations_in_colours(spec)

    def fragile_specifications(self):
        """Yield the violations of the other specifications in the tolerated failures."""
        for spec in self.specifications:
            if not any(self.violations_in_colours(spec)):
                yield from self.violations_when_tolerated(spec)

    def violations_in_colours(self, spec):
        colours = {name: self.stopped(names) for name, names in self.failures.get("colours", {}).items()}
        states = [failed for name, failed in [(None, frozenset()), *colours.items()] if spec.covers(name, failed)]
        for placed, failed in product(self.places, states):
            yield from Scenario(self, failed, placed=placed).violations_of(spec, "specification")

    def violations_when_tolerated(self, spec):
        """A tolerated failure is a further colour, unless one declares it. It excuses what it exempts from delivery."""
        states = [failed for failed in self.tolerated() if failed and failed not in self.colours]
        for placed, failed in product(self.places, states):
            scenario = Scenario(self, failed, placed=placed)
            if spec.covers(None, failed) and not scenario.excuses(spec):
                yield from scenario.violations_of(spec, "fragile-specification")

    @cached_property
    def places(self):
        return self._places_after_repairs(frozenset().union(*self.colours, *self.tolerated()))

    # Undeclared topics

    def undeclared_loops(self):
        """Yield a fault if a message on any topic can loop. Only ``publications`` says that no other topics exist."""
        if "publications" in self.document or not self.entries:
            return
        origins = [name for name, broker in self.document["brokers"].items() if not broker.get("external")]
        has_once = any(guard.get("once") for guard in self.normal.network.guards.values())
        searched = []
        for placed, failed in product(self.places, [frozenset(), *self.colours, *self.tolerated()]):
            # The subscribers of other topics are unknown too, so every link has demand.
            network = self.network_of(failed, None, placed)
            arcs = {(arc.number, arc.sender, arc.receiver) for arcs in network.leaving.values() for arc in arcs}
            # Fewer links give a copy no new path, unless a broker uses only the first of its parallel links.
            if arcs in searched or (not has_once and any(arcs <= earlier for earlier in searched)):
                continue
            searched.append(arcs)
            for origin, topic in product(origins, self.topics):
                if network.may_loop(origin, topic):
                    yield Fault("undeclared-loop", None, tuple(sorted(failed)), origin, topic)
                    return

    # What may fail

    def stopped(self, names):
        """Return the brokers and connections that some names stand for. A link fails with its whole connection."""
        connections = {link["id"]: connection_of(link) for link in self.document["links"]}
        members = [member for name in names for member in self.document.get("groups", {}).get(name, [name])]
        return frozenset(connections.get(member, member) for member in members)

    def level_of(self, entry):
        """Return the failures that an entry tolerates. Its ``tolerate`` replaces the file's, which the lists follow."""
        level = entry.get("tolerate", self.failures.get("tolerate", []))
        if str(level) not in self._levels:
            self._levels[str(level)] = frozenset(self.failures_within(level))
        return self._levels[str(level)]

    def tolerated(self):
        """Return every failure that the file or an entry tolerates."""
        owners = [owner for owner in (self.failures, *self.entries.values()) if "tolerate" in owner]
        return [*dict.fromkeys(failed for owner in owners for failed in self.failures_within(owner["tolerate"]))]

    @cached_property
    def colours(self):
        return [self.stopped(names) for names in self.failures.get("colours", {}).values()]

    def binds(self, failed, client):
        """Return whether the entry of a client must deliver after a failure. A colour binds every entry."""
        return not failed or failed in self.colours or failed in self.level_of(self.entry_of(client))

    def failures_within(self, tolerate):
        """Return every failure that a value of ``tolerate`` covers."""
        brokers = self.document["brokers"]
        connections = sorted({connection_of(link) for link in self.document["links"]})
        sites = sorted({broker["site"] for broker in brokers.values() if "site" in broker})
        # `tolerate` covers an external broker like any other.
        failures = {}
        for item in as_list(tolerate):
            case = SHORT_FORMS[item] if isinstance(item, str) else item
            among = [name for name in brokers if name in as_list(case.get("among", [*brokers]))]
            units = {
                "links": [{connection} for connection in connections],
                "brokers": [{name} for name in among],
                "groups": [self.stopped([group]) for group in self.document.get("groups", {})],
                "sites": [{name for name in brokers if brokers[name].get("site") == site} for site in sites],
            }
            for picked in product(*(_subsets(units[kind], case.get(kind, 0)) for kind in units)):
                failures[frozenset().union(*(unit for units_of_kind in picked for unit in units_of_kind))] = None
        return [*failures]

    def faults(self):
        """Yield the faults that make a generated file faulty. `faults_of` adds two kinds that any file may have."""
        yield from self.normal.faults()
        yield from self.normal.unserved_subscriptions()
        yield from self._clients_outside()
        yield from self._false_specifications() if self.specifications else ()
        failures = [*dict.fromkeys([frozenset(), *self.colours, *self.tolerated()])]
        # A link that stays at its standby does so for every entry, whichever of them tolerates the failure.
        places = self._places_after_repairs(frozenset().union(*failures))
        races = len(places) * len(failures) * sum(map(len, self.messages.values()))
        if races > MAX_RACES and any(link.get("deduplicated") for link in self.document["links"]):
            raise TooLarge
        for placed, failed in product(places, failures):
            if failed or placed:
                yield from Scenario(self, failed, placed=placed).faults()
        yield from self._outage_faults(failures)
        yield from self._interruptions(frozenset().union(*failures)) if "survives" in self.rules else ()
        for placed in self._single_moves(places) if self.prohibitions or self.confined else ():
            for fault in Scenario(self, frozenset(), placed=placed).leaks():
                yield fault._replace(kind=f"standby-{fault.kind}")

    def _outage_faults(self, failures):
        """Yield the faults of the ``durable`` routes. The `failures` may have left links at their standbys."""
        routes = [route for route in self.requirements if self.entry_of(route.subscriber).get("durable")]
        routes = [route for route in routes if route.loss == "loss"]
        queues = Queues(self)
        for route, connection in floods(self.normal, routes, queues):
            yield route.fault("flooded", (connection,), route.subscriber.home)
        for placed in self.places if routes else ():
            normal = Scenario(self, frozenset(), placed=placed)
            failing = set()
            for kind, route, connection in losses_in_outages(normal, routes):
                failing.add(route)
                yield route.fault(kind, (connection,), route.subscriber.home)
            surviving = [route for route in routes if route not in failing]
            for kind, route, connection in overflows(normal, surviving, queues):
                yield route.fault(kind, (connection,), route.subscriber.home)
            for route, target in empty_standbys(normal, routes, [Scenario(self, failed) for failed in failures]):
                yield route.fault("empty-standby", (route.subscriber.home,), target)

    def _restarting(self):
        """Return the brokers that may restart. A restart is no state of the network, but its links reconnect."""
        owners = (self.failures, *self.entries.values())
        cases = [case for owner in owners for case in as_list(owner.get("tolerate", []))]
        if not any(isinstance(case, dict) and case.get("restarts") for case in cases):
            return set()
        return {name for name, broker in self.document["brokers"].items() if not broker.get("external")}

    def _places_after_repairs(self, failing):
        """Return each way in which repaired failures may have left links at their standbys. The first leaves none."""
        failing = failing | self._restarting()
        links_of = defaultdict(list)
        for link in self.document["links"]:
            # RabbitMQ picks among the addresses at random. Any other link without `returns` is assumed to return.
            picks = self.document["routing"].get("product") == "rabbitmq" and not link.get("returns")
            for end, standbys in link.get("alternatives", {}).items() if picks or link.get("returns") is False else ():
                addresses = [end]
                for standby in standbys:
                    # A connection that is down keeps trying all its addresses, and any of them may answer first.
                    if not picks and failing.isdisjoint((addresses[-1], connection_of(link))):
                        break
                    addresses.append(standby)
                links_of[connection_of(link), frozenset(ends_of(link)), end, frozenset(addresses)].append(link["id"])
        places = [{}]
        for (_, _, end, addresses), ids in links_of.items():
            moves = [{(id_, end): standby for id_ in ids} for standby in sorted(addresses - {end})]
            places += [placed | move for placed, move in product(places, moves)]
            if len(places) > MAX_PLACES:
                raise TooLarge
        return places

    def _single_moves(self, places):
        """Return each move of one connection to a standby, except to where a repair may leave it."""
        moves = defaultdict(dict)
        for link in self.document["links"]:
            for end, standbys in link.get("alternatives", {}).items():
                for standby in standbys:
                    stays = any(placed.get((link["id"], end)) == standby for placed in places)
                    if not stays and standby not in ends_of(link):
                        moves[connection_of(link), end, standby][link["id"], end] = standby
        return moves.values()


def _subsets(units, most):
    return [subset for size in range(most + 1) for subset in combinations(units, size)]


class Scenario:
    """The topology while some brokers and connections are down. `placed` is as in `Network`."""

    def __init__(self, reference, failed, *, placed=None):
        self.reference, self.failed = reference, failed
        self.brokers = reference.document["brokers"]
        self._servers = {
            (name, role): first_up([name, *self.targets(name, role)], failed) for name in self.brokers for role in ROLES
        }
        served = [client for client in reference.subscribers if self.server(client, "subscribers")]
        self.subscriptions = [(self.server(client, "subscribers"), self.filter_of(client)) for client in served]
        self._readers = [*zip(served, self.subscriptions, strict=True)]
        self._refusing_copies = [
            reader for reader in self._readers if "duplicates" not in reference.entry_of(reader[0])
        ]
        # `local` subscriptions are AMQP bindings. Alone, they say nothing about the brokers of another protocol.
        if reference.syntax != "amqp" and all(client.is_local for client in reference.subscribers):
            self._undeclared = {name for name, broker in self.brokers.items() if "prefix" not in broker}
        else:
            self._undeclared = set()
        if not reference.subscribers:
            self._undeclared = {*self.brokers}
        anything = Filter("*", "kafka", reference.syntax)
        demand = self.subscriptions + [(name, anything) for name in sorted(self._undeclared)]
        self.network = reference.network_of(failed, demand if reference.subscribers else None, placed)

    def with_network(self, network):
        """Return the same clients on other links."""
        scenario = copying.copy(self)
        scenario.network = network
        return scenario

    def with_subscriber(self, subscriber):
        """Return the scenario with one more subscription, which creates demand."""
        if self.network.subscriptions is None:
            return self
        demand = [*self.network.subscriptions, (subscriber.home, self.filter_of(subscriber))]
        return self.with_network(self.reference.network_of(self.failed, demand, self.network.placed))

    def targets(self, broker, role):
        targets = self.reference.failures.get("takeover", {}).get(broker, [])
        return as_list(targets[role] if isinstance(targets, dict) else targets)

    def server(self, client, role):
        """Return the broker that serves a client, or None. Failover is not transitive."""
        # A `local` subscription belongs to its broker, like a queue binding, and does not move.
        return first_up([client.home], self.failed) if client.is_local else self._servers[client.home, role]

    def stored(self, client, role, text):
        """Return a client's topic or filter as its broker stores it. After a takeover, the target's prefix applies."""
        prefix = self.brokers[self.server(client, role)].get("prefix", "")
        return prefix + text if client.has_prefix else text

    def filter_of(self, subscriber):
        text, syntax, routing_syntax = subscriber.filter
        return Filter(self.stored(subscriber, "subscribers", text), syntax, routing_syntax)

    def runs(self, publisher, topic, order=None):
        origin = self.server(publisher, "publishers")
        return self.network.runs(origin, self.stored(publisher, "publishers", topic), order) if origin else []

    def _received(self, requirement, run):
        """Return the copies of a run that satisfy a requirement."""
        subscriber = requirement.subscriber
        server = self.server(subscriber, "subscribers")
        copies = [copy for copy in run.copies if copy.header.broker == server]
        if requirement.keeps_name:
            name = self.stored(subscriber, "subscribers", requirement.topic)
            return [copy for copy in copies if copy.header.topic == name]
        wanted = self.filter_of(subscriber)
        return [copy for copy in copies if wanted.matches(copy.header.topic)]

    def arrivals(self, publisher, subscriber, topic):
        """Return the copies of a message that a subscriber gets in any run."""
        return self.copies_for(Requirement(publisher, subscriber, topic))

    def copies_for(self, requirement):
        runs = self.runs(requirement.publisher, requirement.topic)
        return [copy for run in runs for copy in self._received(requirement, run)]

    def _start_of(self, spec):
        """Return the broker that serves the source of a specification. Without one, its clients stay where they are."""
        return self._servers[spec.source, "publishers"] or spec.source

    def violations_of(self, spec, kind, network_for=None):
        """`network_for` takes the first broker and the topic of a message, and replaces the links of this scenario."""
        # A formula that no declared message meets is about all the topics of its source.
        is_declared = self.reference.declares_publishers and bool(self.reference.normal.topics_of(spec))
        for topic in self.topics_of(spec, is_declared=is_declared):
            network = self.network if network_for is None else network_for(self._start_of(spec), topic)
            if not spec.holds(network, self._start_of(spec), topic):
                yield Fault(kind, None, tuple(sorted(self.failed)), spec.source, topic)

    def excuses(self, spec):
        """Return whether a tolerated failure stops the source, or exempts each broker that the body must reach."""
        start = self._servers[spec.source, "publishers"]
        if start is None:
            return True
        goals = spec.goals(self.brokers)
        for goal in goals - self.failed:
            if goal in self.network.reachable(start) or all(self._reaches_core(spec.source, start, goal, goal)):
                return False
        return bool(goals)

    def topics_of(self, spec, *, is_declared=True):
        """Return the topics that meet the premise of a specification, as the broker of its source stores them."""
        reference, prefix = self.reference, self.brokers[self._start_of(spec)].get("prefix", "")
        topics = [prefix + topic for topic in reference.topics]
        if is_declared:
            publishers = [client for client in reference.publishers if client.home == spec.source]
            topics = [
                prefix * publisher.has_prefix + topic
                for publisher in publishers
                for topic in reference.messages[publisher]
            ]
        wanted = spec.filter and Filter(prefix + spec.filter, reference.syntax, reference.syntax)
        return [topic for topic in topics if topic.startswith(prefix) and (not wanted or wanted.matches(topic))]

    def _fault(self, kind, entry, publisher, topic, broker):
        return Fault(kind, entry, tuple(sorted(self.failed)), publisher.home, topic, broker)

    def faults(self):
        for publisher in dict.fromkeys(self.reference.checked_publishers):
            for topic in self.reference.messages[publisher]:
                yield from self._loops_and_duplicates(publisher, topic)
        for requirement in self.reference.requirements:
            publisher, subscriber = requirement.publisher, requirement.subscriber
            for kind in self.violations(requirement):
                yield self._fault(kind, subscriber.key, publisher, requirement.topic, subscriber.home)
        yield from self.detours(self.reference.measured)
        yield from self.leaks()
        # Each list of targets must outlast a broker with any client, even with only a `local` subscription.
        for client in self.reference.checked_publishers + self.reference.subscribers:
            if self._is_stranded(client) and self._needs(client):
                yield self._fault("stranded", None, client, "", client.home)

    def detours(self, routes):
        for route in routes:
            is_served = self.server(route.subscriber, "subscribers")
            if is_served and self._exceeds(route, self.reference.rules["hops-within"]["at_most"], None):
                yield self._fault("detour", None, route.publisher, route.topic, route.subscriber.home)

    def is_without_server(self, client, role):
        """Return whether the broker of a client is down, and so are all its failover targets."""
        return self._servers[client.home, role] is None

    def _is_stranded(self, client):
        return any(self.targets(client.home, role) and not self._servers[client.home, role] for role in ROLES)

    def _needs(self, client):
        """Return whether this failure binds the entry of a client, or one that requires its messages."""
        readers = (route.subscriber for route in self.reference.requirements if route.publisher == client)
        return any(self.reference.binds(self.failed, other) for other in (client, *readers))

    def interruptions(self, routes):
        """Yield a fault for each of some routes that loses a message or its targets. ``unprotected`` exempts none."""
        for route in routes:
            is_served = self.server(route.publisher, "publishers") and self.server(route.subscriber, "subscribers")
            is_stranded = self._is_stranded(route.publisher) or self._is_stranded(route.subscriber)
            if is_stranded or (is_served and not self.delivers(route)):
                yield self._fault("interruption", None, route.publisher, route.topic, route.subscriber.home)

    def leaks(self):
        for (publisher, topic, broker), keys in self.reference.prohibitions.items():
            if any(copy.header.broker == broker for run in self.runs(publisher, topic) for copy in run.copies):
                yield from (self._fault("leak", key, publisher, topic, broker) for key in keys)
        for publisher, topic, outside in self.reference.confined:
            reached = {copy.header.broker for run in self.runs(publisher, topic) for copy in run.copies}
            yield from (self._fault("escape", None, publisher, topic, broker) for broker in sorted(reached & outside))

    def _loops_and_duplicates(self, publisher, topic):
        if not (origin := self.server(publisher, "publishers")):
            return
        stored = self.stored(publisher, "publishers", topic)
        loops, repeated = self.network.repeats(origin, stored)
        if loops:
            yield self._fault("loop", None, publisher, topic, "")._replace(readers=self._flooded(origin, stored))
        for broker, name in repeated:
            # A second copy is a duplicate only if a subscriber refuses it, or if the broker's subscribers are unknown.
            readers = _keys_reading(self._refusing_copies, broker, [name], 1)
            if readers or (broker in self._undeclared and not self.brokers[broker].get("external")):
                yield self._fault("duplicate", None, publisher, topic, broker)._replace(readers=readers)
        # A declared subscriber reads every name that its subscription matches.
        for broker, names in self.network.names_together(origin, stored) if self.reference.renamings else ():
            if readers := _keys_reading(self._refusing_copies, broker, names, 2):
                yield self._fault("duplicate", None, publisher, topic, broker)._replace(readers=readers)

    def _flooded(self, origin, topic):
        """Return the keys of the subscribers that get a message again and again, under one name or under new ones."""
        keys = frozenset()
        for run in self.network.runs(origin, topic):
            for copy in self.network.endless(run):
                keys |= _keys_reading(self._readers, copy.header.broker, [copy.header.topic], 1)
            for copy in self.network.from_later_rounds(run):
                broker = copy.header.broker
                names = {other.header.topic for other in run.copies if other.header.broker == broker}
                readers = [reader for reader in self._readers if reader[1][1].matches(copy.header.topic)]
                keys |= _keys_reading(readers, broker, names, 2)
        return keys

    def unserved_subscriptions(self):
        """Yield a loss for each subscription that no message reaches, and of which no message is required."""
        reference = self.reference
        expecting = {requirement.subscriber for requirement in reference.requirements if requirement.loss == "loss"}
        for subscriber in reference.subscribers:
            if subscriber in expecting:
                continue
            # Without declared publishers, its own broker is enough only if it is `local`, or the rest is external.
            checked = reference.checked_publishers
            publishers = [publisher for publisher in reference.publishers if publisher.home != subscriber.home]
            if reference.declares_publishers or subscriber.is_local or len(checked) == 1:
                publishers += [publisher for publisher in checked if publisher.home == subscriber.home]
            messages = [(publisher, topic) for publisher in publishers for topic in reference.messages[publisher]]
            # One message must arrive under every pick and order. A forbidden one does not count.
            messages = [message for message in messages if not reference.is_forbidden(*message, subscriber.home)]
            if not any(self.delivers(Requirement(publisher, subscriber, topic)) for publisher, topic in messages):
                yield Fault("loss", subscriber.key, broker=subscriber.home)

    def delivers(self, requirement):
        runs = self.runs(requirement.publisher, requirement.topic)
        return all(self._received(requirement, run) for run in runs if not run.deprives)

    def may_deliver(self, requirement):
        return any(self._received(requirement, run) for run in self.runs(requirement.publisher, requirement.topic))

    def violations(self, requirement):
        """Yield the kinds of fault of one requirement."""
        source = self.server(requirement.publisher, "publishers")
        destination = self.server(requirement.subscriber, "subscribers")
        if not (source and destination) or (self.failed and requirement.loss == "partial-loss"):
            return
        if not self.reference.binds(self.failed, requirement.subscriber):
            return
        if self.failed and destination not in self.network.reachable(source):
            yield from self._cut(requirement, source, destination)
            return
        if not self.delivers(requirement):
            yield requirement.loss
        if self.exceeds_budget(requirement):
            yield "budget"

    def _cut(self, requirement, source, destination):
        """Judge a route that no chain of links connects.

        A moved route is judged like any other. The manual exempts one that is disconnected with its own ends working
        too, but that is an error unless the user accepts the cut.
        """
        reaches_core = self._reaches_core(requirement.publisher.home, source, requirement.subscriber.home, destination)
        # A colour that stops exactly what a tolerated failure of the entry stops is judged as that failure.
        is_tolerated = self.failed in self.reference.level_of(self.reference.entry_of(requirement.subscriber))
        if not (is_tolerated and reaches_core):
            yield "cut"
        elif all(reaches_core):
            yield "core-cut"

    def _reaches_core(self, publisher_home, source, subscriber_home, destination):
        """Return, for each unprotected end of a route, whether links join it to the core."""
        listed = set(self.reference.failures.get("unprotected", ()))
        core = {name for name in self.brokers if name not in listed | self.failed and self.network.relays(name)}
        reaches_core = []
        if {publisher_home, source} <= listed:
            reaches_core.append(bool(core & self.network.reachable(source, through_any=False)))
        if {subscriber_home, destination} <= listed:
            reaches_core.append(any(destination in self.network.reachable(name, through_any=False) for name in core))
        return reaches_core

    def exceeds_budget(self, requirement):
        entry = self.reference.entry_of(requirement.subscriber)
        max_hops, max_latency = entry.get("max_hops"), entry.get("max_latency_ms")
        if isinstance(max_latency, dict):
            max_latency = (
                max_latency.get("failure") if self.failed else max_latency.get("normal", max_latency.get("failure"))
            )
        return (max_hops, max_latency) != (None, None) and self._exceeds(requirement, max_hops, max_latency)

    def _exceeds(self, requirement, max_hops, max_latency):
        """Return whether some run delivers the message, but no copy of that run meets both budgets.

        ``max_hops`` holds in every order of arrival. For a latency budget, the copies arrive at their stated times.
        """
        if max_hops is not None and max_latency is not None and self._exceeds(requirement, max_hops, None):
            return True
        for run in self.runs(requirement.publisher, requirement.topic, None if max_latency is None else _by_time):
            copies = self._received(requirement, run)
            timely = [copy for copy in copies if max_latency is None or copy.time <= exact(max_latency)]
            if (
                copies
                and not run.deprives
                and not any(max_hops is None or len(copy.path) <= max_hops for copy in timely)
            ):
                return True
        return False


def _keys_reading(readers, broker, names, least):
    """Return the key of each subscriber at a broker that matches at least that many `names`."""
    patterns = [(client.key, pattern) for client, (server, pattern) in readers if server == broker]
    return frozenset(key for key, pattern in patterns if sum(map(pattern.matches, names)) >= least)


def _by_time(copy):
    return copy.time
