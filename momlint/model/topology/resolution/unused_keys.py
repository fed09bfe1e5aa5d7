"""Reports the keys that do not apply to the topology's routing protocol, or that have no effect in their context.

A key without an effect is *idle*. Releases accepted idle keys, and no verdict depends on them. They are therefore
warnings, and the input stays complete.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.model.topology.requirements.clients import is_client
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.sections.failures import tolerated_cases
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, MEMBER_KEYS, ROUTED_KEYS, STORE_KEYS
from momlint.model.topology.validation.guessed_keys import (
    BRIDGING_PRODUCT,
    KIND_WITHOUT_CONFIG,
    QUEUES_AS_TOPICS,
    QUEUES_IN_DESIGN,
)
from momlint.model.topology.validation.validate import Path

if TYPE_CHECKING:
    from momlint.model.topology.model import TopologyFile


#: The bridged-only fields that also need the brokers' configuration, so that another protocol alone does not help.
_NEED_FILES = {
    "clusters of tolerate": "give the routers of each cluster one `site`, and count `sites`",
    "machines of tolerate": "count `brokers` or `groups`",
    "zones of tolerate": "count `sites`; or give the brokers a `zone`",
    "drains of tolerate": "count `brokers`",
    "client of publishers": "name the client's broker",
    "client of subscribers": "name the client's broker",
    "queue of subscribers": "name only the queue's broker",
    "queues": QUEUES_AS_TOPICS,
}

#: The help for an idle key, if its author must do more than remove it.
_HELPS = {"queues": QUEUES_IN_DESIGN, "kind": KIND_WITHOUT_CONFIG}


def reject_routed_fields(context: ResolutionContext) -> None:
    """Report routed-only fields in a bridged topology, where they would be silently ignored."""
    for field_name, places in _routed_fields(context).items():
        help_ = "remove the field, or set `routing: {protocol: shortest-path}`"
        if _states(context, "product"):
            help_ = "remove the field, or name a `product` that computes routes"
        if _bridged_fields(context, has_routers=False).keys() - {"routing.guard"}:
            help_ = "remove the field, because bridges forward over every matching link and choose no route"
        _reject_field(context, field_name, phrase("routed-only"), help_, places)


def reject_bridged_fields(context: ResolutionContext, *, has_routers: bool) -> None:
    """Report bridged-only fields in a routed topology, where they would be silently ignored."""
    for field_name, places in _bridged_fields(context, has_routers=has_routers).items():
        instead = _alternative(context, field_name, has_routers=has_routers)
        _reject_field(context, field_name, phrase("bridged-only"), instead, places)


def report_idle_keys(context: ResolutionContext, *, is_bridged: bool, has_routers: bool) -> None:
    """Report all uses of each idle key in one finding."""
    uses: dict[tuple[str, str], list[Place]] = {}
    for place, why in _idle_keys(context, is_bridged=is_bridged, has_routers=has_routers):
        uses.setdefault((str(place.path[-1]), why), []).append(place)
    for (key, why), places in uses.items():
        related = [RelatedDraft(place, "also used here") for place in places[1 : MAX_RELATED + 1]]
        message = phrase("idle-key", key=key, why=why)
        help_ = _HELPS.get(key, f"remove `{key}`")
        context.drafts.append(Draft("MOM102", places[0], message, help_, related=related, warned=True))


def _states(context: ResolutionContext, key: str) -> bool:
    """Return whether a document has a key of ``routing``."""
    return any(f"routing.{key}" in checked.order for checked in context.documents)


def _routed_fields(context: ResolutionContext) -> dict[str, list[Place]]:
    """Return the uses of each routed-only field."""
    uses: dict[str, list[Place]] = {}
    for number, model in context.models:
        order = context.documents[number].order
        for section in ("routing", "failures"):
            for key in ROUTED_KEYS[section]:
                if f"{section}.{key}" in order:
                    uses.setdefault(f"{section}.{key}", []).append(Place(number, (section, key), "key"))
        for index, link in context.indexed(number, ("links",), model.links or ()):
            if link.cost != 1.0:
                uses.setdefault("cost", []).append(Place(number, ("links", index, "cost"), "key"))
    return uses


def _bridged_fields(context: ResolutionContext, *, has_routers: bool) -> dict[str, list[Place]]:
    """Return the uses of each bridged-only field."""
    uses: dict[str, list[Place]] = {}
    # Without an explicit protocol, `config` is allowed, because the config files determine the protocol.
    has_protocol = _states(context, "protocol")
    of_brokers = [key for key in BRIDGED_KEYS["brokers"] if (has_protocol and not has_routers) or key != "config"]
    for number, model in context.models:
        for key in BRIDGED_KEYS["routing"]:
            if f"routing.{key}" in context.documents[number].order:
                uses.setdefault(f"routing.{key}", []).append(Place(number, ("routing", key), "key"))
        for key, place in _bridged_keys_of_tolerate(number, model):
            if key != "zones" or not _has_zones(context):
                uses.setdefault(f"{key} of tolerate", []).append(place)
        for section in BRIDGED_KEYS[""]:
            if getattr(model, section) is not None:
                uses.setdefault(section, []).append(Place(number, (section,), "key"))
        for name, broker in (model.brokers or {}).items():
            if broker is None:
                continue
            for key in of_brokers:
                if key not in MEMBER_KEYS and getattr(broker, key):
                    place = Place(number, ("brokers", name, key), "key")
                    uses.setdefault(f"{key} of brokers", []).append(place)
        for position, link in enumerate(model.links or ()):
            path: Path = ("links", context.source_index(number, ("links",), position))
            for key in BRIDGED_KEYS["links"]:
                # A `kind` without its product, or beside another protocol, has a finding about `routing`.
                if key != "kind" and getattr(link, key) not in (None, False):
                    uses.setdefault(f"{key} of links", []).append(Place(number, (*path, key), "key"))
        for field_name, place in _bridged_fields_of_topics(context, number, model):
            uses.setdefault(field_name, []).append(place)
    if "config of brokers" in uses:
        # The other fields were generated from the config files, so the user cannot remove them.
        uses = {"config of brokers": uses["config of brokers"]}
    return uses


def _has_zones(context: ResolutionContext) -> bool:
    """Return whether ``tolerate.zones`` counts the ``zone`` of brokers, and not the zones of Kubernetes."""
    entries = (entry for _, model in context.models for entry in (model.brokers or {}).values())
    return bool(context.origins.members) or any(entry and entry.zone for entry in entries)


def _alternative(context: ResolutionContext, field_name: str, *, has_routers: bool) -> str:
    """Return the help for a bridged-only field in a routed topology."""
    if field_name in ("never of topics", "never_others of topics"):
        advice = "remove the field, and keep the topic away from these brokers with the custom rule `stays-within`"
        is_routed = has_routers or _states(context, "product") or _routed_fields(context)
        return advice if is_routed else f"{advice}; or set `routing: {{protocol: relay}}`"
    if field_name == "duplicates of topics":
        return "remove the field, because routers send each subscriber one copy, over one path"
    if has_routers:
        return "remove the field, and declare the routers' clients under `topics`"
    if field_name in _NEED_FILES:
        return f"remove the field, and {_NEED_FILES[field_name]}"
    if _states(context, "product"):
        change = "name a `product` that relays messages"
    elif field_name == "config of brokers":
        change = "set `routing: {protocol: relay}`"
    elif _states(context, "protocol"):
        change = "replace `protocol` with `product: mosquitto`, or set `routing: {protocol: relay}` with a `guard`"
    else:
        change = f"set {BRIDGING_PRODUCT}, or `routing: {{protocol: relay}}` with a `guard`"
    conflicting = [name.partition(" ")[0] for name in _routed_fields(context)]
    if conflicting:
        return f"remove the field, or remove {listed(conflicting)} and {change}"
    if _states(context, "product") or _states(context, "protocol"):
        return f"remove the field, or {change}"
    return f"{change}; if the brokers compute routes, remove the field"


def _bridged_keys_of_tolerate(number: int, model: TopologyFile) -> Iterator[tuple[str, Place]]:
    cases = model.failures.tolerated_cases() if model.failures else []
    for name, topic in (model.topics or {}).items():
        if topic is not None:
            cases += tolerated_cases(topic.tolerate, ("topics", name, "tolerate"))
    for path, case in cases:
        for key in BRIDGED_KEYS["tolerate"]:
            if getattr(case, key):
                yield key, Place(number, (*path, key), "key")


def _bridged_fields_of_topics(
    context: ResolutionContext, number: int, model: TopologyFile
) -> Iterator[tuple[str, Place]]:
    """Yield the label and place of each bridged-only key of a topic. A label reads like "queue of subscribers"."""
    for name, topic in (model.topics or {}).items():
        if topic is None:
            continue
        for key in BRIDGED_KEYS["topics"]:
            if key not in STORE_KEYS and getattr(topic, key) is not None:
                yield f"{key} of topics", Place(number, ("topics", name, key), "key")
        for role in ("publishers", "subscribers"):
            path = ("topics", name, role)
            for index, item in context.indexed(number, path, getattr(topic, role) or ()):
                if not isinstance(item, str):
                    key = "client" if is_client(item) else "queue"
                    yield f"{key} of {role}", Place(number, (*path, index, key), "key")


def _reject_field(context: ResolutionContext, field_name: str, what: str, help_: str, places: Sequence[Place]) -> None:
    """Report all uses of an inapplicable field in one finding. `field_name` is a phrase such as "echo of links"."""
    key, _, of = field_name.partition(" ")
    context.drafts.append(
        Draft(
            "MOM102",
            places[0],
            phrase("misplaced-field", key=key, of=" " + of if of else "", what=what),
            help_,
            related=[RelatedDraft(place, "also used here") for place in places[1 : MAX_RELATED + 1]],
        )
    )


def _idle_keys(context: ResolutionContext, *, is_bridged: bool, has_routers: bool) -> Iterator[tuple[Place, str]]:
    """Yield the place of each key that has no effect, and the reason."""
    brokers = [
        (number, name, entry)
        for number, model in context.models
        for name, entry in (model.brokers or {}).items()
        if entry
    ]
    has_deployment = any(model.deployment is not None for _, model in context.models)
    # An unreadable part of the file may have had a `config`.
    may_have_files = has_deployment or "brokers" in context.incomplete or any(entry.config for _, _, entry in brokers)
    yield from _idle_design_keys(context, may_have_files=may_have_files)
    if has_deployment or "brokers" in context.incomplete:
        brokers = []  # Any broker may have a configuration file.
    # In written files, `version` selects the image.
    keys_of_configs = ("kind",) if _is_renderable(context) else ("kind", "version")
    for number, name, entry in brokers:
        for key in keys_of_configs:
            place = Place(number, ("brokers", name, key))
            if getattr(entry, key) is not None and not entry.config and place not in context.judged_kinds:
                yield place.key, phrase("needs-config")
        if entry.version is not None and entry.config and has_routers:
            yield Place(number, ("brokers", name, "version"), "key"), phrase("routers-have-no-versions")
        if entry.hosts and not (may_have_files or _is_renderable(context)):
            yield Place(number, ("brokers", name, "hosts"), "key"), phrase("needs-configuration")
    for number, model in context.models:
        if model.closed and not may_have_files:
            yield Place(number, ("closed",), "key"), phrase("needs-configuration")
        if not is_bridged:
            continue
        if model.queues and not may_have_files:
            yield Place(number, ("queues",), "key"), phrase("needs-configuration")
        for index, link in context.indexed(number, ("links",), model.links or ()):
            may_move = link.alternatives or link.kind or may_have_files or "links" in context.incomplete
            if link.returns is not None and not may_move:
                yield Place(number, ("links", index, "returns"), "key"), phrase("needs-alternatives")
        if model.simulation is not None:
            yield Place(number, ("simulation",), "key"), phrase("bridges-are-not-simulated")
        for position, publication in enumerate(model.publications or ()):
            if publication.local:
                index = context.source_index(number, ("publications",), position)
                yield Place(number, ("publications", index, "local"), "key"), phrase("only-for-subscriptions")


def _idle_design_keys(context: ResolutionContext, *, may_have_files: bool) -> Iterator[tuple[Place, str]]:
    """Like `_idle_keys`, for ``design`` and ``assumed``."""
    for number, model in context.models:
        for name, entry in (model.brokers or {}).items():
            if entry is None or not entry.assumed:
                continue
            if not may_have_files:
                yield Place(number, ("brokers", name, "assumed"), "key"), phrase("needs-configuration")
            elif entry.transit and entry.guard is None:
                yield Place(number, ("brokers", name, "assumed"), "key"), phrase("assumed-needs-setting")
        if may_have_files:
            continue
        if model.design:
            yield Place(number, ("design",), "key"), phrase("needs-configuration")
        for index, link in context.indexed(number, ("links",), model.links or ()):
            if link.assumed and not _is_renderable(context):
                yield Place(number, ("links", index, "assumed"), "key"), phrase("needs-configuration")


def _is_renderable(context: ResolutionContext) -> bool:
    """Return whether ``render --to compose`` can write the design, and so reads its addresses and assumed links."""
    return context.product in PLANNED_PRODUCTS
