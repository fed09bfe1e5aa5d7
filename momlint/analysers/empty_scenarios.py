"""Builds MOM503, for the failures that leave no required route to check."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Witness
from momlint.model.topology.resolved import Colour, Topology


def empty_colour(colour: Colour, stranded: Sequence[str]) -> Draft:
    """Return the finding for a colour. `stranded` names its failed brokers whose clients nothing takes over."""
    advice = "add a standby address or a second link, with `takeover` if the clients move to another broker"
    if stranded:
        advice = f"name the broker that serves the clients of {listed(stranded)} under `failures.takeover`"
    return Draft(
        "MOM503",
        colour.place.key,
        phrase("empty-scenario", colour=colour.name),
        help=f"{advice}, or remove the scenario",
        witness=Witness(colour=colour.name),
        label="every required route is exempt",
        data={"colour": colour.name},
    )


def empty_tolerance(topology: Topology) -> Draft:
    """Return the finding for a ``tolerate`` whose failures all exempt every route."""
    assert topology.tolerate is not None
    return Draft(
        "MOM503",
        topology.tolerate.place or topology.place,
        phrase("empty-tolerance"),
        help="name the broker that serves a failed broker's clients under `failures.takeover`, or remove `tolerate`",
        label="each failure stops a publisher or subscriber of every route",
    )
