"""Names the requirements of a topology that a rendered model does not check."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from momlint.cli.console import complain
from momlint.model.topology.uplinks import needs_each_uplink

if TYPE_CHECKING:
    from momlint.model.topology import Topology

_COMMENT_SIGNS = {"smv": "--", "smt2": ";"}


def with_omissions(
    text: str,
    language: str,
    topology: Topology,
    covered: Collection[str],
    *,
    has_ties: bool = False,
    has_wide_subscriptions: bool = False,
    further: Collection[str] = (),
) -> str:
    """Add a comment to a model's heading that lists the declared keys which are not `covered`, and `further` gaps."""
    topics, tolerate = topology.topics, topology.tolerate
    choices = [choice for link in topology.links for choice in link.address_choices]
    may_stop_stores = any(cluster.is_designed or topology.may_lose_brokers for cluster in topology.clusters)
    has_specs = bool(topology.specs) and "specs" in covered
    declared = {
        "delivery of topics": bool(topics),
        "max_hops": any(topic.max_hops is not None for topic in topics),
        "max_latency_ms": any(topic.has_latency_budget for topic in topics),
        "durable": any(topic.durable for topic in topics),
        "tolerate": tolerate is not None and (tolerate.has_failures or tolerate.restarts or tolerate.domain_counts),
        "deduplicated": any(link.deduplicated for link in topology.links),
        "duplicates under several names": has_wide_subscriptions,
        "addresses that are picked at run time": any(not choice.follows_failure for choice in choices),
        "links that stay at a standby": any(choice.follows_failure for choice in choices),
        "takeover": bool(topology.takeover),
        "uplinks": needs_each_uplink(topology),
        "equally short paths": has_ties,
        "specs": bool(topology.specs),
        **dict.fromkeys(further, True),
        "availability of stores": may_stop_stores,
        "specs while a cluster or topic accepts no write": may_stop_stores and has_specs,
        **{section: section in topology.section_places for section in ("pubsub", "delivery")},
    }
    omitted = [key for key, is_declared in declared.items() if is_declared and key not in covered]
    if not omitted:
        return text
    return with_note(
        text, language, f"Omitted in whole or in part: {', '.join(omitted)}. Use `momlint check` for these."
    )


def with_note(text: str, language: str, note: str) -> str:
    """Add a comment below the first line of a model, and print it as a note."""
    complain(f"momlint: note: {note}")
    heading, _, body = text.partition("\n")
    return f"{heading}\n{_COMMENT_SIGNS[language]} {note}\n{body}"
