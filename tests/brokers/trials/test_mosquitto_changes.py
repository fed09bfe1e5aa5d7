"""Moves and abandons the sessions of Mosquitto's bridges on real brokers. Random series seldom draw these changes."""

import signal
from contextlib import ExitStack

import pytest

from tests.brokers.trials.cases import Edit, apply_edit
from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_series import old_files, written_series
from tests.brokers.trials.change_trial import run_series
from tests.brokers.trials.project import Project
from tests.tools.compose.mosquitto_designs import SALES, UPLINK, design, downlink, through

pytestmark = [pytest.mark.slow, pytest.mark.release]

SECONDS = 60
OUTAGE = "durable: true, rate: 1/min, max_outage: 1h"
BOTH_WAYS = f"""\
"pos/sales": {{publishers: [shop], subscribers: [hub], {OUTAGE}}}
  "prices/list": {{publishers: [hub], subscribers: [shop], {OUTAGE}}}"""
CARDS = f'{BOTH_WAYS}\n  "pos/card/#": {{publishers: [shop], never: [hub], rate: 1/min}}'


def two_links(keys="", up='"pos/#"', topics=BOTH_WAYS):
    links = f"from: shop, to: hub, topics: [{up}]", 'from: hub, to: shop, topics: ["prices/#"]'
    return design(*(f"{keys}{link}, durable: true" for link in links), topics=topics, brokers="[shop, hub]")


DENYING = two_links(up='{filter: "pos/card/#", deny: true}, "pos/#"', topics=CARDS)
ONE_LINK = design("between: [hub, shop], durable: true", topics=BOTH_WAYS, brokers="[shop, hub]")
SERIES = {
    "merged and split": [two_links(), two_links("connection: wan, "), two_links(), ONE_LINK],
    "other end": [two_links(), DENYING, two_links()],
    "other receiver": [through("hub"), through("spare"), through("hub")],
}


def history_of(folder, *designs):
    history = History(folder)
    written_series(history, designs)
    assert not [change for change in history.changes if change.refusal]
    return history


@pytest.mark.parametrize("name", SERIES)
def test_the_waiting_messages_arrive(name, tmp_path):
    fault, starts = run_series(history_of(tmp_path, *SERIES[name]), most=0)
    assert fault is None
    assert all(start.waiting and not start.exempt and not start.repeats for start in starts)


@pytest.fixture
def changed(tmp_path):
    """Return a function that starts one design, and applies another."""
    with ExitStack() as stack:

        def start(before, after, *, cut=()):
            first, second = history_of(tmp_path, before, after).deployments
            project = Project(first.folder, tmp_path, stack)
            assert project.up(SECONDS)
            project.apply(second.folder)
            if cut:
                project.sandbox.cut(*cut)
            else:
                assert project.up(SECONDS)
            return project

        yield start


def saves(project, broker, topic):
    """Publish at a broker, and return whether its database then has the message. This stops the broker."""
    command = f"XDG_CONFIG_HOME=secrets/clients/app-{broker} mosquitto_pub -q 1 -t {topic} -m the-payload"
    assert project.wait(lambda: project.run_on_host(command).returncode == 0, SECONDS)
    project.kill([broker], signal.SIGTERM)
    return b"the-payload" in project.sandbox.path(broker, "/mosquitto/data/mosquitto.db").read_bytes()


SHOP_AND_HUB = [["shop"], ["hub"]]


@pytest.mark.parametrize(
    ("before", "after", "broker", "topic"),
    [
        (downlink("prices/#"), design("from: spare, to: hub", brokers="[hub, spare]"), "hub", "prices/a"),
        (design(UPLINK, topics=SALES), design("from: spare, to: shop", brokers="[shop, spare]"), "shop", "sales/a"),
    ],
    ids=["remote", "local"],
)
def test_the_session_for_a_removed_broker_stops_growing(changed, before, after, broker, topic):
    assert not saves(changed(before, after), broker, topic)


@pytest.mark.parametrize(("topic", "is_queued"), [("sales/eu", True), ("sales/us", False)])
def test_a_narrowed_outgoing_line_queues_only_its_topics(changed, topic, is_queued):
    project = changed(design(UPLINK), design(UPLINK.replace("#", "eu")), cut=SHOP_AND_HUB)
    assert saves(project, "shop", topic) == is_queued


def test_a_backlog_grows_before_its_new_dialling_end_has_connected(changed):
    assert saves(changed(two_links(), DENYING, cut=SHOP_AND_HUB), "shop", "pos/sales")


def test_a_bridge_cancels_its_old_subscription(changed):
    project = changed(downlink("prices/#"), downlink("prices/list"))

    def is_cancelled():
        project.kill(["hub"], signal.SIGTERM)
        database = project.sandbox.path("hub", "/mosquitto/data/mosquitto.db").read_bytes()
        project.start(["hub"])
        project.pause(5)
        return b"prices/list" in database and b"prices/#" not in database

    assert project.wait(is_cancelled, SECONDS)


def test_an_upgrade_without_its_patterns_loses_what_an_absent_subscriber_should_get(tmp_path):
    """The first step exists for the messages that arrive before a subscriber of 0.11 has reconnected."""
    history, files = History(tmp_path), old_files("pair", "mosquitto")
    history.restore(files)
    history.deploy()
    history.render(files["topology.yaml"])
    history.deploy()
    apply_edit(Edit("hub/acl", r"(?m)^pattern read .*\n", ""), history.deployments[-1].folder)
    assert run_series(history, most=0).fault.kind == "stranded"
