"""Tests MOM826 to MOM829 by disabling each failover safeguard in turn."""

from __future__ import annotations

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding, Report

TOPOLOGY = """\
momlint: 1
sites:
  s1: {brokers: [b1, b11, b111]}
  s2: {parent: s1, brokers: [b2, b22, b222]}
  s3: {parent: s1, brokers: [b3, b33, b333]}
delivery: {routing: flooding, order: none}
clients:
  news: {site: s2, publishes: [A]}
  near: {site: s2, subscribes: [A]}
  far: {site: s3, subscribes: [A]}
failures: {tolerate: {brokers: 1}}
"""
ORDERS = [
    "none",
    "fifo, numbering: publisher",
    "fifo, numbering: link",
    "total, numbering: sequencer",
    "total, numbering: subscriber",
]


def report_of(text: str, **options: object) -> Report:
    chosen = Options(**options)  # type: ignore[arg-type]
    return merge([lint_bytes(text.encode(), "sites.yaml", chosen)], chosen)


def found(order: str, more: str = "", **options: object) -> list[Finding]:
    settings = f"order: {order}{', ' + more if more else ''}"
    return report_of(TOPOLOGY.replace("order: none", settings), **options).findings


def codes(order: str, more: str = "") -> list[str]:
    # The sequencer's position is irrelevant here.
    return [finding.code for finding in found(order, more) if finding.code != "MOM824"]


@pytest.mark.parametrize("order", ORDERS)
def test_nothing_is_wrong_with_the_defaults(order: str) -> None:
    assert codes(order) == []
    report = report_of(TOPOLOGY.replace("order: none", f"order: {order}"))
    assert report.proof.bounds == (
        "No violation with up to 3 events of 2 publishers and 1 crash or false suspicion: no event is lost, duplicated "
        "or out of order; nothing is proved beyond this bound.",
    )


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("setting", ["acknowledge: before-forwarding", "retransmit: false"])
def test_events_are_lost(order: str, setting: str) -> None:
    """A crash loses events that were acknowledged early or are not retransmitted."""
    assert codes(order, setting) == ["MOM827"]


@pytest.mark.parametrize("order", ORDERS)
def test_subscribers_are_forgotten(order: str) -> None:
    assert codes(order, "replicate: [counters, seen]") == ["MOM826"]


@pytest.mark.slow
def test_counters_are_lost() -> None:
    """A standby without counters waits forever for sequence number 1."""
    (finding,) = found("fifo, numbering: publisher", "replicate: [subscriptions, seen]")
    assert finding.code == "MOM826"
    assert finding.witness is not None
    assert finding.witness.trace[-1].startswith("no transmissions remain")
    assert "b1 crashes; b11 takes over" in " ".join(finding.witness.trace) or "takes over" in str(finding.witness.trace)
    assert codes("fifo, numbering: link", "replicate: [subscriptions, seen]") == ["MOM826"]
    # Without ordering there are no counters.
    assert codes("none", "replicate: [subscriptions, seen]") == []


@pytest.mark.slow
def test_lost_counters_cause_reused_numbers_and_reordering() -> None:
    """Both faults are reported, and neither hides the other."""
    text = TOPOLOGY.replace("news: {site: s2", "news: {site: s1").replace("near: {site: s2", "near: {site: s1")
    text = text.replace("order: none", "order: total, replicate: [subscriptions, seen]")
    lost, disordered = report_of(text).findings
    assert (lost.code, disordered.code) == ("MOM826", "MOM829")
    assert lost.span == disordered.span
    assert lost.data["fault"] == "number"
    assert (disordered.data["subscribers"], len(disordered.data["events"])) == (("near", "far"), 2)  # type: ignore[arg-type]
    assert (lost.data["bound_events"], lost.data["bound_publishers"], lost.data["bound_crashes"]) == (3, 2, 1)


@pytest.mark.slow
def test_combined_cause_is_reported_alongside_a_single_cause() -> None:
    """With one event, lost counters cause a duplicate only if `seen` is lost too."""
    smallest = (("events", 1), ("publishers", 1))
    together = "replicate: [subscriptions]"
    (twice,) = found("fifo", together, bound=smallest)
    assert (twice.code, twice.data["causes"]) == ("MOM828", ("counters", "seen"))
    early = found("fifo", f"{together}, acknowledge: before-forwarding", bound=smallest)
    assert [finding.code for finding in early] == ["MOM828", "MOM827"]
    assert early[0].data["causes"] == ("counters", "seen")


@pytest.mark.slow
def test_two_events_get_the_same_sequence_number() -> None:
    text = TOPOLOGY.replace("order: none", "order: total, replicate: [subscriptions, seen]")
    (finding,) = report_of(text, select=("MOM826",)).findings
    assert finding.data["fault"] == "number"
    assert finding.witness is not None
    assert sum(": number 1 for A" in line for line in finding.witness.trace) == 2


@pytest.mark.parametrize("order", ORDERS)
def test_duplicates_occur_without_seen_or_sequence_numbers(order: str) -> None:
    """Sequence numbers also identify duplicates, because each number is processed once."""
    assert codes(order, "replicate: [subscriptions, counters]") == (["MOM828"] if order == "none" else [])


@pytest.mark.slow
def test_several_missing_safeguards() -> None:
    """Each harmful safeguard is reported separately."""
    assert sorted(codes("none", "replicate: [], retransmit: false")) == ["MOM826", "MOM827", "MOM828"]
    assert codes("fifo", "replicate: [subscriptions]") == ["MOM826"]


def test_starving_subscribers_are_not_checked() -> None:
    text = TOPOLOGY.replace("publishes: [A]", "publishes: [A, B]").replace(
        "flooding, order: none", "filtering, order: fifo"
    )
    report = report_of(text)
    assert [finding.code for finding in report.findings] == ["MOM822"]
    assert "not checked: `far` (see MOM822)" in report.proof.bounds[0]


def test_too_few_replicas_are_reported_once() -> None:
    """MOM825 reports a single-broker site, and the failover check adds no finding."""
    text = TOPOLOGY.replace("brokers: [b1, b11, b111]", "brokers: [b1]")
    assert [finding.code for finding in report_of(text).findings] == ["MOM825"]


@pytest.mark.slow
def test_bound_is_reported_and_configurable() -> None:
    more = "replicate: [subscriptions, seen]"
    # A single event cannot leave a gap in the sequence.
    assert found("fifo", more, bound=(("events", 1),)) == []
    (finding,) = found("fifo", more, bound=(("events", 2), ("publishers", 1)))
    assert finding.label == "with up to 2 events of 1 publisher and 1 crash or false suspicion"
    assert found("fifo", more, bound=(("crashes", 0),)) == []


def test_timeout_is_undecided() -> None:
    (finding,) = found("fifo, numbering: link", timeout=1e-9)
    assert finding.code == "MOM901"
    assert "whether events are lost, duplicated or out of order with up to 3 events" in finding.message
