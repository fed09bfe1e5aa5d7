"""Tests that the short verdict says what is particular to its input, once, and counts the rest."""

from __future__ import annotations

import pytest

import momlint
from momlint.findings import Report
from momlint.findings.verdict import Limit
from momlint.report.assumptions import CONDITIONS
from momlint.report.not_covered import LIMITS
from momlint.report.text import render
from momlint.report.wording import shown_verdict
from tests.report.designs import KAFKA
from tests.support.paths import CHECKOUT
from tests.support.verdicts import items_under, verdict_in, verdict_text

DESIGNS = sorted((CHECKOUT / "examples" / "designs").glob("*.yaml"))
FARMS = """\
momlint: 1
routing: {product: mosquitto}
brokers: {"barn-{n}": {for_each: {n: 1..2}}, mill-a: , mill-b: , market: {external: true}}
links:
  - {from: "barn-*", to: mill-a, alternatives: {mill-a: [mill-b]}, durable: true, backlog: {max_messages: 900}}
  - {from: "mill-*", to: market, durable: true, backlog: {max_messages: 900},
     topics: [{filter: "yield/#", to: yields}, "weather/#"]}
topics:
  "yield/#":
    {publishers: ["barn-*"], subscribers: [market], arrives_as: yields, durable: true, max_outage: 1h, rate: 1/min}
  "weather/#": {publishers: ["barn-*"], subscribers: [market], rate: 1/min}
failures: {tolerate: {brokers: 1, among: ["mill-*"]}}
"""


def checked(text: str) -> Report:
    report = momlint.check_text(text, engine="graph")
    assert report.verdict.status == "proved"
    return report


def test_a_kafka_design_has_its_entry_its_settings_and_its_losses() -> None:
    assert verdict_text(checked(KAFKA), verbose=False).splitlines()[1:] == [
        "  orders  is published and read at `east`. Subscribers read it as `*orders` (regex `.*orders`). It stays "
        "writable. Acknowledged records survive inside `east` and `west`, unless a whole cluster is lost.",
        "  No message loops. Checked by graph search.",
        "You must set:",
        "  Producers    `acks=all` for `orders` (the default since Kafka 3.0)",
        "  Consumers    for `*orders`: `auto.offset.reset=earliest`; `share.auto.offset.reset=earliest`, only with "
        "share groups",
        "  MirrorMaker  for `east->west`: `refresh.topics.interval.seconds=30` and `replication.factor=3`; "
        "`dedicated.mode.enable.internal.rest=true`, only with a dedicated MirrorMaker",
        "  west         `min.insync.replicas=2` and `replication.factor=3` for the topics `east.orders` and `orders`, "
        "which you create before any client starts",
        "Assumed:",
        "  Clients fail over from `east` to `west`.",
        "  MirrorMaker has workers in several places, so that one still runs after each covered failure.",
        "Not covered:",
        "  Durable records of `orders` may be lost if `east` is lost while only it holds them, if an outage outlasts "
        "their retention (7 days by default), or if a failover skips them.",
        "`--verbose` adds 7 caveats common to all Kafka designs.",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("design", DESIGNS, ids=lambda path: path.stem)
def test_no_setting_or_assumption_is_dropped(design) -> None:
    report = checked(design.read_text(encoding="utf-8"))
    short, full = verdict_text(report, verbose=False), verdict_text(report)
    general = [item.text for item in shown_verdict(report).general.items]
    assert short.splitlines()[-1].startswith(f"`--verbose` adds {len(general)} caveat")
    assert all(text in full and text not in short for text in general)
    assert "`--verbose` adds" not in full
    for assumption in items_under("Assumed", full):
        assert any(map(assumption.startswith, (*items_under("Assumed", short), *general))), assumption
    settings = " ".join(items_under("You must set", short))
    for setting in report.verdict.settings:
        assert setting.name in settings or f"QoS `{setting.value}`" in settings


def test_the_durable_entries_and_the_others_each_have_one_sentence_about_loss() -> None:
    others, durable = items_under("Not covered", render(checked(FARMS)))
    assert others == "Messages of `weather/#` may be lost during a failure, until brokers and clients reconnect."
    assert durable.startswith("Durable messages of `yield/#` may be lost if ")
    assert "if `mill-a` or `mill-b` is lost while only it holds them" in durable
    assert "if another failure happens during an outage" in durable


def test_each_limit_is_printed_or_counted() -> None:
    report = checked(FARMS)
    for name, wording in LIMITS.items():
        report.verdict = report.verdict._replace(limits=(Limit(name, ("yield/#",)),))
        verdict = shown_verdict(report)
        is_counted = f"{wording.sentence}." in [item.text for item in verdict.general.items]
        assert is_counted == wording.is_general, name
        assert ("Not covered" in dict(verdict.lists)) != is_counted, name


def test_a_loss_of_only_some_durable_entries_names_them() -> None:
    report = checked(
        FARMS.replace(", rate: 1/min}\nfailures", ", durable: true, max_outage: 1h, rate: 1/min}\nfailures")
    )
    report.verdict = report.verdict._replace(limits=(Limit("absent-subscribers", ("yield/#",)),))
    assert items_under("Not covered", render(report))[0].startswith(
        "Durable messages of `yield/#` and `weather/#` may be lost if a subscriber stays away (for `yield/#`)"
    )


def test_a_connector_is_particular_and_a_whole_group_of_brokers_is_a_pattern() -> None:
    verdict = verdict_in(render(checked(FARMS)))
    assert "A connector or another client runs each link whose filter has a wildcard and `to`." in verdict
    assert (
        "if any one broker among `mill-*` is lost.\n  yield/#    from `barn-*` reaches `market` as `yields`." in verdict
    )
    one_more = FARMS.replace("n: 1..2", "n: 1..3").replace('publishers: ["barn-*"]', "publishers: [barn-1, barn-2]")
    assert "from `barn-1` and `barn-2` reaches" in verdict_in(render(checked(one_more)))


def test_no_general_sentence_names_a_part_of_the_input() -> None:
    assert not [name for name, wording in CONDITIONS.items() if wording.is_general and wording.lists]
    assert not [name for name, wording in LIMITS.items() if wording.is_general and "{" in wording.sentence]


def test_a_setting_that_must_be_absent_continues_its_sentence() -> None:
    design = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [ship, shore]
links: [{from: ship, to: shore, kind: shovel, durable: true, backlog: {max_messages: 9000, max_age: unlimited}}]
topics:
  logs: {publishers: [ship], subscribers: [shore], durable: true, max_outage: 1h, rate: 30/min}
"""
    assert "(or no limit) and no `message-ttl`" in verdict_text(checked(design), verbose=False)
