"""Resolves the routing protocol, its reaction to failures and the failover targets."""

from __future__ import annotations

from typing import Literal

from momlint.findings import Place
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.takeover import FailoverTargets
from momlint.model.topology.validation.validate import Path


def resolve_protocol(context: ResolutionContext) -> Literal["shortest-path", "tables", "relay"]:
    """Return the routing protocol."""
    protocol: Literal["shortest-path", "tables", "relay"] | None = None
    protocol_place: Place | None = None
    for number, model in context.models:
        routing = model.routing
        if routing is None:
            continue
        if "routing.protocol" in context.documents[number].order:
            place = Place(number, ("routing", "protocol"), "key")
            if protocol_place is None:
                protocol, protocol_place = routing.protocol, place
            else:
                context.report_duplicate("`routing.protocol`", place, protocol_place)
    return protocol or "shortest-path"


def resolve_reaction(context: ResolutionContext) -> tuple[Literal["heal", "keep"] | None, Literal["keep", "withdraw"]]:
    """Return the values of ``routing.after_failure`` and ``routing.static_rows``."""
    after: Literal["heal", "keep"] | None = None
    rows: Literal["keep", "withdraw"] = "keep"
    first: dict[str, Place] = {}
    for number, model in context.models:
        for name in ("after_failure", "static_rows"):
            if model.routing is None or f"routing.{name}" not in context.documents[number].order:
                continue
            place = Place(number, ("routing", name), "key")
            if first.setdefault(name, place) is not place:
                context.report_duplicate(f"`routing.{name}`", place, first[name])
            elif name == "after_failure":
                after = model.routing.after_failure
            else:
                rows = model.routing.static_rows
    return after, rows


def resolve_takeover(
    context: ResolutionContext, brokers: BrokerResolver
) -> tuple[dict[int, FailoverTargets], dict[int, Place]]:
    """Resolve each broker's failover targets, and report unknown or repeated brokers.

    Return the targets, and the locations of their declarations.
    """
    takeover: dict[int, FailoverTargets] = {}
    places: dict[int, Place] = {}
    for number, model in context.models:
        for failed, entry in ((model.failures.takeover if model.failures else None) or {}).items():
            path = ("failures", "takeover", failed)
            failed_broker = brokers.look_up(failed, number, path, "key")
            if isinstance(entry, str | list):
                targets = FailoverTargets.shared(*_resolve_targets(context, brokers, number, path, entry))
            else:
                targets = FailoverTargets(
                    _resolve_targets(context, brokers, number, (*path, "publishers"), entry.publishers),
                    _resolve_targets(context, brokers, number, (*path, "subscribers"), entry.subscribers),
                )
            if failed_broker is None or not targets.publishers or not targets.subscribers:
                context.incomplete.add("failures.takeover")
            elif failed_broker in places:
                context.report_duplicate(
                    f"the takeover of broker `{failed}`",
                    Place(number, path, "key"),
                    places[failed_broker]._replace(part="key"),
                )
            else:
                for server in brokers.with_servers(failed, failed_broker):
                    takeover[server] = targets
                    places[server] = Place(number, path)
    return takeover, places


def _resolve_targets(
    context: ResolutionContext, brokers: BrokerResolver, document: int, path: Path, names: str | list[str]
) -> tuple[int, ...]:
    """Resolve the failover targets at `path` to distinct brokers. An unknown one makes the section incomplete."""
    if isinstance(names, str):
        targets = [brokers.look_up(names, document, path, "value")]
    else:
        targets = [
            brokers.look_up(name, document, (*path, context.source_index(document, path, position)), "value")
            for position, name in enumerate(names)
        ]
    if None in targets:
        context.incomplete.add("failures.takeover")
    servers: list[int] = []
    for name, target in zip([names] if isinstance(names, str) else names, targets, strict=True):
        servers += () if target is None else brokers.with_servers(name, target)
    return tuple(dict.fromkeys(servers))
