"""Test that ``import`` writes the flows of MirrorMaker in the terms of a design."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands import Run

pytestmark = pytest.mark.slow

FLOW = "clusters = a, b\na.bootstrap.servers = a:9092\nb.bootstrap.servers = b:9092\na->b.enabled = true\n"
IDENTITY = "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"


@pytest.mark.parametrize(
    ("settings", "link"),
    [
        ("", "{from: a, to: b}"),
        ("a->b.topics = orders.*\n", '{from: a, to: b, topics: ["orders*"]}'),
        (IDENTITY, "{from: a, to: b, kind: identity}"),
        ("a->b.topics.exclude = raw\n", '{from: a, to: b, topics: [{filter: raw, deny: true}, "*"]}'),
        ("replication.policy.separator = _\n", None),
        ("a->b.producer.acks = 0\n", None),
    ],
)
def test_a_flow_is_imported_with_its_product(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, settings: str, link: str | None
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mm2.properties").write_text(FLOW + settings)
    imported = run("import", ".").out
    assert ("routing: {product: kafka}" in imported) == (link is not None)
    assert link is None or f"  - {link}  # mm2.properties:" in imported
    assert run("import", "--design", ".", "--output", "topology.yaml").code == 0
    checked = run("check", ".", "--format", "concise")
    assert checked.code == 0, checked.out
