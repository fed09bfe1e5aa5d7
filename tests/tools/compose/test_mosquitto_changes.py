"""Tests the changes of a Mosquitto design. `tests/brokers/trials/test_mosquitto_changes.py` runs them on brokers."""

import json
from pathlib import Path

import pytest

from tests.support.repositories import write
from tests.tools.compose.designs import contents, render
from tests.tools.compose.mosquitto_designs import SALES, UPLINK, design, downlink, grants, lines, through

pytestmark = pytest.mark.every_case

OUTAGE = '"pos/sales": {publishers: [shop], subscribers: [hub], durable: true, rate: 1/min, max_outage: 1h}'
NO_CARDS = '{filter: "pos/card/#", deny: true}, "pos/#"'
EXTERNAL = "{shop: , hub: {external: true, hosts: [mq.example.net]}}"


def changed(run, *designs, arguments=()):
    """Render some designs in turn, and return the output of the last. A further run must then change no file."""
    for text in designs:
        ran = render(run, text, *arguments)
        assert ran.code == 0, ran.out
    written = contents()
    assert render(run).code == 0
    assert contents() == written
    return " ".join(ran.out.split())


def refused(run, text, *arguments):
    """Return the output for a design that must change no file."""
    written = contents()
    ran = render(run, text, *arguments)
    assert (ran.code, contents()) == (1, written)
    return " ".join(ran.out.split())


def ids(broker):
    return lines(f"{broker}/mosquitto.conf", "remote_clientid", "local_clientid")


@pytest.mark.slow
@pytest.mark.parametrize(
    "link",
    [
        'between: [shop, hub], topics: ["sales/#"], durable: true',
        f"id: uplink, {UPLINK}",
        'from: shop, to: hub, topics: ["#"], durable: true',
    ],
)
def test_a_changed_link_keeps_its_sessions(run, link):
    changed(run, design(UPLINK, topics=SALES), design(link, topics=SALES))
    assert ids("shop") == ["remote_clientid shop-to-hub"]


def test_a_durable_link_keeps_its_dialling_end_for_a_new_denial(run):
    link = "from: shop, to: hub, durable: true, topics: [{}]"
    changed(run, design(link.format('"pos/#"')), design(link.format(NO_CARDS)))
    assert grants("hub", "shop-to-hub") == ["topic deny pos/card/#", "topic write pos/#"]


@pytest.mark.slow
def test_the_other_end_continues_the_backlog_if_it_must_dial(run):
    link = "from: shop, to: hub, durable: true, topics: [{}]"
    changed(run, design(link.format('"pos/#"'), topics=OUTAGE))
    assert lines("shop/mosquitto.conf", "remote_username") == ["remote_username local.shop-to-hub"]
    changed(run, design(link.format(NO_CARDS), topics=OUTAGE))
    assert ids("hub") == ["remote_clientid local.shop-to-hub"]
    assert grants("shop", "local.shop-to-hub") == ["topic deny pos/card/#", "topic read pos/#"]


@pytest.mark.slow
def test_one_bridge_continues_the_backlogs_of_two(run):
    down = 'from: hub, to: shop, topics: ["prices/#"], durable: true'
    topics = f'{SALES}\n  "prices/#": {{publishers: [hub], subscribers: [shop], durable: true}}'
    apart = design(UPLINK, down, topics=topics)
    changed(run, apart, design(f"connection: wan, {UPLINK}", f"connection: wan, {down}", topics=topics))
    assert ids("shop") == ["remote_clientid local.hub-to-shop", "local_clientid local.shop-to-hub"]
    changed(run, apart)
    assert ids("hub") == ["remote_clientid hub-to-shop"]
    assert lines("shop/mosquitto.conf", "remote_username") == ["remote_username local.shop-to-hub"]


@pytest.mark.slow
def test_a_backlog_follows_its_link_to_another_receiver(run):
    changed(run, through("hub"), through("spare"))
    assert ids("shop") == ["remote_clientid shop-to-spare", "local_clientid local.shop-to-hub"]


@pytest.mark.slow
def test_a_backlog_relies_on_no_subscription_that_may_not_exist_yet(run):
    """`office` dials `spare` because of the denial, and may never have connected."""
    onward = "from: spare, to: office, topics: ["
    before, after = (through(relay).replace(onward, f"{onward}{NO_CARDS}, ") for relay in ("hub", "spare"))
    changed(run, before)
    assert "may wait in the session `local.shop-to-hub`" in refused(run, after)


@pytest.mark.slow
def test_a_new_receiver_gets_no_backlog_of_a_removed_one(run):
    before, after = (design(UPLINK, topics=SALES).replace("hub", name) for name in ("hub", "office"))
    changed(run, before, after, arguments=["--allow-loss"])
    assert ids("shop") == ["remote_clientid shop-to-office"]


@pytest.mark.slow
def test_a_new_link_takes_no_session_that_another_has_kept(run):
    other = 'from: shop, to: hub, topics: ["stock/#"], durable: true'
    changed(run, design(UPLINK, topics=SALES), design(other, f"id: sales, {UPLINK}", topics=SALES))
    assert ids("shop") == [
        *("remote_clientid shop-to-hub", "local_clientid local.shop-to-hub-2"),
        *("remote_clientid sales", "local_clientid local.shop-to-hub"),
    ]


@pytest.mark.slow
def test_a_stranded_backlog_is_refused_and_the_advice_works(run):
    changed(run, through("hub"))
    direct = design(UPLINK.replace("hub", "office"), brokers="[shop, hub, spare, office]")
    whole = f"{direct}topics:\n  {SALES.replace('hub', 'office')}\n"
    output = refused(run, whole, "--allow-loss")
    assert "`sales/#` may wait in the session `local.hub-to-office` at `hub`" in output
    assert "would not take them to `office`" in output
    changed(run, direct, arguments=["--allow-loss"])
    changed(run, whole)


@pytest.mark.parametrize(
    "links",
    [
        ('{filter: "sales/eu/#", deny: true}, "sales/#"', '"sales/eu/#"'),
        ('"sales/+/#"', '"sales"'),
    ],
)
def test_a_backlog_cannot_split(run, links):
    changed(run, design(UPLINK, topics=SALES))
    parts = (f"id: part-{n}, from: shop, to: hub, durable: true, topics: [{topics}]" for n, topics in enumerate(links))
    assert "may wait in the session `local.shop-to-hub`" in refused(run, design(*parts, topics=SALES))


@pytest.mark.slow
def test_a_route_that_was_always_split_allows_other_changes(run):
    def split(extra):
        onward = 'from: spare, to: hub, durable: true, topics: ["sales/+/#", sales]'
        return design(f'from: shop, to: spare, topics: ["sales/#", {extra}], durable: true', onward, topics=SALES)

    changed(run, split("stock"), split("staff"))


def test_a_backlog_under_an_old_prefix_is_refused(run):
    def prefixed(prefix):
        first = f'from: shop, to: spare, durable: true, topics: [{{filter: "sales/#", add: {prefix}/}}]'
        second = f'from: spare, to: hub, durable: true, topics: [{{filter: "{prefix}/sales/#", strip: {prefix}/}}]'
        return design(first, second, topics=SALES)

    changed(run, prefixed("a"))
    assert "`a/sales/#` may wait in the session `local.spare-to-hub`" in refused(run, prefixed("b"))


@pytest.mark.parametrize("brokers", ["[shop, hub]", EXTERNAL])
@pytest.mark.sample(1)
def test_a_bridge_cancels_the_subscriptions_of_all_earlier_runs(run, brokers):
    designs = [downlink(each, brokers=brokers) for each in ("prices/#", "prices/a/#", "prices/a/b")]
    assert "and checked them" in changed(run, *designs[:1])
    assert "and checked" in changed(run, *designs[1:])
    assert lines("shop/mosquitto.conf", "topic prices") == [
        "topic prices/a/b in 1",
        'topic prices/# out 0 $SYS/unsubscribe/ ""',
        'topic prices/a/# out 0 $SYS/unsubscribe/ ""',
    ]
    changed(run, designs[0])
    assert lines("shop/mosquitto.conf", "topic prices/#") == ["topic prices/# in 1"]


def test_a_broker_without_a_database_has_no_old_subscription(run):
    changed(run, downlink("prices/#", durable="false"), downlink("prices/a", durable="false"))
    assert lines("shop/mosquitto.conf", "topic prices") == ["topic prices/a in 0"]


def test_a_bridge_that_cannot_unsubscribe_keeps_its_filters(run):
    changed(run, downlink("sales/#", "prices/#", durable="false", topics=SALES))
    output = refused(run, downlink("sales/#", durable="false", topics=SALES))
    assert "cannot cancel its earlier subscription to `prices/#`" in output


def test_the_owner_hears_of_an_abandoned_session_at_an_external_broker(run):
    output = changed(run, downlink("prices/#", brokers=EXTERNAL), design(UPLINK, brokers="[shop, hub]"))
    assert "No bridge reads the session `shop-to-hub` at `mq.example.net` any more" in output


@pytest.mark.slow
def test_a_removed_link_loses_its_grants_and_its_broker_keeps_the_database(run):
    before, after = design(UPLINK, topics=SALES), design("from: spare, to: hub")
    changed(run, before, after, arguments=["--allow-loss"])
    assert lines("hub/acl", "user ") == ["user app-hub", "user operator", "user spare-to-hub"]
    assert lines("hub/mosquitto.conf", "persistence ") == ["persistence true"]
    changed(run, design(f"id: again, {UPLINK}", topics=SALES))
    assert ids("shop") == ["remote_clientid shop-to-hub"]


def limited(*limits):
    links = (
        f"id: l{n}, from: shop, to: hub, topics: [t{n}], durable: true, backlog: {{max_messages: {limit}}}"
        for n, limit in enumerate(limits)
    )
    return design(*links, topics=OUTAGE.replace("pos/sales", "t0"))


@pytest.mark.slow
@pytest.mark.parametrize(("old", "new"), [(5000, 4000), ("unlimited", 5000)])
@pytest.mark.sample(1)
def test_a_smaller_backlog_is_a_loss(run, old, new):
    changed(run, limited(new), limited(old))
    assert f"each session at `shop` would hold only {new:,} messages" in refused(run, limited(new))
    changed(run, limited(new), arguments=["--allow-loss"])
    assert lines("shop/mosquitto.conf", "max_queued") == [f"max_queued_messages {new}"]


@pytest.mark.slow
def test_the_largest_backlog_of_a_broker_wins(run):
    changed(run, limited(5000, 3000), limited(5000, 2000))
    assert lines("shop/mosquitto.conf", "max_queued") == ["max_queued_messages 5000"]


@pytest.mark.slow
def test_a_limit_that_the_proof_needed_stays(run):
    link = "from: shop, to: hub, topics: [pos/sales], durable: true, backlog: {max_messages: unlimited}"
    changed(run, *(design(link, topics=OUTAGE.replace("1/min", rate)) for rate in ("50/min", "100/min", "1/min")))
    assert lines("hub/mosquitto.conf", "max_queued") == ["max_queued_messages 6000"]


@pytest.fixture
def of_0_11(tmp_path):
    """Write a folder of release 0.11, and return its design without the keys of a check."""
    files = json.loads(Path(__file__).with_name("folders_of_0_11.json").read_text())["mosquitto"]
    write({path: "".join(f"{line}\n" for line in text) for path, text in files.items()}, tmp_path)
    return Path("topology.yaml").read_text()


REMINDER = "render the unchanged design again with `--allow-loss`"


@pytest.mark.parametrize("arguments", [(), ("--allow-loss",)])
@pytest.mark.sample(1)
def test_a_durable_folder_of_0_11_takes_two_steps(run, of_0_11, arguments):
    assert REMINDER in changed(run, of_0_11, arguments=arguments)
    assert (lines("hub/acl", "pattern"), lines("shop/acl", "pattern")) == (["pattern read sales/#"], [])
    assert REMINDER in changed(run, of_0_11)
    output = changed(run, of_0_11, arguments=["--allow-loss"])
    assert "has not reconnected" in output
    assert REMINDER not in output
    assert lines("hub/acl", "pattern") == []


@pytest.mark.slow
def test_a_loss_for_another_reason_takes_no_second_step(run, of_0_11):
    changed(run, of_0_11)
    smaller = of_0_11.replace("durable: true}", "durable: true, backlog: {max_messages: 100}}")
    assert REMINDER in changed(run, smaller, arguments=["--allow-loss"])
    assert lines("hub/acl", "pattern") == ["pattern read sales/#"]


def test_a_changed_design_takes_its_sessions_from_the_files_of_0_11(run, of_0_11):
    changed(run, of_0_11.replace("from: shop, to: hub", "between: [hub, shop]"))
    assert ids("hub")[0] == "remote_clientid local.shop-to-hub"
    assert lines("shop/acl", "pattern") == ["pattern read sales/#"]


def test_a_narrower_link_of_0_11_is_a_loss(run, of_0_11):
    output = refused(run, of_0_11.replace("sales/#", "sales/eu"))
    assert "messages on `sales/#` may wait in the session `local.shop-to-hub` at `shop`" in output


def test_an_edited_file_of_0_11_settles_no_session(run, of_0_11):
    Path("deploy/shop/mosquitto.conf").unlink()
    assert "only the unedited `shop/mosquitto.conf`" in refused(run, of_0_11)


@pytest.mark.slow
def test_a_narrower_filter_unsubscribes_only_from_a_session_that_the_remote_broker_saves(run):
    link = 'from: shop, to: hub, durable: true, topics: ["{}/#"]'
    topics = '"sales/eu/#": {publishers: [shop], subscribers: [hub], durable: true}'
    changed(run, design(link.format("sales"), topics=topics), design(link.format("sales/eu"), topics=topics))
    assert lines("shop/mosquitto.conf", "topic ") == ["topic sales/eu/# out 1"]
