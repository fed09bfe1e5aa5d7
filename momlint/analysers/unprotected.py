"""Words the advice and the finding about ``failures.unprotected``, for the routed and the bridged analyser."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place
from momlint.model.topology.resolved import Topology
from momlint.model.topology.short_forms.empty_entries import empty_requirement


def idle_entry(topology: Topology, place: Place, brokers: Iterable[int]) -> Draft:
    """Return MOM205 for the item at `place`, whose brokers exempt no route."""
    why = phrase("never-cut-off", brokers=listed([topology.brokers[broker].id for broker in brokers]))
    help_ = "remove this item, or select the brokers of the publishers and subscribers that may be cut off"
    return empty_requirement(place, "unprotected", why, help_)


def with_uplink_advice(help_: str, isolated: Sequence[str]) -> str:
    """Extend the help of MOM502. `isolated` names the ends of its route that have lost their last link."""
    if not isolated:
        return help_
    names = " or ".join(f"`{name}`" for name in isolated)
    return f"{help_}; if {names} may be cut off, list it under `failures.unprotected`"
