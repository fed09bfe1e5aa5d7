"""Tests the recipe for a new rule: one file in ``rules/`` and one function in a table ``CHECKS``."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Draft, Span
from momlint.model.topology.resolved import Topology
from momlint.rules import structure
from momlint.rules.bridged import filters
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.routed import checks
from momlint.rules.routed.context import CheckContext
from tests.recipes.catalogue import with_rule

ROUTED = b"""\
momlint: 1
brokers: {a: {site: moon}, b: }
links: [{between: [a, b]}]
"""
BRIDGED = b"""\
momlint: 1
brokers: {a: {site: moon}, b: }
links: [{from: a, to: b}]
routing: {protocol: relay}
"""
WITHOUT_LINKS = BRIDGED.replace(b"links: [{from: a, to: b}]\n", b"")


def find_in_topology(topology: Topology) -> Iterator[Draft]:
    """Yield a finding for each broker whose site is "moon"."""
    for broker in topology.brokers:
        if broker.site == "moon":
            yield Draft("MOM299", broker.declaration, f"broker `{broker.id}` is far away")


def find_in_context(context: CheckContext | BridgedContext) -> Iterator[Draft]:
    return find_in_topology(context.topology)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("family", "table", "check", "applies_to"),
    [
        ("topology", structure.CHECKS, find_in_topology, [ROUTED, BRIDGED, WITHOUT_LINKS]),
        ("forwarding", checks.CHECKS, f"{__name__}:find_in_context", [ROUTED]),
        ("relayed", filters.CHECKS, find_in_context, [BRIDGED]),
    ],
)
def test_a_rule(family, table, check, applies_to, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(table, "MOM299", check)

    def reported(text: bytes, options: Options) -> list[tuple[str, str, Span, str]]:
        findings = merge([lint_bytes(text, "a.yaml", options)], options).findings
        return [(finding.code, finding.rule, finding.span, finding.message) for finding in findings]

    expected = ("MOM299", "far-broker", Span((2, 11), (2, 12)), "broker `a` is far away")  # type: ignore[arg-type]
    with with_rule(tmp_path, family, "MOM299", "far-broker"):
        for text in (ROUTED, BRIDGED, WITHOUT_LINKS):
            assert reported(text, Options(select=("MOM299",))) == ([expected] if text in applies_to else [])
            assert reported(text, Options(ignore=("MOM2", "MOM5"))) == []
