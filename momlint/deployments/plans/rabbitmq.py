"""States the objects of RabbitMQ brokers as items, and what a change of each does to a running broker.

A node imports its definitions when it restarts. That adds objects, and replaces users, policies and links. The job then
removes the retired ones, and adds replicas. No queue or exchange is ever deleted, and none can change its type.

`DurableRoutes` records the queues of each ``durable`` route, and refuses a change that would leave messages in one.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import product
from typing import Final

from momlint.base.phrasing import counted
from momlint.deployments.plans.comparison import (
    JOB,
    NEW_FOLDER,
    NOTHING,
    Difference,
    Effect,
    Item,
    Kind,
    Outcome,
    Rule,
    StoreName,
)
from momlint.findings import Place
from momlint.model.facts.backlogs import LIMIT_KEYS, QUEUE_RULES
from momlint.model.topology.exchanges import Exchanges
from momlint.model.written_files import RecordedPlan, Values, is_retired
from momlint.plan.design import Design
from momlint.plan.rabbitmq import objects as record
from momlint.plan.rabbitmq.definitions import Plan
from momlint.plan.rabbitmq.links import Hop, Passages, stranding_hops
from momlint.plan.rabbitmq.objects import Definitions, Queue, free_name, item_name, name_parts, topics_overlap

#: The keys of a policy that limit a backlog.
_LIMITS: Final = [setting.name for key in LIMIT_KEYS if (setting := QUEUE_RULES["rabbitmq"].setting(key))]
#: How often an object has been added. The job removes an object once for each time.
_ADDITIONS: Final = "additions"
#: The nodes that a cluster got after its first rendering, in the order in which they join.
_ADDED_NODES: Final = "added"
#: The kinds that the job removes, in its order, each with its section in the design. A link without a user cannot
#: restore what the later steps remove.
_REMOVED: Final = {
    "user": "links",
    "shovel": "links",
    "policy": "links",
    "upstream set": "links",
    "upstream": "links",
    "binding": "topics",
}
#: What the job removes in place of the queue of a federation link.
_FEDERATION_ROUTE: Final = "federation route"
_PLUGIN: Final = Kind(record.PLUGIN, "links", NOTHING, NOTHING)
_EXCHANGE: Final = Kind(record.EXCHANGE, "topics", NOTHING, NOTHING)

_ADVICE: Final = (
    "keep its link, or take two steps: wait until that queue is empty, and make this change without `durable` "
    "and with `--allow-loss`; then restore `durable`"
)


class BrokerItems:
    """The kinds and the items of the written `brokers`, which may run an `earlier` plan.

    `is_durable` says whether their design has a ``durable`` entry.
    """

    def __init__(self, brokers: Iterable[Definitions], earlier: RecordedPlan, *, is_durable: bool = False) -> None:
        self._brokers = {definitions.name: definitions for definitions in brokers}
        self._earlier, self._is_durable = earlier, is_durable
        self._queue_kind = Kind(record.QUEUE, "topics", self._by_job, self._removed_queue, _QUEUE_FIELDS)
        self._removed_kinds = {
            noun: Kind(noun, section, self._by_job, self._by_job, {_ADDITIONS: NOTHING})
            for noun, section in _REMOVED.items()
        }
        self.kinds = [_NODES, _PLUGIN, _EXCHANGE, self._queue_kind, *self._removed_kinds.values()]

    def of(self, definitions: Definitions, nodes: Sequence[str], users: Iterable[str], place: Place) -> Iterator[Item]:
        """Yield the items of a broker with some `nodes`."""
        name_of = partial(item_name, definitions.name)
        added = added_nodes(self._earlier, definitions.name, nodes)
        yield Item(_NODES, name_of(), {"nodes": sorted(nodes), **({_ADDED_NODES: added} if added else {})}, place)
        yield from (Item(_PLUGIN, name_of(plugin), {"enabled": True}, place) for plugin in sorted(definitions.plugins))
        for name, exchange in definitions.exchanges.items():
            alternate = {} if exchange.alternate is None else {"alternate": exchange.alternate}
            yield Item(_EXCHANGE, name_of(name), {"internal": exchange.is_internal, **alternate}, exchange.place)
        limits = _queue_limits(definitions)
        for name, queue in (definitions.queues | definitions.federation_queues).items():
            values = {**_queue_values(definitions, name, queue), **({"limits": limits[name]} if limits[name] else {})}
            yield self._counted(self._queue_kind, name_of(name), values, queue.place)
        paths: dict[str, Iterable[str]] = {
            "user": map(name_of, users),
            "shovel": map(name_of, definitions.shovels),
            "policy": map(name_of, definitions.policies),
            "upstream set": map(name_of, definitions.upstream_sets),
            "upstream": map(name_of, definitions.upstreams),
            "binding": (name_of(*binding) for binding in definitions.bindings),
        }
        for noun, kind in self._removed_kinds.items():
            yield from (self._counted(kind, path, {}, place) for path in paths[noun])

    def _counted(self, kind: Kind, name: str, values: Values, place: Place) -> Item:
        old = self._earlier.get(kind.noun, {}).get(name)
        additions = 1 if old is None else old[_ADDITIONS] + is_retired(old)
        return Item(kind, name, {**values, _ADDITIONS: additions}, place)

    def _by_job(self, change: Difference) -> Outcome:
        """Return the outcome for an object. A broker that starts or stops as a whole needs no word on its parts."""
        broker = name_parts(change.name)[0]
        return JOB if broker in self._brokers and item_name(broker) in self._earlier.get(_NODES.noun, {}) else NOTHING

    def _removed_queue(self, change: Difference) -> Outcome:
        definitions = self._brokers.get(name_parts(change.name)[0])
        if definitions is None:
            return NOTHING
        # The files of 0.11 name neither the link of a queue nor its routes. Otherwise `DurableRoutes` decides.
        if self._is_durable and "targets" in change.old and "link" not in change.old:
            reason = f"no link would read {_queue(change.name)}, which may hold durable messages"
            return Outcome(Effect.REFUSED, reason, "render the unchanged design first, and change it afterwards")
        if change.old.get("durable") and self._has_new_queue_for(definitions, change.old["topics"]):
            reason = f"{_queue(change.name)} would be split or merged, so its subscribers would miss its messages"
            advice = "first add the new entries beside the present ones, and remove those once their queues are empty"
            return Outcome(Effect.REFUSED, reason, advice)
        return Outcome(Effect.NOTHING, f"No route leads to {_queue(change.name)} any more. It keeps its messages.")

    def _has_new_queue_for(self, definitions: Definitions, topics: Sequence[str]) -> bool:
        known = self._earlier[record.QUEUE]
        for name, use in definitions.uses.items():
            old = known.get(item_name(definitions.name, name))
            if use.durable and (old is None or is_retired(old)) and topics_overlap(use.topics, topics):
                return True
        return False


def _other_nodes(change: Difference) -> Outcome:
    """Accept a new node. A removed one is a lost volume, which every product refuses."""
    # A single node has only the first label of its host in its name, and a node of a cluster has all of them.
    for old, new in product(change.old["nodes"], change.new["nodes"]):
        if new.startswith(f"{old}.") and old not in change.new["nodes"]:
            reason = f"the node `{old}` would become `{new}`, and start without its data"
            return Outcome(Effect.REFUSED, reason, f"keep it as the only node, or {NEW_FOLDER}")
    return NOTHING


def _other_type(change: Difference) -> Outcome:
    reason = f"{_queue(change.name)} is a {change.old['type']} queue, and cannot become a {change.new['type']} queue"
    return Outcome(Effect.REFUSED, reason, f"keep `replicas`, or {NEW_FOLDER}")


def _other_reader(change: Difference) -> Outcome:
    return Outcome(Effect.REFUSED, f"{_queue(change.name)} holds other messages", "choose another name for the queue")


def _other_replicas(change: Difference) -> Outcome:
    if change.new["replicas"] > change.old["replicas"]:
        return JOB
    if change.new["type"] != change.old["type"]:
        return NOTHING
    kept = counted(change.old["replicas"], "replica")
    return Outcome(Effect.NOTHING, f"If {_queue(change.name)} already has {kept}, it keeps them.")


def _other_limits(change: Difference) -> Outcome:
    old, new = change.old.get("limits", {}), change.new.get("limits", {})
    lower = [f"`{key}` {limit}" for key, limit in new.items() if key not in old or limit < old[key]]
    if not lower:
        return JOB
    reason = f"{_queue(change.name)} drops the messages that exceed {' and '.join(lower)}"
    return Outcome(Effect.LOSS, reason, store=StoreName("queue", name_parts(change.name)[1]))


def _queue(name: str) -> str:
    broker, queue = name_parts(name)
    return f"the queue `{queue}` at `{broker}`"


_NODES: Final = Kind("cluster", "brokers", NOTHING, NOTHING, {"nodes": _other_nodes, _ADDED_NODES: NOTHING})
_QUEUE_FIELDS: Final[Mapping[str, Rule]] = {
    "type": _other_type,
    "reader": _other_reader,
    "replicas": _other_replicas,
    "limits": _other_limits,
    # A queue is only taken over by a link with its destination. The bindings and the links are items of their own.
    **dict.fromkeys(("topics", "durable", "link", "targets", "exchanges", _ADDITIONS), NOTHING),
}


def added_nodes(earlier: RecordedPlan, broker: str, nodes: Sequence[str]) -> list[str]:
    """Return those of a broker's `nodes` that its first rendering lacked, from the oldest. Any of them may be new."""
    old = earlier.get(_NODES.noun, {}).get(item_name(broker))
    if old is None:
        return []
    known = [node for node in old.get(_ADDED_NODES, ()) if node in nodes]
    return [*known, *(node for node in nodes if node not in old["nodes"])]


def _queue_values(definitions: Definitions, name: str, queue: Queue) -> Values:
    use = {key: value for key, value in definitions.uses[name]._asdict().items() if value}
    return {"type": "quorum" if queue.is_quorum else "classic", "replicas": queue.replicas, **use}


def _queue_limits(definitions: Definitions) -> Mapping[str, dict[str, int]]:
    """Return the limits of each queue. If several policies match it, any may apply, so the lowest limit counts."""
    limits: dict[str, dict[str, int]] = defaultdict(dict)
    for policy in (policy for policy in definitions.policies.values() if policy.apply_to == "queues"):
        for key in _LIMITS:
            if isinstance(limit := policy.definition.get(key), int):
                limits[policy.target][key] = min(limit, limits[policy.target].get(key, limit))
    return limits


def retired_objects(earlier: RecordedPlan, items: Iterable[Item]) -> Mapping[str, list[str]]:
    """Return the JSON text of each object that a broker's job removes, by the name of the broker."""
    planned = {(item.kind.noun, item.name) for item in items}
    objects: dict[str, list[str]] = defaultdict(list)
    for noun in (*_REMOVED, record.QUEUE):
        retired = {name: values for name, values in earlier.get(noun, {}).items() if (noun, name) not in planned}
        for path in sorted(retired, key=lambda path: (_is_exception(earlier, path), path)):
            if noun != record.QUEUE or retired[path]["reader"] == "federation":
                broker, *name = name_parts(path)
                kind = _FEDERATION_ROUTE if noun == record.QUEUE else noun
                entry = {"kind": kind, "name": name, _ADDITIONS: retired[path][_ADDITIONS]}
                objects[broker].append(json.dumps(entry, ensure_ascii=False))
    return objects


def _is_exception(earlier: RecordedPlan, path: str) -> bool:
    """Return whether an item is a binding of a gate. It must outlast the binding that leads to that gate."""
    broker, source, *others = name_parts(path)
    return bool(others) and "alternate" in earlier.get(record.EXCHANGE, {}).get(item_name(broker, source), {})


class DurableRoutes:
    """The kind and the items of the durable routes of a plan."""

    def __init__(self, design: Design, plan: Plan, exchanges: Exchanges) -> None:
        fields = dict.fromkeys(("filter", "publishers", "subscribers", "hops"), self._outcome)
        self.kind = Kind("route", "links", NOTHING, self._outcome, fields)
        self._items: dict[str, Item] = {}
        names = [definitions.name for definitions in plan.brokers]
        passages = Passages(plan.passages, names)
        for ends in (ends for ends in design.routes if ends.requirement.topic.durable):
            hops = passages.hops([*exchanges.matching(ends.filter)], ends.publishers, ends.subscribers)
            values = _route_values(
                ends.filter, [names[end] for end in ends.publishers], [names[end] for end in ends.subscribers], hops
            )
            name = free_name(ends.filter, self._items)
            self._items[name] = Item(self.kind, name, values, ends.requirement.topic.place.key)

    def items(self) -> Iterator[Item]:
        """Yield an item for each durable requirement."""
        yield from self._items.values()

    def _outcome(self, change: Difference) -> Outcome:
        """Refuse the change of an earlier route if some of its messages are still required, but no link reads them."""
        old = change.old
        for new in (item.values for item in self._items.values()):
            publishers, subscribers = ({*old[key]} & {*new[key]} for key in ("publishers", "subscribers"))
            if is_retired(old) or not (publishers and subscribers and topics_overlap([old["filter"]], [new["filter"]])):
                continue
            for hop in stranding_hops(_hops(old), _hops(new), publishers, subscribers):
                reason = f"messages of `{new['filter']}` would stay in the queue `{hop.queue}` at `{hop.source}`"
                return Outcome(Effect.REFUSED, reason, _ADVICE)
        return NOTHING


def _route_values(topic: str, publishers: list[str], subscribers: list[str], hops: list[Hop]) -> Values:
    """Return the record of a route."""
    paths = [item_name(hop.source, hop.queue, hop.target, str(hop.max_hops)) for hop in hops]
    return {"filter": topic, "publishers": sorted(publishers), "subscribers": sorted(subscribers), "hops": paths}


def _hops(route: Values) -> list[Hop]:
    return [Hop(source, queue, target, int(most)) for source, queue, target, most in map(name_parts, route["hops"])]
