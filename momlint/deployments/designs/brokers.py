"""Finds the brokers that only the design or only the deployment has."""

from __future__ import annotations

from collections.abc import Hashable, Iterator

from momlint.base.phrasing import phrase
from momlint.base.spelling import nearest
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, RelatedDraft

#: The search for a misspelt name compares at most this many pairs.
_MAX_PAIRS = 10_000


class BrokerComparison:
    """Compares the brokers of one topology. `odd` has a key for each broker that only one side has."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        design = sides.design
        self._missing = [broker for broker in design.brokers if not self._exists(broker)]
        # A virtual host or an account needs no entry if its process has one.
        designed = {sides.processes[broker] for broker in design.brokers}
        self._extra: dict[str, int] = {}
        self.odd: dict[int, Hashable] = {broker: ("broker", sides.name(broker)) for broker in self._missing}
        for broker, (owner, node) in sorted(sides.nodes.items()):
            process = sides.processes[broker]
            if process not in designed and not (node.external or owner.family.is_proxy or sides.is_guessed(broker)):
                self._extra.setdefault(process, broker)
                self.odd[broker] = "broker", process
        self._extra_in_any_case = {name.casefold(): name for name in self._extra}

    def _exists(self, broker: int) -> bool:
        return broker in self._sides.design.read or self._sides.design.is_external(broker)

    def differences(self) -> Iterator[Difference]:
        """Yield the missing brokers, unless unread input may hold them, and then the extra ones."""
        if not self._sides.may_have_more:
            yield from map(self._missing_broker, self._missing)
        yield from map(self._extra_broker, self._extra.values())

    def _missing_broker(self, broker: int) -> Difference:
        sides = self._sides
        name, place, _ = sides.design.brokers[broker]
        keys = [self.odd[broker], ("missing broker", sides.source(place))]
        help_ = "deploy it, or add `external: true` if it runs elsewhere; `momlint inspect` lists the brokers"
        related = []
        similar = self._extra_in_any_case.get(name.casefold())
        if similar is not None:
            keys.append(("letter case", sides.loaded.locate_entry(place)[:2]))  # A whole column may have capitals.
        elif len(self._missing) * len(self._extra) <= _MAX_PAIRS:
            similar = nearest(name, self._extra)
        if similar is not None:
            keys.append(self.odd[self._extra[similar]])
            help_ = f"if `{similar}` is this broker, use that name or list it under `hosts`; otherwise {help_}"
            related.append(RelatedDraft(sides.config_place(self._extra[similar]), f"`{similar}` is not in the design"))
        message = phrase("design-missing-broker", name=name)
        draft = Draft(DIFFERS, place.key, message, help_, related=related, label="designed here", data={"broker": name})
        return Difference(draft, tuple(keys), broker=broker)

    def _extra_broker(self, broker: int) -> Difference:
        sides = self._sides
        name, place = sides.name(broker), sides.config_place(broker)
        message, help_ = phrase("design-extra-broker", name=name), "remove the broker, or add it to `brokers`"
        draft = Draft(DIFFERS, place, message, help_, label="not in the design", data={"broker": name})
        keys = self.odd[broker], ("extra broker", sides.source(place)), ("extra unit", sides.design.units[broker])
        return Difference(draft, keys, broker=broker)
