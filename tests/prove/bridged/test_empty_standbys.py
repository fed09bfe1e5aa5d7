"""A failover target must already have a durable topic, under a name that its subscribers read."""

import pytest

from tests.support.repositories import check, codes, run, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

MIRROR = "{from: east, to: west, topics: [orders]}"
AT_EAST = "publishers: [east], subscribers: [east]"
DURABLE = f"{AT_EAST}, durable: true"
BOTH_NAMES = f'{DURABLE}, arrives_as: "*orders"'
FAILOVER = "tolerate: {brokers: 1, among: [east]}, takeover: {east: [west]}"


def checked(links="", entry=DURABLE, failures=FAILOVER, product="kafka", brokers="[east, west, north]", more=""):
    lines = [
        "momlint: 1",
        f"routing: {{product: {product}}}",
        f"brokers: {brokers}",
        f"links: [{links}]",
        f"topics: {{orders: {{{entry}}}{more}}}",
        f"failures: {{{failures}}}",
    ]
    write({"topology.yaml": "\n".join(lines) + "\n"})
    return check("topology.yaml")


def empty_standbys(report):
    return [finding.data["standby"] for finding in report.findings if finding.reason == "empty-standby"]


def limits(report):
    return {limit.name: limit.subjects for limit in report.verdict.limits}


@pytest.mark.parametrize(
    ("links", "entry", "line", "advice"),
    [
        ("", BOTH_NAMES, 6, 'add the link `{from: east, to: west, topics: ["orders"]}`'),
        ("", DURABLE, 6, 'also set `arrives_as: "*orders"`'),
        ("{from: west, to: east, topics: [orders]}", BOTH_NAMES, 4, "reverse this link"),
        ("{from: east, to: west, topics: [clicks]}", BOTH_NAMES, 4, "let this link forward `orders`"),
        (MIRROR, DURABLE, 5, 'set `arrives_as: "*orders"`'),
        ("", f"{DURABLE}, never: [west]", 6, "choose another target"),
    ],
)
def test_the_finding_shows_the_line_to_change(links, entry, line, advice):
    (finding,) = (finding for finding in checked(links, entry).findings if finding.code == "MOM820")
    assert finding.span.start.line == line
    assert advice in finding.help


@pytest.mark.parametrize(
    ("product", "links", "entry"),
    [
        ("kafka", MIRROR, BOTH_NAMES),
        ("kafka", "{from: east, to: west, kind: identity}", DURABLE),
        ("kafka", "{from: east, to: north}, {from: north, to: west}", BOTH_NAMES),
        ("mosquitto", MIRROR, DURABLE),
        ("rabbitmq", MIRROR, DURABLE),
        ("rabbitmq", "{from: east, to: west, kind: federation}", DURABLE),
        ("nats", "{from: east, to: west, durable: true}", DURABLE),
    ],
)
def test_a_standby_with_a_copy_is_proved(product, links, entry):
    report = checked(links, entry, product=product)
    assert codes(report) == []
    assert verdict(report).startswith("Proved")
    assert "lost-broker" in limits(report)
    assert "The brokers keep running" not in verdict(report)


@pytest.mark.parametrize(
    ("product", "links"),
    [
        ("mosquitto", ""),
        ("rabbitmq", "{from: east, to: north, kind: federation}, {from: north, to: west, kind: federation}"),
        ("nats", "{between: [east, west], kind: leaf}"),
        ("nats", "{between: [east, west], kind: gateway}"),
    ],
)
def test_other_products_need_a_copy_if_all_clients_move(product, links):
    assert empty_standbys(checked(links, product=product)) == ["west"]


@pytest.mark.parametrize(
    ("failures", "empty"),
    [
        ("tolerate: {brokers: 1}", []),
        ("tolerate: {brokers: 2}", ["north"]),
        ("tolerate: {brokers: 2, among: [east, north]}", []),
        ("colours: {normal: [], both: [east, west]}", ["north"]),
    ],
)
def test_a_later_target_counts_only_if_a_failure_reaches_it(failures, empty):
    report = checked(MIRROR, BOTH_NAMES, f"{failures}, takeover: {{east: [west, north]}}")
    assert report.summary.links == 1
    assert empty_standbys(report) == empty


def test_a_nats_link_fills_a_standby_only_as_an_assumed_source():
    report = checked("{between: [east, west], kind: gateway, durable: true}", product="nats")
    assert "jetstream-source" in {assumption.condition for assumption in report.verdict.assumptions}


def test_a_fleet_of_local_entries_checks_its_standby():
    fleet = ', "jobs/{n}": {for_each: {n: 1..3}, publishers: ["s{n}"], subscribers: ["s{n}"], durable: true}'
    failures = 'tolerate: {brokers: 1}, takeover: {"s*": [east]}'
    options = {"product": "mosquitto", "brokers": "[east, s1, s2, s3]", "more": fleet}
    assert codes(checked('{from: "s*", to: east}', AT_EAST, failures, **options)) == []
    assert empty_standbys(checked("{from: [s1, s2], to: east}", AT_EAST, failures, **options)) == ["east"]


def test_an_entry_that_tolerates_no_lost_broker_needs_no_copy():
    assert empty_standbys(checked(MIRROR, f"{DURABLE}, tolerate: {{links: 1}}")) == []


def test_each_publisher_must_reach_the_standby():
    entry = 'publishers: [east, north], subscribers: [east], durable: true, arrives_as: "*orders"'
    report = checked(f"{MIRROR}, {{from: north, to: east}}", entry)
    assert [finding.witness.source for finding in report.findings if finding.code == "MOM820"] == ["north"]


def test_the_topics_of_one_missing_link_share_a_finding():
    (finding,) = checked(more=f", refunds: {{{DURABLE}}}").findings
    assert finding.affected.topics == ("orders", "refunds")


def test_a_standby_that_subscribes_gets_only_the_finding_about_delivery():
    assert codes(checked(entry="publishers: [east], subscribers: [east, west], durable: true")) == ["MOM803 error"]


def test_without_durable_the_verdict_names_the_missing_copy():
    report = checked(entry=AT_EAST)
    assert verdict(report).startswith("Proved")
    assert limits(report)["empty-standby"] == ("`orders` at `west`",)
    assert "lost-broker" not in limits(report)


def test_a_failover_that_changes_the_name_is_explained():
    ends = "publishers: [east], subscribers: [west]"
    (finding,) = checked(MIRROR, f"{ends}, arrives_as: east.orders").findings
    assert "at `west` to `orders`, but the subscribers read `east.orders`" in finding.message
    assert 'set `arrives_as: "*orders"`' in finding.help
    query = ("topology.yaml", "--from", "east", "--to", "west", "--topic", "orders", "--fail", "east")
    code, output = run("why", *query)
    assert code == 1
    assert "the subscribers read only `east.orders`" in output

    assert codes(checked(MIRROR, f'{ends}, arrives_as: "*orders"')) == []
    assert run("why", *query)[0] == 0
