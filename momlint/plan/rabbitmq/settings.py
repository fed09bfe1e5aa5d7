"""Tells the user what a RabbitMQ plan needs: the settings for ``You must set``, and the keys that no file can hold.

The settings are, for example, plugins, quorum queues and URIs.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations, product
from typing import Final

from momlint.base.versions import parse_version
from momlint.findings import Place
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import rabbitmq as facts
from momlint.model.facts.images import RABBITMQ
from momlint.model.network.topics import may_meet, quoted
from momlint.model.topology.design import filters_of
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address, address_of, exchanges_of, renamed
from momlint.model.topology.resolved import Topology
from momlint.plan.design import (
    ASSUME_LINK,
    Design,
    Refusal,
    Server,
    broker_refusals,
    failure_refusals,
    foreign_keys,
    is_host_name,
    servers_of,
)
from momlint.plan.rabbitmq.definitions import Plan, link_objects, permissions_of, reads_exchanges, release_of
from momlint.plan.rabbitmq.links import PlannedLink, Queues, planned_links
from momlint.plan.rabbitmq.objects import Binding, Definitions

#: The first releases that have all the keys which the files of a single node, and of a cluster, may use.
_OLDEST_NODE: Final = (3, 13)
_OLDEST_CLUSTER: Final = (4, 1)
_RELEASE: Final = re.compile(r"v?([0-9]+)(?:\.([0-9]+))?(?:\.[0-9]+)?")
#: The most bytes that AMQP allows in a name or a routing key.
_LONGEST_NAME: Final = 255
#: Programs that fill in a template replace this text, so momlint does not read it as a name.
_TEMPLATE_MARK: Final = re.compile(r"\$[{(A-Za-z_]|\{[{%]|<%|%[{(]")


def forwarding_needs(design: Design) -> tuple[list[Setting], set[str]]:
    """Return the settings that the links need to carry their ``topics``, and the assumptions of the proof."""
    if not design.topology.syntax_facts.has_exchanges:
        return [], set()
    links = _links(design)
    federations = [planned for planned in links if not planned.is_shovel]
    settings = []
    if ends := {broker for planned in federations for broker in (*planned.sources, *planned.targets)}:
        names = tuple(design.net.names[end] for end in ends)
        settings += facts.ENABLE_FEDERATION.needed(SettingScope("broker", names), "")
    if filtered := tuple(planned.link.id for planned in federations if planned.needs_filter):
        settings += facts.UPSTREAM_EXCHANGE.needed(SettingScope("link", filtered), facts.FILTERING_EXCHANGE)
    conditions = set()
    if any(planned.content.rewriting for planned in links):
        conditions.add("connector-changes-keys")
    if federations and _promises_to_reconnect(design.topology):
        conditions.add("steady-bindings")
    return settings, conditions


def storage_settings(design: Design) -> Iterator[Setting]:
    """Yield the settings that clusters and ``durable`` topics need."""
    links = _links(design)
    queues = Queues(design)
    has_durable_topic = any(queue.is_durable for queue in queues.of_subscribers)
    for planned in links:
        yield from _uri_settings(design, planned)
        yield from _link_settings(planned, queues, has_durable_topic=has_durable_topic)
    federating = {source for planned in links if not planned.is_shovel for source in planned.sources}
    shovelling = {source for planned in links if planned.is_shovel for source in planned.sources}
    names = design.net.names
    # The replicas that the upstreams of federation links give every quorum queue.
    default_sizes: dict[int, int] = {}
    for broker in federating:
        replicas, scope = queues.link_replicas(broker), SettingScope("broker", (names[broker],))
        if replicas > 1:
            yield from facts.RECONCILIATION.needed(scope, "true")
            for setting in facts.CLUSTER_QUEUE_SIZE.needed(scope, replicas):
                default_sizes[broker] = replicas
                yield setting
    replicated: dict[tuple[int, int], list[str]] = defaultdict(list)
    for broker in shovelling:
        for topic, replicas in queues.sent.get(broker, {}).items():
            replicated[broker, replicas].append(topic)
    for queue in queues.of_subscribers:
        replicated[queue.broker, queue.replicas].append(queue.filter)
        if queue.is_durable and queue.replicas == 1:
            scope = SettingScope("queue", (queue.filter,), (names[queue.broker],))
            yield from facts.QUEUE_DURABILITY.needed(scope, "true")
    for (broker, replicas), topics in replicated.items():
        if replicas > 1:
            scope = SettingScope("queue", tuple(topics), (names[broker],))
            yield from facts.QUEUE_TYPE.needed(scope, "quorum")
            yield from facts.QUEUE_SIZE.needed(scope, replicas, stated=default_sizes.get(broker))


def link_refusals(design: Design, planned: PlannedLink) -> list[Refusal]:
    """Return the refusals of one direction of a link."""
    link = planned.link
    refusals = foreign_keys(design, link, ["choice"] if planned.is_shovel else [])
    refusals += _filter_refusals(planned)
    if link.returns and link.alternatives:
        reason = "a link picks one of its URIs at random, and never returns to the first"
        refusals.append(Refusal(link.place.below("returns").key, reason, "remove `returns`"))
    if reason := _against_alternatives(design, planned):
        advice = "write a link of its own for each broker"
        refusals.append(Refusal(link.place.below("alternatives").key, reason, advice))
    if planned.is_shovel:
        refusals += _shovel_refusals(design, planned)
    else:
        refusals += _federation_refusals(design, planned)
    return refusals


def _against_alternatives(design: Design, planned: PlannedLink) -> str:
    """Return why the ``alternatives`` of a link cannot be written, or an empty string."""
    if planned.is_shovel and len(planned.sources) > 1:
        return "the files run a shovel at its source, which therefore has no alternatives"
    if not planned.pushes and len(planned.targets) > 1:
        return "the link runs at its receiver, which therefore has no alternatives"
    if len(planned.dialled) > 1 and any(len(servers_of(design, broker)) > 1 for broker in planned.dialled):
        return "momlint cannot check a link whose URIs lead to a cluster and to another broker"
    return ""


def _filter_refusals(planned: PlannedLink) -> Iterator[Refusal]:
    filters = filters_of(planned.link, "amqp")
    for entry in (filters[position] for position in planned.content.rewriting):
        key = next(key for key in ("to", "add", "strip") if getattr(entry, key))
        reason = "a federation link cannot change a routing key"
        advice = "change only the exchange, or send with `kind: shovel` and `to`"
        if planned.is_shovel:
            reason = "a shovel can replace a routing key, but cannot add or remove a part of it"
            advice = "change only the exchange, or give all these messages one name with `to`"
        yield Refusal(entry.place.below(key).key, reason, f"{advice}; {ASSUME_LINK}")
    for position in planned.content.interleaved:
        reason = "the files cannot give two overlapping filters different exceptions"
        yield Refusal(filters[position].place, reason, "move each filter with `deny` above those without")
    for entry in planned.link.filters or ():
        address = address_of(entry.filter)
        if address is not None and not entry.deny:
            yield from _address_refusals(address, entry.place)
            target = renamed(entry, address)
            if target is not None and target != address:
                yield from _address_refusals(target, entry.place)


def _shovel_refusals(design: Design, planned: PlannedLink) -> Iterator[Refusal]:
    link = planned.link
    choice = link.choice
    if choice is not None and (choice.optional or choice.fallback or choice.alternative != link.id):
        reason = "the files can only let single shovels compete for one queue"
        yield Refusal(link.place.below("choice").key, reason, f"keep only the `group`; {ASSUME_LINK}")
    if not reads_exchanges(design, planned):
        return
    place = link.place.below("durable").key
    advice = "remove `durable`, and the shovel gets a durable queue"
    if link.durable is False and any(feed.queue is not None for feed in planned.content.feeds):
        yield Refusal(place, "a shovel that reads a named queue keeps its backlog", advice)
    selections = [selection for feed in planned.content.feeds for selection in feed.selections]
    needs_queue = link.durable or choice is not None or any(selection.gated_keys for selection in selections)
    for selection in selections:
        # A shovel without a key binds with a generated one.
        needs_queue |= () in selection.keys or any(
            may_meet([key], [other]) for key, other in combinations(selection.keys, 2)
        )
    if selections and needs_queue:
        yield Refusal(place, "the shovel needs a queue with its own bindings at its source", advice)


def _federation_refusals(design: Design, planned: PlannedLink) -> Iterator[Refusal]:
    link, brokers = planned.link, design.topology.brokers
    if link.durable is False:
        reason = "a federation link always keeps its backlog in a queue at the upstream"
        yield Refusal(link.place.below("durable").key, reason, "remove `durable`")
    if queues := [feed.queue for feed in planned.content.feeds if feed.queue is not None]:
        reason = f"a federated exchange does not carry `{DEFAULT_EXCHANGE}.{queues[0]}`"
        yield Refusal(link.place, reason, "add `kind: shovel` or `kind: federation` to the link")
    if planned.needs_filter and any(brokers[source].external for source in planned.sources):
        reason = "only an exchange at the upstream can select a part of the routing keys"
        yield Refusal(link.place.below("topics").key, reason, "list whole exchanges, or send with `kind: shovel`")


def design_refusals(design: Design, links: Sequence[PlannedLink]) -> Iterator[Refusal]:
    """Yield the refusals of the brokers and the topics, and those that concern several of the written `links`."""
    yield from broker_refusals(design, implemented=("guard", "transit"))
    yield from failure_refusals(design)
    yield from _guard_refusals(design)
    yield from _transit_refusals(design, links)
    yield from _choice_refusals(links)
    # A refused topic may be the reason why a link has nothing to carry.
    yield from [*_topic_refusals(design)] or _idle_link_refusals(design, links)
    for number, broker in enumerate(design.topology.brokers):
        if not broker.external:
            yield from _node_refusals(broker.id, servers_of(design, number))


def _idle_link_refusals(design: Design, links: Sequence[PlannedLink]) -> Iterator[Refusal]:
    """Yield a refusal for each link that selects nothing, unless the files connect its ends anyway."""
    brokers = design.topology.brokers
    connected = {ends for own in links if own.content.feeds for ends in product(own.sources, own.targets)}
    for planned in links:
        source, target = planned.sources[0], planned.targets[0]
        is_written = not (brokers[source].external or brokers[target].external)
        if is_written and (source, target) not in connected and not planned.content.rewriting:
            reason = f"the design names no exchange or queue that this link carries from `{brokers[source].id}`"
            yield Refusal(planned.link.place, reason, "remove the link, or add an entry for one of its topics")


def _guard_refusals(design: Design) -> Iterator[Refusal]:
    """Yield a refusal for each ``guard`` that changes more than the hop limit."""
    topology = design.topology
    guards = [(topology.guard, topology.section_places.get("routing.guard", topology.place))]
    guards += ((broker.guard, broker.place.below("guard").key) for broker in topology.brokers if not broker.external)
    for guard, place in guards:
        if guard is None:
            continue
        if guard.split_horizon not in (None, "none") or guard.visited not in (None, "broker") or guard.once:
            yield Refusal(place, "only the hop limit of federation can be changed", "keep only `hops`")


def _transit_refusals(design: Design, links: Sequence[PlannedLink]) -> Iterator[Refusal]:
    """Yield a refusal for each broker without ``transit`` whose links would pass on what it receives."""
    incoming: dict[int, list[PlannedLink]] = defaultdict(list)
    outgoing: dict[int, list[PlannedLink]] = defaultdict(list)
    for planned in links:
        for source in planned.sources:
            outgoing[source].append(planned)
        for target in planned.targets:
            incoming[target].append(planned)
    for number, broker in enumerate(design.topology.brokers):
        if broker.transit or broker.external or not (incoming[number] and outgoing[number]):
            continue
        has_shovel = any(planned.is_shovel for planned in (*incoming[number], *outgoing[number]))
        if has_shovel or any(planned.max_hops > 1 for planned in outgoing[number]):
            advice = "remove `transit`, and limit the `topics` of the links that leave this broker"
            yield Refusal(broker.place.below("transit").key, "a link also takes what other links have brought", advice)


def _choice_refusals(links: Sequence[PlannedLink]) -> Iterator[Refusal]:
    first_of: dict[tuple[int, str], PlannedLink] = {}
    for planned in links:
        choice = planned.link.choice
        if choice is None or not planned.is_shovel:
            continue
        first = first_of.setdefault((planned.sources[0], choice.group), planned)
        if (first.sources, first.content, first.limits) != (planned.sources, planned.content, planned.limits):
            advice = "give all links of the group the same source, `topics` and `backlog`"
            yield Refusal(planned.link.place.below("choice").key, "the shovels of a choice read one queue", advice)


def _topic_refusals(design: Design) -> Iterator[Refusal]:
    topology = design.topology
    written = [(topic.filter, topic.place.key, bool(topic.publishers)) for topic in topology.topics]
    written += ((topic.arrives_as, topic.arrives_as_place, False) for topic in topology.topics if topic.arrives_as)
    written += ((item.filter, item.place, True) for item in topology.publications or ())
    written += ((item.filter, item.place, False) for item in topology.subscriptions or ())
    for topic, place, is_published in written:
        address = address_of(topic)
        if address is None and is_published:
            yield Refusal(place, f"`{topic}` names no exchange", "begin it with one, such as `orders.#`")
        elif address is None:
            yield from _name_refusals(topic, place)
        elif address.exchange == DEFAULT_EXCHANGE and address.queue is None and is_published:
            yield Refusal(place, f"`{topic}` names no queue", f"list each one, such as `{DEFAULT_EXCHANGE}.jobs`")
        else:
            yield from _address_refusals(address, place)


def _address_refusals(address: Address, place: Place) -> Iterator[Refusal]:
    exchange, topic = address.exchange, address.topic
    if exchange.split(".")[0] == "amq" and exchange not in ("amq.topic", DEFAULT_EXCHANGE):
        yield Refusal(place, f"`{exchange}` is not a topic exchange", "use `amq.topic`, or a name of your own")
    elif (address.queue or "").startswith("amq."):
        yield Refusal(place, "RabbitMQ reserves the names that begin with `amq.`", "rename the queue")
    elif any(not word or quoted(word) != word for word in topic.split(".") if word not in ("*", "#")):
        yield Refusal(place, f"`{topic}` has a word that is empty, `+` or `>`", "rename it")
    else:
        yield from _name_refusals(topic, place)


def _name_refusals(name: str, place: Place) -> Iterator[Refusal]:
    if not name.isprintable() or _TEMPLATE_MARK.search(name):
        yield Refusal(place, f"`{name}` has a control character, or looks like a variable", "rename it")


def _node_refusals(name: str, servers: Sequence[Server]) -> Iterator[Refusal]:
    first = servers[0]
    is_cluster = first.name != name
    if is_cluster and not is_host_name(name):
        advice = "use letters, digits, `-` and `.`"
        yield Refusal(first.place.below("cluster"), f"`{name}` cannot be the name of a cluster and its folder", advice)
    oldest = _OLDEST_CLUSTER if len(servers) > 1 else _OLDEST_NODE
    for server in servers:
        if server.is_external:
            advice = "mark all nodes of the cluster `external`, or none"
            yield Refusal(
                server.place.below("external").key, "the files cannot join a node that runs elsewhere", advice
            )
        if ("." in server.host) != ("." in first.host):
            advice = "give all nodes of the cluster a host name with a dot, or none"
            yield Refusal(server.place.key, "a node with a short name cannot join one with a long name", advice)
        if server.version is not None and not _is_at_least(server.version, oldest):
            reason = f"the files need a release number from {'.'.join(map(str, oldest))}"
            yield Refusal(server.place.below("version"), reason, "raise or remove `version`")


def _is_at_least(version: str, oldest: tuple[int, int]) -> bool:
    """Return whether a version is a release number from `oldest`. A major number stands for its last release."""
    match = _RELEASE.fullmatch(version)
    return match is not None and (int(match[1]), int(match[2] or oldest[1])) >= oldest


def plan_refusals(design: Design, plan: Plan) -> Iterator[Refusal]:
    """Yield a refusal for each object that a node would refuse, and for each cluster with another broker's name."""
    owners: dict[str, int] = {}
    for number, definitions in enumerate(plan.brokers):
        servers = servers_of(design, number)
        if owners.setdefault(definitions.name.lower(), number) != number:
            reason = f"two brokers would have the name `{definitions.name}`"
            yield Refusal(servers[0].place.key, reason, "rename one of them")
        of_names = [*_object_name_refusals(definitions)]
        yield from of_names
        if not (of_names or design.topology.brokers[number].external):
            yield from _shared_name_refusals(definitions)
            yield from _long_permission_refusals(definitions, servers)
            yield from _binding_key_refusals(design, plan, number)
            yield from _parameter_refusals(definitions, servers)


def _binding_keys(definitions: Definitions) -> Iterator[tuple[Binding, Place]]:
    """Yield each binding, with the entry that needs its destination."""
    for binding in definitions.bindings:
        destinations = definitions.queues if binding.destination_type == "queue" else definitions.exchanges
        yield binding, destinations[binding.destination].place


def _object_name_refusals(definitions: Definitions) -> Iterator[Refusal]:
    names = [(name, declared.place) for name, declared in definitions.queues.items()]
    names += ((name, declared.place) for name, declared in definitions.exchanges.items())
    names += ((binding.routing_key, place) for binding, place in _binding_keys(definitions))
    # A federation link also declares an exchange, whose name has two more characters than that of its queue.
    names += ((f"{name} A", queue.place) for name, queue in definitions.federation_queues.items())
    for name, place in names:
        if len(name.encode(errors="replace")) > _LONGEST_NAME:
            reason = f"a name or a key would be longer than {_LONGEST_NAME} bytes"
            yield Refusal(place, reason, "shorten the topic")
        elif len(name) != len(name.strip()) or _TEMPLATE_MARK.search(name):
            yield Refusal(place, f"`{name}` has a space at its end, or looks like a variable", "rename it")


def _shared_name_refusals(definitions: Definitions) -> Iterator[Refusal]:
    """Yield a refusal if no permission can separate the objects of links from those of applications."""
    for name in sorted(link_objects(definitions) & definitions.exchanges.keys() & definitions.queues.keys()):
        exchange, queue = definitions.exchanges[name], definitions.queues[name]
        if exchange.is_internal != (name in definitions.shovel_queues):
            reason = f"a link also needs the name `{name}`, and a permission cannot tell a queue from an exchange"
            yield Refusal(queue.place if exchange.is_internal else exchange.place, reason, "rename the topic")


def _long_permission_refusals(definitions: Definitions, servers: Sequence[Server]) -> Iterator[Refusal]:
    """Yield a refusal if a permission is too long. It is at a ``version`` if the default image would accept it."""
    patterns = (pattern for permissions in permissions_of(definitions).values() for pattern in permissions)
    size, most = max(map(facts.pattern_bytes, patterns)), definitions.longest_permission
    if size <= most:
        return
    reason = f"`{definitions.name}` needs a permission of {size:,} bytes for its exchanges and queues"
    reason += f", and its release of RabbitMQ allows {most:,}"
    if facts.PATTERN_BYTES.refuses(size, parse_version(RABBITMQ.release, "")):
        advice = "give several topics the same first word, and let one entry with a wildcard stand for them"
        yield Refusal(servers[0].place.key, reason, advice)
        return
    for server in servers:
        if facts.PATTERN_BYTES.refuses(size, release_of(server)):
            yield Refusal(server.place.below("version"), reason, f"remove `version`, which gives {RABBITMQ.release}")


def _binding_key_refusals(design: Design, plan: Plan, broker: int) -> Iterator[Refusal]:
    """Yield a refusal for each key with too many ``#``. Federation also binds an exchange's keys at its upstreams."""
    keys = [(broker, binding.routing_key, place) for binding, place in _binding_keys(plan.brokers[broker])]
    for planned, feed, queue in plan.passages:
        if planned.owner != broker:
            continue
        if not planned.is_shovel:
            federated = {feed.destination.exchange or selection.exchange for selection in feed.selections}
            bound = [binding.routing_key for binding in plan.brokers[broker].bindings if binding.source in federated]
            keys += ((source, key, planned.link.place) for source in planned.sources for key in bound)
        elif queue is None:
            bound = [".".join(key) for selection in feed.selections for key in selection.keys]
            keys += ((planned.sources[0], key, planned.link.place) for key in bound)
    for holder, key, place in keys:
        if count := facts.hash_wildcards(key):
            written = (server for server in servers_of(design, holder) if not server.is_external)
            if any(facts.HASH_WILDCARDS.refuses(count, release_of(server)) for server in written):
                reason = f"RabbitMQ refuses the binding key `{key}`, which has {count} `#`"
                yield Refusal(place, reason, "write several filters with fewer `#`, or `*` for one word")
                return


def _parameter_refusals(definitions: Definitions, servers: Sequence[Server]) -> Iterator[Refusal]:
    """Yield a refusal for each node whose release would refuse a shovel or an upstream."""
    for parameter, server in product((*definitions.shovels.values(), *definitions.upstreams.values()), servers):
        release, hops = release_of(server), parameter.value.get("max-hops")
        for key in parameter.value:
            if needed := facts.release_needed(key, release):
                reason = f"the link `{parameter.link}` needs the key `{key}`, which RabbitMQ has from {needed}"
                yield Refusal(server.place.below("version"), reason, "raise or remove `version`")
        if isinstance(hops, int) and facts.MAX_HOPS.refuses(hops, release):
            reason = f"the link `{parameter.link}` has more than the {facts.MAX_HOPS.of(release):,} hops of RabbitMQ"
            yield Refusal(server.place.key, reason, "lower its `max_hops`")


def _promises_to_reconnect(topology: Topology) -> bool:
    """Return whether a design covers an outage or a failure, after which its links must connect again."""
    has_scenarios = any(colour.has_failures for colour in topology.colours)
    return has_scenarios or topology.tolerate is not None or any(topic.durable for topic in topology.topics)


def _links(design: Design) -> list[PlannedLink]:
    return [*planned_links(design, exchanges_of(design.topology))]


def _link_settings(planned: PlannedLink, queues: Queues, *, has_durable_topic: bool) -> Iterator[Setting]:
    scope = SettingScope("link", (planned.link.id,))
    replicas = max(map(queues.link_replicas, planned.sources))
    is_replicated = replicas > 1
    if not planned.is_shovel:
        if is_replicated:
            yield from facts.UPSTREAM_QUEUE_TYPE.needed(scope, "quorum")
            yield from facts.RECONCILED_SIZE.needed(scope, replicas)
        if has_durable_topic:
            yield from facts.CLEANUP_MODE.needed(scope, "never")
        return
    if planned.link.durable is False:
        return
    if is_replicated or (planned.link.durable and has_durable_topic):
        yield from facts.SHOVEL_QUEUE.needed(scope, facts.DURABLE_QUEUE)
    if is_replicated:
        yield from facts.SOURCE_PREDECLARED.needed(scope, "true")
    fills_queue = any(feed.destination.exchange == DEFAULT_EXCHANGE for feed in planned.content.feeds)
    if fills_queue and any(queues.is_replicated_at(target) for target in planned.targets):
        yield from facts.DESTINATION_PREDECLARED.needed(scope, "true")


def _uri_settings(design: Design, planned: PlannedLink) -> list[Setting]:
    """Return the URIs of a link that dials a cluster."""
    members = design.loaded.origins.members
    if not any(len(members.get(design.net.names[broker], ())) > 1 for broker in planned.dialled):
        return []
    setting = facts.UPSTREAM_URIS
    if planned.is_shovel:
        setting = facts.DESTINATION_URIS if planned.pushes else facts.SOURCE_URIS
    return setting.needed(SettingScope("link", (planned.link.id,)), facts.ALL_NODES)
