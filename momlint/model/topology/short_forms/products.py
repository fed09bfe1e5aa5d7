"""Expands ``routing.product`` to the keys of ``routing`` that it supplies.

``{product: mosquitto}`` becomes ``{protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}``. A key that any
document writes keeps its value.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.model.facts.forwarding import FORWARDING, Forwarding
from momlint.model.topology.validation.validate import ValidatedDocument, changed


def expand_product(documents: list[ValidatedDocument]) -> None:
    """Add the product's keys to the documents of a topology that has no configuration files."""
    number, product = _written(documents, "product")
    if number is None:
        return
    forwarding = FORWARDING[str(product)]
    protocol = _written(documents, "protocol")[1] or forwarding.protocol
    defaults: dict[str, object] = {"protocol": protocol, "syntax": forwarding.syntax}
    if protocol == forwarding.protocol == "relay":
        _add_guard(documents, number, forwarding)
    elif "relay" not in (protocol, forwarding.protocol):
        defaults["uplinks"] = forwarding.uplinks
    for key, value in defaults.items():
        if _written(documents, key)[0] is None:
            documents[number] = _with_key(documents[number], key, value)


def _written(documents: Sequence[ValidatedDocument], key: str) -> tuple[int | None, object]:
    """Return the number of the first document that has a key of ``routing``, and its value."""
    for number, checked in enumerate(documents):
        routing = checked.model.routing if checked.model else None
        if routing is not None and f"routing.{key}" in checked.order and getattr(routing, key) is not None:
            return number, getattr(routing, key)
    return None, None


def _add_guard(documents: list[ValidatedDocument], product_document: int, forwarding: Forwarding) -> None:
    from momlint.model.topology.sections.links import GuardEntry

    number, written = _written(documents, "guard")
    settings = {**forwarding.guard, "hops": forwarding.default_hops}
    if written is not None:
        settings.update((key, value) for key, value in vars(written).items() if value is not None)
    number = product_document if number is None else number
    documents[number] = _with_key(documents[number], "guard", GuardEntry.model_construct().model_copy(update=settings))


def _with_key(checked: ValidatedDocument, key: str, value: object) -> ValidatedDocument:
    assert checked.model is not None
    assert checked.model.routing is not None
    order = dict(checked.order)
    order.setdefault(f"routing.{key}", order["routing"])
    routing = checked.model.routing.model_copy(update={key: value})
    return replace(checked, model=changed(checked.model, routing=routing), order=order)
