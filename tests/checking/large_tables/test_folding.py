"""The requirements of sound topics stay folded, and unfold to the records that the slices made."""

from pathlib import Path

import pytest

from momlint.checking import Options, lint_unit
from momlint.checking.large_tables import slices
from momlint.findings.folded import Folded, Group
from momlint.findings.masking.text import remember_secrets, remembering_secrets
from momlint.run.cache.store import decode, encode
from tests.checking.large_tables.comparing import check_file
from tests.checking.large_tables.local_executors import LocalExecutors
from tests.run.workers.reports import rendered

pytestmark = pytest.mark.usefixtures("empty_folder")

TOPOLOGY = """momlint: 1
routing: {product: kafka}
brokers: [hub, a, b, c]
links:
  - {for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", kind: identity, topics: ["{name}"]}
topics:
  all: {for_each: topics.csv, topic: "{name}", publishers: [hub], subscribers: ["{to}"], never: ["{never}"]}
"""
#: The subscribers and the forbidden brokers of each class.
ENDS = [("a", ""), ("b", ""), ("c", ""), ("a b", ""), ("a c", "b"), ("b c", "a"), ("a b c", "")]


def write_registry(*, unlisted=""):
    """Write three topics of each class. No link lists the topic `unlisted`."""
    topics, allowed = ["name,to,never"], ["from,to,name"]
    for number, (subscribers, never) in enumerate(3 * ENDS):
        name = f"t{number}"
        topics.append(f"{name},{subscribers},{never}")
        allowed += (f"hub,{broker},{name}" for broker in subscribers.split() if name != unlisted)
    Path("topology.yaml").write_text(TOPOLOGY)
    Path("topics.csv").write_text("\n".join(topics))
    Path("allow.csv").write_text("\n".join(allowed))


def by_class(**options):
    return check_file(units_per_slice=4, engine="graph", **options)


@pytest.mark.every_case
@pytest.mark.parametrize(("unlisted", "status"), [("", "proved"), ("t17", "failed")])
def test_the_text_report_unfolds_nothing(unlisted, status, monkeypatch):
    write_registry(unlisted=unlisted)
    monkeypatch.setattr(Group, "records_like", lambda *_: pytest.fail("a group was unfolded"))
    report = by_class(executors=LocalExecutors())
    assert report.verdict.status.value == status
    assert isinstance(report.verdict.requirements, Folded)
    assert "Alike topics were checked once" in rendered(report, ["text"])["text"]


@pytest.mark.parametrize("unlisted", ["", "t17"])
def test_folding_changes_no_report(unlisted, monkeypatch):
    write_registry(unlisted=unlisted)
    folded = by_class()
    monkeypatch.setattr(slices, "_sound_requirements", lambda *_: {})
    plain = by_class()
    assert isinstance(plain.verdict.requirements, tuple)
    assert folded.verdict == plain.verdict
    assert sorted(folded.proof.requirements) == sorted(plain.proof.requirements)
    assert folded.proof.guarantees == plain.proof.guarantees
    assert rendered(folded) == rendered(plain)


def test_a_secret_of_another_input_is_masked_in_a_folded_key():
    write_registry()
    assert "all for t5 b c a" in [entry.topic for entry in by_class().verdict.requirements]
    with remembering_secrets():
        remember_secrets(["t5"])
        keys = [entry.topic for entry in by_class().verdict.requirements]
    assert "all for *** b c a" in keys


def test_the_cache_stores_folded_requirements():
    write_registry()
    proof = lint_unit("topology.yaml", Options(rows_for_classes=0, engine="graph")).proof
    stored = decode(encode(proof.requirements))
    assert isinstance(stored, Folded)
    assert stored == proof.requirements
