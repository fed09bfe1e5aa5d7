"""Checks the cycles that a topology ends on purpose, by a hop limit, loop detection or deduplication."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from momlint.findings import Report, Severity
from momlint.findings.verdict import Status

RING = """\
momlint: 1
brokers: [a, b, c]
routing: {protocol: relay, guard: GUARD}
links:
  - {from: a, to: b, deduplicated: DROPS}
  - {from: b, to: c}
  - {from: c, to: a, deduplicated: DROPS}
topics:
  news: {publishers: [a], subscribers: [a, b, c]}
"""


def ring(guard: str = "{}", drops: str = "false") -> str:
    return RING.replace("GUARD", guard).replace("DROPS", drops)


def found(report: Report) -> list[tuple[str, Severity]]:
    return [(finding.code, finding.severity) for finding in report.findings if finding.code != "MOM501"]


def assumed(report: Report) -> set[str]:
    return {assumption.condition for assumption in report.verdict.assumptions}


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("text", "condition"),
    [
        (ring("{hops: 2}"), "hop-limits"),
        (ring("{visited: true}"), "loop-detection"),
        (ring(drops="true"), "deduplication"),
    ],
)
def test_a_cycle_that_the_file_ends_is_proved_under_its_guard(text: str, condition: str) -> None:
    report = momlint.check_text(text, "t.yaml")
    assert found(report) == [("MOM802", Severity.NOTE)]
    assert report.verdict.status is Status.PROVED
    assert assumed(report) == {condition}
    assert assumed(momlint.check_text(text, "t.yaml", ignore=["MOM802"])) == {condition}


@pytest.mark.every_case
@pytest.mark.parametrize("guard", ["{}", "{hops: 3}"])
def test_a_copy_that_returns_over_a_plain_link_is_a_duplicate(guard: str) -> None:
    text = ring(guard, drops="true").replace("to: a, deduplicated: true", "to: a")
    report = momlint.check_text(text, "t.yaml")
    assert found(report) == [("MOM804", Severity.ERROR)]
    assert report.verdict.status is Status.FAILED


def test_deduplication_does_not_end_a_cycle_that_sends_a_new_message() -> None:
    text = ring(drops="true").replace("{from: b, to: c}", "{from: b, to: c, unguarded: true, forgets: true}")
    assert found(momlint.check_text(text, "t.yaml")) == [("MOM801", Severity.ERROR)]


def test_a_cycle_in_broker_configuration_is_a_warning_until_it_is_hidden(tmp_path: Path) -> None:
    for name, peer in zip("abc", "bca", strict=True):
        connector = f'<networkConnector uri="static:(tcp://{peer}:61616)" networkTTL="-1"/>'
        (tmp_path / f"{name}.xml").write_text(
            f'<beans><broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}">'
            f"<networkConnectors>{connector}</networkConnectors>"
            '<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors></broker></beans>'
        )
    shown, hidden = momlint.check(tmp_path), momlint.check(tmp_path, ignore=["MOM802"])
    assert (found(shown), shown.verdict.status) == ([("MOM802", Severity.WARNING)], Status.NOT_PROVED)
    assert hidden.verdict.status is Status.PROVED
    assert "accepted-cycles" in assumed(hidden)
