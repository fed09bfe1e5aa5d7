"""Pairs of designs that one real cluster can run: one survives the loss of a zone, and the other does not."""

from __future__ import annotations

from typing import NamedTuple

import yaml

import momlint
from tests.support.verdicts import own_severity


class Design(NamedTuple):
    """One cluster with one topic. `zones` and `racks` have a letter for each member."""

    zones: str
    replicas: int
    min_insync_replicas: int | None = None
    racks: str = ""

    @property
    def members(self) -> list[str]:
        return [f"node{number}" for number in range(1, len(self.zones) + 1)]

    def members_in(self, zone: str) -> list[str]:
        return [name for name, own in zip(self.members, self.zones, strict=True) if own == zone]

    def check(self, product: str) -> momlint.Report:
        brokers = {}
        for position, name in enumerate(self.members):
            brokers[name] = {"cluster": "main", "zone": self.zones[position]}
            if self.racks:
                brokers[name]["rack"] = self.racks[position]
        entry = {"publishers": ["main"], "subscribers": ["main"], "replicas": self.replicas}
        if self.min_insync_replicas:
            entry["min_insync_replicas"] = self.min_insync_replicas
        topology = {
            "momlint": 1,
            "routing": {"product": product},
            "brokers": brokers,
            "topics": {"shop.orders": entry},
            "failures": {"tolerate": {"zones": 1}},
        }
        return momlint.check_text(yaml.safe_dump(topology, sort_keys=False), "topology.yaml")


class Trial(NamedTuple):
    """What to do with a design on real brokers."""

    #: The name of its topic, queue or stream.
    name: str
    design: Design
    #: The members to kill, in addition to those of the earlier trial.
    killed: list[str]
    survivors: list[str]
    #: The members that must hold the copies. It is empty if the design has racks, so that the broker chooses.
    holders: list[str]


def trials_of(product: str, sound: Design, broken: Design) -> tuple[Trial, Trial]:
    """Assert that momlint proves one design and refutes the other. Both then lose the zone of the finding.

    Without racks, the broken design gets the placement of the finding, and the sound one fills that zone first.
    """
    assert sound.check(product).verdict.status == "proved"
    errors = [finding for finding in broken.check(product).findings if own_severity(finding) == "error"]
    assert {finding.code for finding in errors} == {"MOM504"}
    failed = sorted(errors[0].data["failed"])
    (zone,) = {zone for zone in broken.zones if broken.members_in(zone) == failed}
    assert f"zone `{zone}`" in errors[0].message
    first = _trial("sound", sound, zone, already_killed=[])
    assert first.killed
    assert {*first.killed} <= {*failed}
    second = _trial("broken", broken, zone, already_killed=first.killed)
    if not broken.racks:
        second = second._replace(holders=[*errors[0].data["placement"]])
        assert len(second.holders) == broken.replicas
    return first, second


def _trial(name: str, design: Design, zone: str, already_killed: list[str]) -> Trial:
    lost = design.members_in(zone)
    survivors = [member for member in design.members if member not in lost]
    return Trial(
        name=name,
        design=design,
        killed=[member for member in lost if member not in already_killed],
        survivors=survivors,
        holders=[] if design.racks else (lost + survivors)[: design.replicas],
    )
