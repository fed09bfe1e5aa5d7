"""Compares the verdicts of active and passive designs with what a real MirrorMaker leaves at the standby."""

from __future__ import annotations

from typing import NamedTuple

import pytest

import momlint
from tests.brokers.kafka import cluster, running
from tests.brokers.mirrormaker import MIRROR, SETTINGS, run_mirrormaker
from tests.support.verdicts import own_severity

pytestmark = [pytest.mark.slow, pytest.mark.release]


class Design(NamedTuple):
    """A topic whose clients move from `east` to `west`, the direction of its mirror, and the names that they read."""

    topic: str
    source: str
    target: str
    arrives_as: str

    def check(self) -> momlint.Report:
        text = f"""momlint: 1
routing: {{product: kafka}}
brokers:
  east-1: {{cluster: east, site: east}}
  west-1: {{cluster: west, site: west}}
links: [{{from: {self.source}, to: {self.target}, topics: [{self.topic}]}}]
topics:
  {self.topic}: {{publishers: [east], subscribers: [east], arrives_as: "{self.arrives_as}", durable: true}}
failures:
  tolerate: {{sites: 1}}
  takeover: {{east: [west]}}
"""
        return momlint.check_text(text, "topology.yaml")


SOUND = Design("orders", "east", "west", "*orders")
REVERSED = Design("payments", "west", "east", "*payments")
OTHER_NAME = Design("refunds", "east", "west", "refunds")
DESIGNS = SOUND, REVERSED, OTHER_NAME


def properties() -> str:
    settings = {"clusters": "east, west", "east.bootstrap.servers": "east:9092", **SETTINGS}
    for design in DESIGNS:
        flow = f"{design.source}->{design.target}"
        settings[f"{flow}.enabled"] = "true"
        settings[f"{flow}.topics"] = ", ".join(other.topic for other in DESIGNS if other.source == design.source)
    return "".join(f"{key} = {value}\n" for key, value in settings.items())


def test_only_the_proved_standby_has_the_earlier_records() -> None:
    assert SOUND.check().verdict.status == "proved"
    for design in (REVERSED, OTHER_NAME):
        assert {finding.code for finding in design.check().findings if own_severity(finding) == "error"} == {"MOM820"}

    with running(cluster("east") | cluster("west") | MIRROR) as console:
        for host in ("east", "west"):
            console.require(f"{host}:9092 create {design.topic} 1 1" for design in DESIGNS)
            console.require(f"{host}:9092 write {design.topic} from-{host}" for design in DESIGNS)
        run_mirrormaker(console, properties())
        # Each mirror works, so a missing record is not merely late.
        for design in DESIGNS:
            copied = console.ask([f"{design.target}:9092 read {design.source}.{design.topic}"])
            assert copied == [f"from-{design.source}"]

        console.project.processes["east"].kill()
        console.project.processes["east"].wait()
        answers = console.ask(f"west:9092 records {design.arrives_as.replace('*', '.*')}" for design in DESIGNS)
    found = {design: {*answer.split()} for design, answer in zip(DESIGNS, answers, strict=True)}
    assert found == {SOUND: {"from-east", "from-west"}, REVERSED: {"from-west"}, OTHER_NAME: {"from-west"}}
