"""Records the queues of each ``durable`` route of RabbitMQ, and refuses a change that would leave messages in one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.deployments.plans.items import NOTHING, Difference, Effect, Item, Kind, Outcome
from momlint.model.recorded_plan import Values, is_retired
from momlint.model.topology.exchanges import Exchanges
from momlint.plan.design import Design
from momlint.plan.rabbitmq.definitions import Plan
from momlint.plan.rabbitmq.links import Hop, Passages, stranding_hops
from momlint.plan.rabbitmq.objects import free_name, item_name, name_parts, topics_overlap

_ADVICE: Final = (
    "keep its link, or take two steps: wait until that queue is empty, and make this change without `durable` "
    "and with `--allow-loss`; then restore `durable`"
)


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
