"""Changes of NATS designs in one folder. `tests/brokers/trials/test_nats_changes.py` applies them to real servers."""

import hashlib
import json
from pathlib import Path
from typing import NamedTuple

import pytest

import momlint
from momlint.deployments.plans.comparison import Effect, changes_of, next_record
from momlint.model.topology.load import load_source
from momlint.plan.design import design_of
from momlint.readers.interface import link_design
from momlint.readers.products.nats.packaging import PACKAGING
from momlint.source import read_source
from momlint.tools.compose.nats import plan_of_files, project
from momlint.tools.compose.project import Project
from momlint.tools.folders.target import Numbers, Refused
from tests.tools.compose.designs import contents, render
from tests.tools.compose.nats_designs import cluster, design, leaf, stored

FOLDERS_OF_0_11 = Path(__file__).with_name("folders_of_0_11.json")
TIMED = {"durable": True, "max_outage": "1h", "rate": "1/min"}


def sales(subject="sales.>", **link_keys):
    return design({subject: stored("shop", "hub", durable=True)}, [leaf("shop", **link_keys)])


def local(*subjects, brokers=None, **keys):
    return design({subject: stored("hub", "hub", **keys) for subject in subjects}, brokers=brokers)


def design_from(text):
    report = momlint.check_text(text)
    assert report.verdict.status == "proved", [finding.message for finding in report.findings]
    (loaded,) = load_source(read_source(text.encode(), "topology.yaml"), link_design=link_design)
    return design_of(loaded)


class Run(NamedTuple):
    project: Project
    changes: list

    def reasons(self, effect):
        return [change.outcome.reason for change in self.changes if change.outcome.effect is effect]

    @property
    def is_applied(self):
        return not self.reasons(Effect.REFUSED) and not self.reasons(Effect.LOSS)

    @property
    def lines(self):
        """Return the kind of each stream in the job's list, in its order."""
        words = (line.split() for line in self.project.files["streams.txt"].splitlines() if not line.startswith("#"))
        return [f"{kind} {name}" for kind, _, name in words]

    def stream(self, name):
        return json.loads(self.project.files[f"streams/{name}.json"])


def last_run(*texts, record=None):
    """Plan some designs in turn. Each must give the same files and record if it is planned again."""
    record = record or {}
    for text in texts:
        planned = design_from(text)
        printed = project(planned.after(record), Numbers())
        changes = changes_of(record, printed.items, printed.kinds, planned.topology)
        record = json.loads(json.dumps(next_record(record, printed.items)))
        again = project(planned.after(record), Numbers())
        assert (again.files, next_record(record, again.items)) == (printed.files, record)
    return Run(printed, changes)


@pytest.mark.parametrize(("old", "new"), [("sales.eu.>", "sales.>"), ("sales.>", "sales.eu.>")])
def test_a_wider_or_narrower_subject_keeps_its_streams(old, new):
    origin = "SALES_EU_shop" if "eu" in old else "SALES_shop"
    run = last_run(sales(old), sales(new))
    assert run.is_applied
    assert run.lines == [f"origin {origin}", f"copy {origin}_hub"]
    assert run.stream(origin)["subjects"] == [new]
    assert [(each["name"], each["filter_subject"]) for each in run.stream(f"{origin}_hub")["sources"]] == [
        (origin, new)
    ]
    assert [each.value for each in run.project.client_settings if each.name == "stream"] == [f"{origin}_hub"]


def test_a_removed_stream_is_retired_until_it_returns():
    both, one = local("a.>", "b.>"), local("a.>")
    assert last_run(both, one, one).lines == ["retired B_hub", "origin A_hub"]
    assert last_run(both, one, local("a.>", "b.x")).lines == ["origin A_hub", "origin B_hub"]


def test_a_planned_stream_wins_over_a_retired_one_with_the_exact_subject():
    run = last_run(local("a.x", "a.y"), local("a.x"), local("a.>"), local("a.y"))
    assert run.lines == ["retired A_Y_hub", "origin A_X_hub"]


def test_a_new_stream_never_gets_the_name_of_an_earlier_one():
    assert last_run(local("a.*"), local("a")).lines == ["retired A_hub", "origin A_hub_2"]


def test_streams_with_one_token_keep_their_names_in_another_order():
    run = last_run(local("a.*", "a"), local("a", "a.*"))
    assert (run.stream("A_hub")["subjects"], run.changes) == (["a.*"], [])


def test_a_source_keeps_its_name_with_another_filter():
    def orders(subject):
        return design({"orders.>": stored("hub", "hub"), subject: stored("hub", "shop")}, [leaf("shop")])

    run = last_run(orders("orders.paid"), orders("orders.sent"))
    assert run.is_applied
    assert run.lines == ["origin ORDERS_hub", "copy ORDERS_hub_shop"]


def test_a_removed_leaf_node_retires_only_the_source_at_its_hub():
    assert last_run(sales(), local("a")).lines == ["retired SALES_shop_hub", "origin A_hub"]


def test_a_broker_without_streams_keeps_jetstream():
    run = last_run(sales(), design({"x": {"publishers": ["shop"], "subscribers": ["hub"]}}, [leaf("shop")]))
    assert run.lines == ["retired SALES_shop", "retired SALES_shop_hub"]
    assert 'domain: "shop"' in run.project.files["servers/shop.conf"]
    assert "streams" not in {mount.path for service in run.project.services for mount in service.mounts}


def regions(*names):
    links = [{"between": [names[0], other], "kind": "gateway"} for other in names[1:2]] + [leaf("shop", "eu")]
    brokers = {host: keys for name in names for host, keys in cluster(name, 2).items()}
    return design({"a": stored("eu", "shop", durable=True)}, links, brokers)


def test_a_supercluster_keeps_its_domain_in_another_order():
    run = last_run(regions("eu", "us"), regions("us", "eu"))
    assert run.changes == []
    assert run.stream("A_eu_shop")["sources"][0]["external"]["api"] == "$JS.eu.API"


def test_a_first_leaf_node_gives_a_supercluster_the_system_account_that_it_had_by_default():
    run = last_run(two_hubs(GATEWAY), two_hubs(GATEWAY, leaf("shop", "eu")))
    assert run.is_applied
    assert '\nsystem_account: "$SYS"\n' in run.project.files["servers/us-1.conf"]


def backlogs(*amounts):
    """Return a design in which a shop for each amount copies one stream."""
    links = [leaf(f"shop-{number}", backlog=amount) for number, amount in enumerate(amounts)]
    return design({"a": stored("hub", *(link["between"][0] for link in links), **TIMED)}, links)


@pytest.mark.parametrize("order", [1, -1])
def test_a_stream_gets_the_largest_backlog_of_its_links(order):
    amounts = [{"max_messages": 900, "max_age": "1h"}, {"max_messages": 100, "max_age": "2h"}][::order]
    stream = last_run(backlogs(*amounts)).stream("A_hub")
    assert (stream["max_msgs"], stream["max_age"]) == (900, 7200 * 10**9)


@pytest.mark.parametrize(
    ("smaller", "larger"),
    [
        ({"max_messages": 100}, {"max_messages": 101}),
        ({"max_age": "1h"}, {"max_age": "2h"}),
        ({"max_messages": 100, "max_age": "1h"}, {"max_age": "1h"}),
    ],
)
def test_a_larger_backlog_is_applied_and_a_smaller_one_is_a_loss(smaller, larger):
    assert last_run(backlogs(smaller), backlogs(larger)).is_applied
    run = last_run(backlogs(larger), backlogs(smaller))
    assert (len(run.reasons(Effect.LOSS)), run.reasons(Effect.REFUSED)) == (1, [])


def sized(size, **keys):
    return local("a", brokers=cluster("hub", size), **keys)


def racks(*names):
    servers = {f"hub-{number}": {"cluster": "hub", "rack": name} for number, name in enumerate(names, 1)}
    return local("a", brokers=servers)


def two_hubs(*links):
    return design({"a": stored("eu", "eu"), "b": stored("us", "us")}, links, cluster("eu", 2) | cluster("us", 2))


GATEWAY = {"between": ["eu", "us"], "kind": "gateway"}
THROUGH_PLANT = design({"sales.>": stored("shop", "hub", durable=True)}, [leaf("shop", "plant"), leaf("plant")])
NARROWER_THROUGH_PLANT = THROUGH_PLANT.replace("sales.>", "sales.eu.>")
APPLIED = {
    "more replicas": (sized(3), sized(3, replicas=3)),
    "further servers": (sized(3), sized(5)),
    "a rack for each server": (sized(3), racks("a", "b", "c")),
    "a first leaf node": (local("a"), design({"a": stored("hub", "hub", "shop")}, [leaf("shop")])),
    "a route that moves after it was removed": (sales(), local("a"), THROUGH_PLANT),
}
REFUSED = {
    "merge": (local("a.x", "a.y"), local("a.>"), "would merge"),
    "split": (local("a.>"), local("a.x", "a.y"), "would split"),
    "moved route": (sales(), THROUGH_PLANT, "its messages wait in `SALES_shop` and `SALES_shop_hub`"),
    "moved and narrowed route": (sales(), NARROWER_THROUGH_PLANT, "its messages wait in"),
    "single server in a cluster": (sized(1), sized(3), "would lose its streams"),
    "removed server": (sized(4), sized(3), "`hub-4` may hold replicas"),
    "twice the servers": (sized(3), sized(6), "3 empty ones could elect a leader"),
    "twice the servers in two runs": (sized(3), sized(5), sized(6), "began with 3 servers"),
    "other racks": (racks(*"aabb"), racks(*"abab"), "no existing replica moves"),
    "joined domains": (two_hubs(), two_hubs(GATEWAY), "has the streams of the JetStream domain `us`"),
    "divided domain": (two_hubs(GATEWAY), two_hubs(), "its meta group would still count it"),
}


@pytest.mark.parametrize("name", APPLIED)
def test_a_safe_change_is_applied(name):
    run = last_run(*APPLIED[name])
    assert run.changes
    assert run.is_applied


@pytest.mark.parametrize("name", REFUSED)
def test_a_change_that_can_lose_messages_is_refused(name):
    *texts, reason = REFUSED[name]
    assert reason in " ".join(last_run(*texts).reasons(Effect.REFUSED))


def test_the_output_and_the_verdict_name_the_kept_streams(run):
    def orders(subject):
        """Return a design whose subscribers at `office` read two origins in other domains."""
        entry = {"publishers": ["hub", "shop"], "subscribers": ["office"], "replicas": 1}
        links = [leaf("shop", topics=[subject]), leaf("office", durable=False)]
        return design({subject: entry, "a": stored("hub", "office")}, links)

    render(run, orders("orders.eu.>"))
    output = render(run, orders("orders.>")).out
    assert "checked them against the design" in output
    verdict = momlint.check(["."]).verdict
    listed = {text for each in verdict.settings for text in (each.value, each.only_with) if "ORDERS" in text}
    assert verdict.status == "proved"
    assert listed
    assert all("ORDERS_EU_" in text for text in listed)
    assert output.count("ORDERS_") == output.count("ORDERS_EU_") > 0
    before = contents()
    render(run)
    assert contents() == before


def test_the_reader_knows_the_written_program():
    program = last_run(local("a")).project.files["create-streams.sh"]
    assert hashlib.sha256(program.encode()).hexdigest() in PACKAGING.scripts.written_programs


def record_of_0_11(text, without=""):
    folder = json.loads(FOLDERS_OF_0_11.read_text())["nats"]
    files = {path.removeprefix("deploy/"): "\n".join(lines) + "\n" for path, lines in folder.items()}
    files.pop(without, None)
    return plan_of_files(design_from(text), files, Numbers())


def design_of_0_11(subject):
    link = leaf("shop", backlog={"max_messages": 100, "max_age": "1h"})
    return design({subject: stored("shop", "hub", **TIMED)}, [link], cluster("shop", 1) | cluster("hub", 1))


def test_the_files_of_0_11_give_the_streams_and_domains_of_their_design():
    text = design_of_0_11("sales.>")
    assert {change.noun for change in last_run(text, record=record_of_0_11(text)).changes} == {"stored route"}


def test_a_changed_design_keeps_the_names_of_0_11():
    text = design_of_0_11("sales.eu.>")
    assert last_run(text, record=record_of_0_11(text)).lines == ["origin SALES_shop", "copy SALES_shop_hub"]


@pytest.mark.parametrize(
    ("subject", "edited", "reason"),
    [("other.>", "", "has lost the stream `SALES_shop`"), ("sales.>", "streams/SALES_shop.json", "only the unedited")],
)
def test_files_of_0_11_that_do_not_settle_a_stream_are_refused(subject, edited, reason):
    with pytest.raises(Refused, match=reason):
        record_of_0_11(design_of_0_11(subject), without=edited)


def test_a_supercluster_of_0_11_keeps_its_system_account():
    text = design({"a": stored("eu", "eu")}, [GATEWAY], cluster("eu", 1) | cluster("us", 1))
    definition = {"name": "A_eu", "subjects": ["a"], "num_replicas": 1}
    files = {
        "compose.yaml": "      - eu-1-data:/data\n      - us-1-data:/data\n",
        "create-streams.sh": "nats --server nats://eu-1:4222 stream add --config streams/A_eu.json\n",
        "streams/A_eu.json": json.dumps(definition),
    }
    for own, other in (("eu", "us"), ("us", "eu")):
        files[f"servers/{own}-1.conf"] = (
            f'server_name: "{own}-1"\nsystem_account: SYS\ncluster {{\n  name: "{own}"\n}}\n'
            f'gateway {{\n  name: "{own}"\n  gateways: [\n    {{name: "{other}", urls: []}}\n  ]\n}}\n'
        )
    run = last_run(text, record=plan_of_files(design_from(text), files, Numbers()))
    assert run.changes == []
    assert '\nsystem_account: "SYS"\n' in run.project.files["servers/us-1.conf"]
