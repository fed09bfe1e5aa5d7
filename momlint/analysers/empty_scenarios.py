"""Builds the findings for failures that leave no required route (MOM503) or no failover target (MOM409)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Witness
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.takeover import ROLES

_ACCEPT = "accept the outage with `# momlint: ignore[MOM503]` on this line"


def empty_colour(colour: Colour, stranded: Sequence[str]) -> Draft:
    """Return the finding for a colour. `stranded` names its failed brokers whose clients nothing takes over."""
    advice = "add a standby address or a second link, with `takeover` if the clients move to another broker"
    if stranded:
        advice = f"name the broker that serves the clients of {listed(stranded)} under `failures.takeover`"
    return Draft(
        "MOM503",
        colour.place.key,
        phrase("empty-scenario", colour=colour.name),
        help=f"{advice}, or {_ACCEPT}",
        witness=Witness(colour=colour.name),
        label="every required route is exempt",
        data={"colour": colour.name},
    )


def failed_with_targets(
    topology: Topology,
    down: Sequence[int],
    clients: str,
    *,
    when: str,
    colour: str | None,
    whole_cut: tuple[str, ...] = (),
) -> Draft:
    """Return the finding for the first broker in `down`, which fails together with the targets of its `clients`."""
    broker, *targets = (topology.brokers[number].id for number in down)
    noun = phrase("failover-target") if len(targets) == 1 else phrase("failover-targets")
    role = {"role": clients} if clients in ROLES else {}
    return Draft(
        "MOM409",
        topology.takeover_places[down[0]],
        phrase("fail-with-target", broker=broker, who=noun, targets=listed(targets), when=when),
        label=f"its {clients} cannot fail over in this case",
        help=f"name a broker that does not fail together with `{broker}`",
        data={"broker": broker, "adopter": ", ".join(targets), **role},
        witness=Witness(colour, cut=(broker, *targets), whole_cut=whole_cut),
    )


def exempting_tolerance(topology: Topology) -> Draft:
    """Like `empty_tolerance`, if the failures exempt some routes only because they have an unprotected end."""
    return replace(
        empty_tolerance(topology),
        help=f"remove `tolerate`, or give a route a second path so that some failure leaves it, or {_ACCEPT}",
        label="each failure stops or cuts off an end of every route",
    )


def empty_tolerance(topology: Topology) -> Draft:
    """Return the finding for a ``tolerate`` whose failures all exempt every route."""
    assert topology.tolerate is not None
    return Draft(
        "MOM503",
        topology.tolerate.place or topology.place,
        phrase("empty-tolerance"),
        help=f"name the broker that serves a failed broker's clients under `failures.takeover`, or {_ACCEPT}",
        label="each failure stops a publisher or subscriber of every route",
    )
