"""Tests how ``max_outage``, ``rate`` and ``backlog`` are read, and the mistakes in them."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.prove.bridged.backlogs.designs import FLEET, checked, design, limits_to_set, only, timed
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.every_case
#: The text to replace in `FLEET`, its replacement, the line of the error, and a part of its message or help.
MISTAKES = {
    "no-unit": ("8h", "8", 11, "one of the units"),
    "months-or-minutes": ("8h", "30m", 11, "write `30min`"),
    "spelt-out": ("8h", "8 hours", 11, "write `8h`"),
    "no-outage": ("8h", "0s", 11, "above 0"),
    "rate-without-unit": ("30/min", "30", 11, "as in `30/min`"),
    "rate-in-words": ("30/min", "30 per minute", 11, "write `30/min`"),
    "rate-in-bytes": ("30/min", "5MB/s", 11, "a rate such as"),
    "zero": ("300000", "0", 9, "write `unlimited`"),
    "minus-one": ("max_messages: 300000", "max_age: -1", 9, "write `unlimited`"),
    "abbreviated": ("300000", "300k", 9, "a plain number"),
    "not-a-mapping": ("{max_messages: 300000}", "300000", 9, "backlog: {max_messages: "),
    "empty": ("{max_messages: 300000}", "{}", 9, "states no limit"),
    "other-direction": ("{max_messages: 300000}", "{hq->hub: {max_messages: 5}}", 9, "`hub->hq`"),
    "without-durable": ("durable: true, max_outage", "max_outage", 11, "`durable: true`"),
    "variable-without-rows": ("30/min", '"{rate}"', 11, "`for_each` with rows"),
    "guessed-retention": ("backlog: {max_messages: 300000}", "retention: 4d", 9, "backlog: {max_messages"),
    "guessed-setting": ("backlog: {max_messages: 300000}", "max_queued_messages: 5", 9, "backlog: {max_messages"),
    "guessed-buffer": ("backlog: {max_messages: 300000}", "buffer: 5", 9, "backlog: {max_messages"),
    "guessed-inside": ("max_messages: 300000", "max_queued_messages: 5", 9, "`max_messages`"),
    "guessed-outage": ("max_outage", "outage", 11, "`max_outage: 8h`"),
    "setting-on-broker": ("  hub:", "  hub: {max_queued_messages: 5}", 5, "backlog: {max_messages"),
    "bandwidth": ("backlog: {max_messages: 300000}", "bandwidth: 5", 9, "does not check bandwidth"),
    "capacity": ("  hub:", "  hub: {capacity: 5}", 5, "does not check bandwidth, capacity"),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_gets_one_error_at_its_line(name: str) -> None:
    old, new, line, advice = MISTAKES[name]
    finding = only(checked(FLEET.replace(old, new)), "MOM102")
    assert finding.span.start.line == line
    assert advice in f"{finding.message} {finding.help}"


def test_rate_needs_publishers() -> None:
    finding = only(checked(FLEET + '  "sales/eu": {subscribers: [hub], rate: 1/s}\n'), "MOM102")
    assert (finding.span.start.line, "`publishers`" in finding.message) == (12, True)


def test_kafka_counts_no_messages() -> None:
    text = design(["{from: a, to: b, kind: identity, backlog: {max_messages: 5}}"], [timed()], "[a, b]", "kafka")
    assert "`max_messages` does not apply" in checked(text).findings[0].message


def test_the_other_keys_need_max_outage() -> None:
    report = checked(FLEET.replace(", max_outage: 8h", ""))
    assert [(finding.code, finding.span.start.line) for finding in report.findings] == [("MOM205", 8), ("MOM205", 11)]
    assert report.verdict.status != "proved"


def test_a_sheet_gives_each_shop_its_own_values(tmp_path: Path) -> None:
    text = (
        "momlint: 1\nrouting: {product: mosquitto}\nbrokers:\n  hq:\n  '{shop}': {for_each: shops.csv}\nlinks:\n"
        "  - {for_each: shops.csv, from: '{shop}', to: hq, durable: true, backlog: {max_messages: '{queue}'}}\n"
        "topics:\n  'sales/{shop}': {for_each: shops.csv, publishers: ['{shop}'], subscribers: [hq], durable: true,\n"
        "    rate: '{rate}', max_outage: '{outage}'}\n"
    )
    sheet = "shop,queue,rate,outage\nbig,7200,2/s,1h\nsmall,unlimited,1/min,2d\n"
    write({"topology.yaml": text, "shops.csv": sheet}, tmp_path)
    values = {place: value for place, _, value in limits_to_set(check(tmp_path))}
    assert values == {"big": "7200", "small": "0", "hq": "7200"}
    for old, new, code in (("7200", "7199", "MOM820"), ("2/s", "2", "MOM102")):
        write({"shops.csv": sheet.replace(old, new)}, tmp_path)
        finding = only(check(tmp_path), code)
        assert (Path(finding.file).name, finding.span.start.line) == ("shops.csv", 2)


TWO_WAY = FLEET.replace('from: "shop-*", to: hub', 'between: ["shop-*", hub]')
RAISED = TWO_WAY.replace("topics:", '  - {from: hub, to: "shop-*", backlog: {max_messages: 290000}}\ntopics:')


def test_a_one_way_entry_overrides_one_direction() -> None:
    assert "`shop-01--hub` states the lowest" in only(checked(TWO_WAY), "MOM820").help
    report = checked(RAISED)
    assert report.summary.links == 21
    assert {("hub", "max_queued_messages", "290000"), ("shop-01", "max_queued_messages", "20000")} < limits_to_set(
        report
    )
    assert only(checked(RAISED.replace("20000", "14399")), "MOM820").span.start.line == 8


def test_a_one_way_entry_overrides_a_written_link() -> None:
    links = [
        "{between: [a, b], durable: true, backlog: {max_messages: 200}}",
        "{from: a, to: b, backlog: {max_age: 1s}}",
    ]
    assert only(checked(design(links, [timed()], "[a, b]")), "MOM820").span.start.line == 6


def test_the_long_form_keeps_each_direction(tmp_path: Path) -> None:
    write({"topology.yaml": RAISED}, tmp_path)
    code, long_form = run("render", "--to", "yaml", str(tmp_path / "topology.yaml"))
    assert code == 0
    assert limits_to_set(checked(long_form)) == limits_to_set(checked(RAISED))
