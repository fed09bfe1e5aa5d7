"""Ask momlint about a topology file, for comparison with real brokers."""

from __future__ import annotations

from pathlib import Path

import momlint
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.network import net_of
from momlint.model.bridged.scenarios import scenario_in
from tests.tools.flow.traced import traced


def codes_of(topology: Path) -> set[str]:
    """Return the findings about delivery and incomplete input."""
    return {finding.code for finding in momlint.check(topology).findings} & {"MOM803", "MOM816", "MOM820"}


def reached_in(topology: Path, colour: str, publisher: str, topic: str) -> set[str]:
    """Return the brokers that a message reaches in a colour."""
    (loaded,) = open_bytes(topology.read_bytes(), str(topology), Access.of(str(topology))).topologies
    assert loaded.topology is not None
    (chosen,) = (declared for declared in loaded.topology.colours if declared.name == colour)
    copies = traced(scenario_in(net_of(loaded.topology), chosen).net, publisher, topic)
    assert copies is not None
    return {broker for broker, _ in copies}
