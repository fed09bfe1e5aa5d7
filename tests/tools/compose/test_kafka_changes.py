"""Tests what `render` makes of a changed Kafka design. `tests/brokers/trials` applies such changes to real brokers."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from tests.deployments.designs.edits import commit
from tests.tools.compose.designs import contents, render
from tests.tools.compose.kafka_files import FLOW, ORDERS, SAFE, created, design, plan_lines, written

DAY = 86_400_000
ONE_SERVER = "{k1: {cluster: east}}"
LOCAL = "publishers: [east], subscribers: [east]"
TO_WEST = "publishers: [east], subscribers: [west], durable: true"


def cluster(size, *further, keys="replicas: 1", more=""):
    servers = [f"k{number}: {{cluster: east, roles: [broker, controller]}}" for number in range(1, size + 1)]
    return design(f"orders: {{{LOCAL}, {keys}}}", brokers=f"{{{', '.join([*servers, *further])}}}", more=more)


def backlog(max_age, *topics):
    link = f"{FLOW}, backlog: {{max_age: {max_age}}}" if max_age else FLOW
    return design(f"orders: {{{TO_WEST}, arrives_as: east.orders, max_outage: 1h}}", *topics, links=[link])


def setting(path, key):
    return re.search(rf"(?m)^\S*{re.escape(key)} ?= ?(.*)", Path("deploy", path).read_text())[1]


def refusal(run, text):
    """Return the output of a run that must write nothing."""
    before, ran = contents(), render(run, text)
    assert (ran.code, contents()) == (1, before), ran.out + ran.err
    return ran.out


def assert_is_stable(run):
    before = contents()
    written(run, None)
    assert contents() == before


@pytest.mark.slow
def test_a_further_server_is_a_broker_only(run):
    written(run, cluster(1))
    assert "keeps the controller `k1`" in written(run, cluster(3, keys=SAFE))
    roles = [setting(f"east/k{number}.properties", "process.roles") for number in (1, 2, 3)]
    assert roles == ["broker,controller", "broker", "broker"]
    assert setting("east/k3.properties", "controller.quorum.voters") == "1@k1:9093"
    assert created("east") == {"orders": "partitions=1 replicas=3 min.insync.replicas=2"}
    assert_is_stable(run)
    assert run("check").code == 0


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [
        (cluster(1), cluster(3, keys=SAFE, more="failures: {tolerate: {brokers: 1}}\n"), "needs further controllers"),
        (cluster(1), cluster(1, "w: {cluster: east, roles: [controller]}"), "give each further server the role"),
        (cluster(3), cluster(2, "k3: {cluster: east, roles: [broker]}"), "keep `k3` with the role `controller`"),
        (cluster(3), cluster(2, "k3: {cluster: east, roles: [controller]}"), "`k3` would lose the replicas"),
        (cluster(2, "k3: {cluster: east, roles: [controller]}"), cluster(3), "`k3` has started as a controller only"),
        (cluster(1, "k2: {cluster: east, roles: [broker]}"), cluster(1), "without its data in `k2-data`"),
        (cluster(1), cluster(1).replace("east", "north"), "`k1-data` has the data of `east`"),
    ],
    ids=["tolerance", "new controller", "lost controller", "lost broker", "new role", "fewer servers", "new name"],
)
def test_a_change_of_servers_that_risks_their_data_is_refused(run, first, second, reason):
    written(run, first)
    assert reason in refusal(run, second)


@pytest.mark.slow
def test_a_broker_without_members_keeps_its_server_as_it_grows_and_shrinks(run):
    for replicas in (1, 4, 1):
        written(
            run,
            design(
                ORDERS.replace("}", f", replicas: {replicas}}}"),
                links=[FLOW],
                brokers="{east: {}, k1: {cluster: west}}",
            ),
        )
    assert plan_lines("east", "servers") == ["servers east:9092,east-2:9092,east-3:9092,east-4:9092"]
    assert setting("east/east-2.properties", "controller.quorum.voters") == "1@east:9093"


@pytest.mark.slow
def test_a_shorter_retention_needs_the_owners_consent(run):
    written(run, backlog("3d"))
    assert "changes the topics `east/orders` and `west/east.orders`" in written(run, backlog("21d"))
    assert "the retention of `orders` at `east` gets shorter" in refusal(run, backlog("20d"))
    written(run, backlog("20d"), "--allow-loss")
    assert created("east")["orders"].endswith(f"retention.ms={20 * DAY}")


@pytest.mark.slow
def test_a_retention_that_the_design_has_lost_goes_back_to_the_default(run):
    written(run, backlog("2h"))
    written(run, backlog(None))
    assert created("east")["orders"].endswith(f"retention.ms={7 * DAY}")
    assert "retention" not in created("west")["east.orders"]
    assert_is_stable(run)


@pytest.mark.slow
@pytest.mark.parametrize(("max_age", "days"), [("2h", 7), ("30d", 30)])
@pytest.mark.sample(1)
def test_a_mirror_whose_flow_stops_copying_retentions_keeps_the_longer_one(run, max_age, days):
    written(run, backlog(max_age))
    written(
        run,
        backlog(
            max_age,
            f"stock: {{{TO_WEST}, arrives_as: east.stock, max_outage: 1h}}",
            "east.stock: {publishers: [west], subscribers: [west], durable: true, max_outage: 40d}",
        ),
    )
    assert setting("mirrors/east-to-west.properties", "sync.topic.configs.enabled") == "false"
    assert created("west")["east.orders"].endswith(f"retention.ms={days * DAY}")
    assert_is_stable(run)


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("partitions: 4", "partitions: 2", "has 4 partitions"),
        ("durable: true, max_outage: 30d", "durable: true, max_outage: 9d", "`log-a` at `east` gets shorter"),
    ],
)
def test_a_topic_that_leaves_a_wildcard_may_exist_already(run, old, new, reason):
    written(run, design(f'"log-?": {{{LOCAL}, {old}}}', brokers=ONE_SERVER))
    assert reason in refusal(run, design(f"log-a: {{{LOCAL}, {new}}}", brokers=ONE_SERVER))


@pytest.mark.slow
def test_the_job_raises_the_topics_that_others_create(run):
    brokers = '{east: {}, "k{n}": {for_each: {n: 1..3}, cluster: west}}'
    wildcard = (
        f'"log-?": {{publishers: [west], subscribers: [west], {SAFE}, partitions: 2, durable: true, max_outage: 9d}}'
    )
    written(run, design(ORDERS, wildcard, links=[FLOW], brokers=brokers))
    lines = [line.split(" ", 2)[1:] for line in plan_lines("west", "existing")]

    def needs(topic):
        return [values for expression, values in lines if re.fullmatch(expression, topic)]

    assert needs("log-a") == [f"replicas=3 partitions=2 min.insync.replicas=default retention.ms={9 * DAY}"]
    own = (
        "mm2-offsets.east.internal",
        setting("mirrors/east-to-west.properties", "config.storage.topic"),
        "heartbeats",
    )
    assert [needs(topic) for topic in own] == [["replicas=3"]] * 3
    assert [needs("east.unplanned"), needs("replies"), plan_lines("east", "existing")] == [["replicas=2"], [], []]


@pytest.mark.slow
def test_a_narrower_flow_gets_new_tasks_and_loses_its_grant(run):
    grant, stores = "allow link-east-to-west Read,DescribeConfigs topic literal cards", []
    for topics, revoked in (("orders, cards", []), ("orders", [f"revoke {grant}"]), ("orders, cards", [])):
        written(run, design(ORDERS, links=[f"{FLOW}, topics: [{topics}]"]))
        assert plan_lines("east", "revoke") == revoked
        assert_is_stable(run)
        stores.append(setting("mirrors/east-to-west.properties", "config.storage.topic"))
    assert stores[0] == stores[2] != stores[1]


def test_a_removed_flow_loses_every_grant_however_many_runs_follow(run):
    written(run, design(ORDERS, links=[FLOW]))
    grants = {name: [line for line in plan_lines(name, "allow") if "link-" in line] for name in ("east", "west")}
    for topic in ("a", "b"):
        written(run, design(f"{topic}: {{publishers: [east], never: [west]}}"))
    for name, lines in grants.items():
        assert lines
        assert {f"revoke {line}" for line in lines} <= {*plan_lines(name, "revoke")}


@pytest.mark.parametrize("is_durable", [True, False])
def test_new_names_for_mirrors_leave_the_copied_records_behind(run, is_durable):
    entry = f"orders: {{publishers: [east], subscribers: [west], durable: {is_durable}, arrives_as: '*orders'}}"
    written(run, design(entry, links=[FLOW]))
    ran = render(run, design(entry, links=[f"{FLOW}, kind: identity"]))
    assert (ran.code, "stay under the old ones" in ran.out) == (is_durable, True)


@pytest.mark.slow
def test_a_shortcut_leaves_the_records_that_wait_on_the_old_route(run):
    entry, brokers = f"orders: {{{TO_WEST}, arrives_as: '*orders'}}", "[east, hub, west]"
    written(run, design(entry, links=[FLOW], brokers=brokers))
    written(run, design(entry, links=["from: east, to: hub", "from: hub, to: west"], brokers=brokers))
    assert "`east.orders` through `hub->west`" in refusal(run, design(entry, links=[FLOW], brokers=brokers))


@pytest.mark.slow
def test_only_a_narrower_relay_leaves_records_behind(run):
    def relayed(topic):
        links = ["from: east, to: hub, kind: identity", "from: hub, to: west, kind: identity"]
        return design(f"'{topic}': {{{TO_WEST}}}", links=links, brokers="[east, hub, west]")

    written(run, relayed("orders-eu-v1"))
    written(run, relayed("orders-*-v1"))
    assert "`orders-*-v1` through `hub->west`" in refusal(run, relayed("orders-eu-v1"))


@pytest.fixture
def old_design():
    """Write a folder of release 0.11, and return its design."""
    for path, lines in json.loads(Path(__file__).with_name("folders_of_0_11.json").read_text())["kafka"].items():
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_text("".join(f"{line}\n" for line in lines))
    return Path("topology.yaml").read_text()


def test_a_folder_of_0_11_has_the_plan_of_its_design(run, old_design):
    assert "topic" not in written(run, old_design).partition("The next start")[2].partition("Apply it")[0]
    assert not Path("deploy/shop/create-topics.sh").exists()


def test_a_changed_design_is_compared_with_the_files_of_0_11(run, old_design):
    output = refusal(run, old_design.replace("max_age: 2h", "max_age: 90min"))
    assert "`sales` at `shop` gets shorter" in output
    written(
        run,
        old_design.replace("durable: true", "durable: true, replicas: 3").replace(
            "[shop, hub]", "{shop: {}, hub: {}, k1: {cluster: lake}}"
        ),
    )
    assert setting("shop/shop-3.properties", "controller.quorum.voters") == "1@shop:9093"


@pytest.mark.parametrize("line", ["topic orders replicas=1", "permit app-east All topic literal *"])
def test_a_line_that_the_job_refuses_is_an_error(run, line):
    written(run, cluster(1))
    plan = Path("deploy/east/plan.txt")
    plan.write_text(f"{line}\n{plan.read_text()}")
    output = run("check", "--format", "concise").out
    assert "plan.txt:1:1: MOM813" in output
    job = subprocess.run(["sh", "deploy/apply-plan.sh", plan, "login"], capture_output=True, text=True, check=False)
    assert (job.returncode, job.stdout.splitlines()[:-1]) == (1, [line])


@pytest.mark.slow
@pytest.mark.parametrize(("max_age", "findings"), [("21d", []), ("2d", [("topology.yaml", "MOM847", "error")] * 2)])
@pytest.mark.sample(1)
def test_a_comparison_knows_what_the_job_applies(run, max_age, findings):
    """A shorter retention applies to the topic and to its mirror."""
    written(run, backlog("3d"))
    commit(Path.cwd())
    written(run, backlog(max_age, f"stock: {{{TO_WEST}, arrives_as: east.stock, max_outage: 1h}}"), "--allow-loss")
    output = run("check", "--base", "HEAD", "--format", "concise").out
    assert re.findall(r"(?m)^(\S+?):\S* (MOM84\d) (\w+)", output) == findings
