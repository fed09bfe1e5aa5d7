"""Compares the two revisions of a design as ``render`` does, with the plan of the base as the earlier plan.

Only an outcome with a `store` holds however the brokers are deployed. The others are limits of the written files.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.errors import TooLarge
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldEdit,
    FieldValue,
    ManagedObject,
    RevisionSpan,
)
from momlint.deployments.plans.comparison import changes_of, next_record
from momlint.deployments.plans.items import Effect, Outcome, StoreName
from momlint.deployments.plans.stores import may_shrink_stores, planned_stores
from momlint.findings import Place
from momlint.model.topology.load import LoadedTopology
from momlint.plan.design import design_of


def design_changes(olds: Sequence[LoadedTopology], news: Sequence[LoadedTopology]) -> Iterator[Change]:
    """Yield the losses and the refusals between the designs in two revisions of one file."""
    by_name = {new.topology.name: new for new in news if new.topology}
    for old in olds:
        assert old.topology is not None
        new = news[0] if len(olds) == len(news) == 1 else by_name.get(old.topology.name)
        if new is None:
            continue
        try:
            yield from _compared(old, new)
        except TooLarge:
            name = StoreName("design", old.topology.name)
            yield Change(ChangeEffect.UNCHECKED, _object(name, new, old.topology.place))


def _compared(old: LoadedTopology, new: LoadedTopology) -> Iterator[Change]:
    before, after = old.topology, new.topology
    assert before is not None
    assert after is not None
    if before.product == after.product and not may_shrink_stores(after):
        return
    _, old_items = planned_stores(design_of(old))
    if not old_items:
        return
    if before.product != after.product:
        yield _other_product(old, new)
        return
    earlier = next_record({}, old_items)
    kinds, items = planned_stores(design_of(new).after(earlier))
    old_places = {(item.kind.noun, item.name): item.place for item in old_items}
    refused: set[tuple[StoreName, Place, str]] = set()
    for change in changes_of(earlier, items, kinds, after):
        outcome, store = change.outcome, change.outcome.store
        # Each mirror of a topic refuses the same edit, and one correction repairs them all.
        if store is None or (store, change.place, outcome.advice) in refused:
            continue
        if outcome.effect is Effect.REFUSED:
            refused.add((store, change.place, outcome.advice))
        old_place = old_places.get((change.noun, change.difference.name), before.place)
        yield _change(outcome, _object(store, old, old_place), _object(store, new, change.place))


def _change(outcome: Outcome, old: ManagedObject, new: ManagedObject) -> Change:
    if outcome.effect is Effect.REFUSED:
        return Change(ChangeEffect.REFUSED, old, new, reason=outcome.reason, advice=outcome.advice)
    advice = "undo this edit, or check that no consumer still needs those messages"
    return Change(ChangeEffect.TRIMMED, old, new, reason=outcome.reason, advice=advice)


def _other_product(old: LoadedTopology, new: LoadedTopology) -> Change:
    """Return the loss of all stores. No product reads the data of another."""
    assert old.topology is not None
    name = StoreName("design", old.topology.name)
    objects, values = [], []
    for loaded in (old, new):
        topology = loaded.topology
        assert topology is not None
        objects.append(_object(name, loaded, topology.section_places.get("routing", topology.place)))
        values.append(FieldValue(str(topology.product), objects[-1].at))
    edit = FieldEdit(
        "routing.product", values[0], values[1], remedy="run both products until the old brokers are drained"
    )
    reason = f"the brokers of `{name.name}` start empty, because `{values[1].value}` cannot read their data"
    return Change(ChangeEffect.REPLACED, objects[0], objects[1], (edit,), reason=reason)


def _object(store: StoreName, loaded: LoadedTopology, place: Place) -> ManagedObject:
    file, span, _ = loaded.locate(place)
    design = loaded.source.file
    at = RevisionSpan(file, span)
    return ManagedObject(f"store.{store.noun}", design, store.name, store.name, at, deployed_by=design)
