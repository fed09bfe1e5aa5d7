"""Tests what a changed RabbitMQ design keeps, removes and refuses. `tests/brokers/trials` runs such changes."""

import json
import re

import pytest
import yaml

from momlint.deployments.plans.comparison import Effect, changes_of, next_record
from momlint.model.topology.load import load_source
from momlint.plan.design import design_of
from momlint.readers.interface import link_design
from momlint.source.reader import read_any
from momlint.tools.compose.printing import completed, printed
from momlint.tools.compose.rabbitmq import plan_of_files
from momlint.tools.folders.target import Numbers, Refused
from tests.tools.compose.designs import render
from tests.tools.compose.rabbitmq_files import edit

pytestmark = pytest.mark.every_case
CLUSTER = {"hub-{n}": {"for_each": {"n": "1..5"}, "cluster": "hub"}}
KINDS = ["shovel", "federation"]


def link(kind="shovel", topics=("sales.#",), ends="shop hub", **keys):
    source, target = ends.split()
    return {"from": source, "to": target, "kind": kind, "topics": [*topics], "durable": True, **keys}


def route(publishers="shop", subscribers="hub", **keys):
    return {"publishers": publishers.split(), "subscribers": subscribers.split(), "durable": True, **keys}


def text_of(links, topics=None, brokers="shop hub"):
    brokers = brokers.split() if isinstance(brokers, str) else brokers
    document = {"brokers": brokers, "links": links, "topics": topics or {"sales.#": route()}}
    return yaml.safe_dump({"momlint": 1, "routing": {"product": "rabbitmq"}, **document}, sort_keys=False)


def design(*parts, **keys):
    (loaded,) = load_source(read_any(text_of(*parts, **keys).encode(), "topology.yaml"), link_design=link_design)
    return design_of(loaded)


class Folder:
    """Plans one design after another, as ``render`` does after its checks."""

    def __init__(self, *parts, **keys):
        self.record = {}
        self.change(*parts, **keys)

    def change(self, *parts, **keys):
        """Return the reasons of the losses and the refusals. A further run must then give the same files."""
        new = design(*parts, **keys)
        project = printed(new.after(self.record), Numbers())
        self.changes = changes_of(self.record, project.items, project.kinds, new.topology)
        self.files = completed(project, "shops", {}).files
        self.record = json.loads(json.dumps(next_record(self.record, project.items)))
        again = printed(new.after(self.record), Numbers())
        assert again.files == project.files
        assert changes_of(self.record, again.items, again.kinds, new.topology) == []
        outcomes = {change.outcome for change in self.changes}
        return sorted(
            f"{own.effect.name}: {own.reason}" for own in outcomes if own.effect in (Effect.LOSS, Effect.REFUSED)
        )

    def section(self, broker, name):
        return json.loads(self.files[f"{broker}/definitions.json"]).get(name, [])

    def bound(self, broker):
        """Return the topics that each queue and internal exchange is bound to."""
        topics = {}
        for own in self.section(broker, "bindings"):
            topics.setdefault(own["destination"], []).append(f"{own['source']}.{own['routing_key']}")
        return topics

    def links(self, broker):
        return {own["name"]: own["value"] for own in self.section(broker, "parameters")}

    def retired(self, broker):
        return [" ".join([own["kind"], *own["name"]]) for own in json.loads(self.files[f"{broker}/retired.json"])]

    def allows(self, broker, user, permission, name):
        (patterns,) = (own for own in self.section(broker, "permissions") if own["user"] == user)
        return bool(re.search(patterns[permission], name))

    def arguments(self, broker, queue):
        return next(own["arguments"] for own in self.section(broker, "queues") if own["name"] == queue)


@pytest.mark.parametrize(("kind", "kept"), [("shovel", "queue to-hub"), ("federation", "exchange sales-to-hub")])
def test_a_narrower_filter_keeps_every_queue_and_retires_the_wider_bindings(kind, kept):
    folder = Folder([link(kind)])
    links = folder.links("shop") | folder.links("hub")
    assert folder.change([link(kind, ["sales.eu.#"])], {"sales.eu.#": route()}) == []
    assert folder.links("shop") | folder.links("hub") == links
    assert folder.bound("hub") == {"sales": ["sales.eu.#"]}
    assert folder.retired("shop") == [f"binding sales {kept} #"]
    assert folder.retired("hub") == ["binding sales queue sales #"]


def test_a_design_without_an_exchange_of_its_own_retires_its_bindings():
    folder = Folder([link(topics=["amq.topic.#"])], {"amq.topic.#": route()})
    assert folder.change([link(topics=["amq.topic.eu.#"])], {"amq.topic.eu.#": route()}) == []
    assert folder.retired("shop") == ["binding amq.topic queue to-hub #"]


def test_the_job_removes_what_any_earlier_run_has_planned_and_once_for_each_addition():
    folder = Folder([link(topics=["sales.#", "a.#"])])
    for topics in (["b.#"], [], ["a.#"], []):
        folder.change([link(topics=["sales.#", *topics])])
        assert ("binding a queue to-hub #" in folder.retired("shop")) == (topics != ["a.#"])
    assert {own["name"][0]: own["additions"] for own in json.loads(folder.files["shop/retired.json"])} == {
        "a": 2,
        "b": 1,
    }


def test_a_shovel_can_still_deliver_the_waiting_messages_of_an_exchange_that_it_has_lost():
    folder = Folder([link(topics=["sales.#", "stock.#"])])
    assert not folder.allows("hub", "link-shop-to-hub", "write", "other")
    for topics in (["sales.#", "other.#"], ["sales.#"]):
        assert folder.change([link(topics=topics)]) == []
    assert "dest-exchange" not in folder.links("shop")["to-hub"]
    assert all(folder.allows("hub", "link-shop-to-hub", "write", name) for name in ("sales", "stock", "other"))
    assert {own["name"] for own in folder.section("hub", "exchanges")} == {"sales", "stock", "other"}


def test_the_queue_of_a_removed_federation_link_stops_growing_and_its_plugin_stays():
    folder = Folder([link("federation", backlog={"max_messages": 9})], {"sales.#": route(subscribers="shop hub")})
    assert folder.change([], {"sales.#": route(subscribers="shop")}) == []
    assert folder.retired("shop") == [
        "user link-shop-to-hub",
        "policy backlog-sales-to-hub",
        "binding sales exchange sales-to-hub #",
        "federation route federation: sales-to-hub -> hub:sales",
    ]
    assert folder.retired("hub")[:2] == ["policy federate-sales", "upstream shop-sales"]
    assert all("rabbitmq_federation," in folder.files[f"{name}/enabled_plugins"] for name in ("shop", "hub"))


@pytest.mark.parametrize(("kind", "name"), [("shovel", "to-depot"), ("federation", "sales-to-depot")])
def test_no_application_can_bind_to_what_a_removed_link_has_left(kind, name):
    folder = Folder(
        [link(), link(kind, ends="shop depot")], {"sales.#": route(subscribers="hub depot")}, "shop hub depot"
    )
    assert folder.change([link()]) == []
    assert not folder.allows("shop", "app-shop", "write", name)
    assert {
        change.difference.name.partition("/")[0] for change in folder.changes if change.outcome.effect is Effect.JOB
    } == {"shop"}


def test_the_exceptions_of_a_gate_outlast_the_binding_that_leads_to_it():
    folder = Folder([link(topics=[{"filter": "stock.secret.#", "deny": True}, "stock.#", "sales.#"])])
    folder.change([link()])
    assert folder.retired("shop")[1:] == [
        "binding stock exchange stock-to-hub-gate #",
        "binding stock-to-hub-gate exchange discard secret.#",
    ]


def test_a_new_internal_exchange_takes_no_name_that_another_has_had():
    gated = [{"filter": "stock.secret.#", "deny": True}, "stock.#"]
    folder = Folder([link(), link("federation", gated, id="stock")])
    assert folder.change([link(), link("shovel", gated, id="stock")]) == []
    alternates = {own["name"]: own["arguments"] for own in folder.section("shop", "exchanges") if own["arguments"]}
    assert alternates == {"stock-to-hub-gate-2": {"alternate-exchange": "stock-to-hub-2"}}


@pytest.mark.parametrize(("kind", "name"), [("shovel", "to-hub"), ("federation", "sales-to-hub")])
def test_a_link_keeps_its_queue_when_a_parallel_one_comes_before_it_or_its_id_changes(kind, name):
    topics = {"sales.eu.#": route()}
    folder = Folder([link(kind, ["sales.eu.#"], id="eu")], topics)
    for link_id in ("eu", "europe"):
        assert (
            folder.change([link(kind, ["sales.us.#"], id="us"), link(kind, ["sales.eu.#"], id=link_id)], topics) == []
        )
        assert folder.bound("shop") == {name: ["sales.eu.#"], f"{name}-2": ["sales.us.#"]}


def test_a_choice_keeps_its_queue_when_a_further_shovel_comes_first():
    def shovels(*relays):
        first = [link(ends=f"shop {relay}", choice={"group": "relays"}) for relay in relays]
        return [*first, *(link(ends=f"{relay} hub") for relay in relays)]

    folder = Folder(shovels("east", "west"), brokers="shop hub east west")
    assert folder.change(shovels("north", "west", "east"), brokers="shop hub east west north") == []
    assert [*folder.bound("shop")] == ["to-relays"]
    assert folder.change(shovels("north", "west"), brokers="shop hub west north") == [
        "REFUSED: messages of `sales.#` would stay in the queue `to-hub` at `east`"
    ]


def test_a_subscribers_queue_keeps_its_name_beside_a_new_one_that_wants_it():
    folder = Folder([link()], {"sales.eu.#": route()})
    assert folder.change([link()], {"sales.eu": route(), "sales.eu.#": route()}) == []
    assert folder.bound("hub") == {"sales.eu": ["sales.eu.#"], "sales.eu-2": ["sales.eu"]}


@pytest.mark.parametrize("is_durable", [True, False])
@pytest.mark.parametrize(("before", "after"), [(["#"], ["eu.#", "us.#"]), (["eu.#", "us.#"], ["#"])])
def test_durable_queues_are_neither_split_nor_merged(before, after, is_durable):
    folder = Folder([link()], {f"sales.{key}": route(durable=is_durable) for key in before})
    names = {*folder.bound("hub")}
    refusals = folder.change([link()], {f"sales.{key}": route(durable=is_durable) for key in after})
    assert sum("would be split or merged" in reason for reason in refusals) == (len(before) if is_durable else 0)
    assert names.isdisjoint(folder.bound("hub"))


def test_a_queue_can_go_once_another_has_its_messages():
    folder = Folder([link()], {"sales.#": route(), "sales.eu.#": route()})
    assert folder.change([link()], {"sales.eu.#": route(), "stock.#": route("hub")}) == []


def test_a_named_queue_cannot_take_over_that_of_a_topic():
    folder = Folder([link()])
    refusals = folder.change([link()], {"sales.#": route(), "amq.default.sales": route("hub")})
    assert refusals == ["REFUSED: the queue `sales` at `hub` holds other messages"]


RELAYED = [link(ends="shop relay"), link(ends="relay hub")]


@pytest.mark.parametrize(
    ("before", "after", "queue"),
    [
        ([link()], [link("federation")], "`to-hub` at `shop`"),
        ([link("federation")], [link()], "`federation: sales-to-hub -> hub:sales` at `shop`"),
        (RELAYED, [link()], "`to-hub` at `relay`"),
        ([link()], RELAYED, "`to-hub` at `shop`"),
    ],
)
def test_a_durable_route_cannot_leave_a_queue_except_in_two_steps(before, after, queue):
    brokers = "shop relay hub"
    for topic in ("sales.#", "sales.eu.#"):
        refusals = Folder(before, brokers=brokers).change(after, {topic: route()}, brokers)
        assert refusals == [f"REFUSED: messages of `{topic}` would stay in the queue {queue}"]
    folder = Folder(before, brokers=brokers)
    assert folder.change(after, {"sales.#": route(durable=False)}, brokers) == []
    assert folder.change(after, brokers=brokers) == []


@pytest.mark.parametrize(("pairs", "max_hops"), [(["a b", "a c", "b c"], 1), (["a b", "a c"], 2)], ids=["mesh", "star"])
def test_a_broker_that_no_other_route_passes_can_go(pairs, max_hops):
    def federated(names):
        links = [{"between": pair.split(), "max_hops": max_hops} for pair in pairs if pair[-1] in names]
        return links, {"sales.#": route(names, names)}, names

    assert Folder(*federated("a b c")).change(*federated("a b")) == []


def test_a_route_follows_a_renamed_exchange():
    def links(kind):
        renaming = {"filter": "sales.#", "strip": "sales.", "add": "intake."}
        return [link(topics=[renaming], ends="shop relay"), link(kind, ["intake.#"], ends="relay hub")]

    topics, brokers = {"sales.#": route(arrives_as="intake.#")}, "shop relay hub"
    (refusal,) = Folder(links("shovel"), topics, brokers).change(links("federation"), topics, brokers)
    assert refusal.endswith("`to-hub` at `relay`")


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    ("backlog", "lower"),
    [
        ({"max_messages": 101}, None),
        ({"max_messages": "unlimited"}, None),
        ({"max_messages": 99}, "`max-length` 99"),
        ({"max_messages": 100, "max_age": "1s"}, "`message-ttl` 1000"),
    ],
)
def test_only_a_lower_limit_is_a_loss(kind, backlog, lower):
    losses = Folder([link(kind, backlog={"max_messages": 100})]).change([link(kind, backlog=backlog)])
    assert [re.fullmatch("LOSS: .* exceed (.*)", loss)[1] for loss in losses] == ([lower] if lower else [])


def test_a_queue_of_a_cluster_grows_from_one_replica_and_never_changes_its_type():
    folder = Folder([], {"sales.#": route("hub", replicas=1)}, CLUSTER)
    for replicas, effect in ((5, Effect.JOB), (1, Effect.NOTHING)):
        assert folder.change([], {"sales.#": route("hub", replicas=replicas)}, CLUSTER) == []
        assert [change.outcome.effect for change in folder.changes] == [effect]
        assert folder.arguments("hub", "sales") == {"x-queue-type": "quorum", "x-quorum-initial-group-size": replicas}


@pytest.mark.parametrize("sizes", [(5, 3), (3, 5)])
def test_a_shared_queue_gets_the_most_replicas_of_its_entries(sizes):
    topics = {f"sales.{size}": route("hub", "shop", replicas=size) for size in sizes}
    topics |= {f"b{size}.x": route("hub", replicas=size, arrives_as="amq.default.jobs") for size in sizes}
    topics |= {f"a{size}.x": route("hub", replicas=size, arrives_as="all.x") for size in sizes}
    folder = Folder([link(ends="hub shop")], topics, CLUSTER | {"shop": {}})
    for queue in ("to-shop", "jobs", "all.x"):
        assert folder.arguments("hub", queue)["x-quorum-initial-group-size"] == 5


def test_a_classic_queue_cannot_get_further_replicas():
    pair = {"hub-1": {"cluster": "hub"}, "hub-2": {"cluster": "hub"}}
    assert Folder([], {"a.#": route("hub")}, pair).change([], {"a.#": route("hub", replicas=2)}, pair) == [
        "REFUSED: the queue `a` at `hub` is a classic queue, and cannot become a quorum queue"
    ]


def nodes(*numbers, host="hub-{}"):
    return {host.format(number): {"cluster": "hub"} for number in numbers} | {"shop": {}}


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("before", "queue_type"), [((1,), "classic"), ((1, 2), "classic"), ((1, 2, 3), "quorum")])
def test_a_cluster_grows_and_its_queues_keep_their_type(kind, before, queue_type):
    links, topics = [link(kind, ends="hub shop")], {"sales.#": route("hub", "hub shop")}
    folder = Folder(links, topics, nodes(*before))
    upstreams = folder.section("shop", "parameters")
    assert folder.change(links, topics | {"stock.#": route("hub")}, nodes(1, 2, 3, 4, 5)) == []
    types = {queue["name"]: queue["arguments"]["x-queue-type"] for queue in folder.section("hub", "queues")}
    assert types == {"sales": queue_type, "stock": "quorum", **({"to-shop": queue_type} if kind == "shovel" else {})}
    for old, new in zip(upstreams, folder.section("shop", "parameters"), strict=True):
        assert old["value"].get("queue-type") == new["value"].get("queue-type")


def test_added_nodes_join_one_at_a_time_whichever_rendering_runs():
    def predecessors():
        services = yaml.safe_load(folder.files["compose.yaml"])["services"]
        return {name: own["environment"]["JOIN_AFTER"] for name, own in services.items() if "entrypoint" in own}

    folder = Folder([link()], brokers=nodes(3, 4))
    assert predecessors() == {}
    assert "join-cluster.sh" not in folder.files
    assert folder.change([link()], brokers=nodes(3, 4, 5)) == []
    assert folder.change([link()], brokers=nodes(1, 2, 3, 4, 5)) == []
    assert predecessors() == {"hub-5": "hub-3", "hub-1": "hub-5", "hub-2": "hub-1"}


@pytest.mark.slow
def test_a_grown_folder_is_checked_against_its_design(run):
    for numbers in ((1, 2, 3), (1, 2, 3, 4, 5)):
        result = render(run, text_of([link()], brokers=nodes(*numbers)))
        assert result.code == 0
        assert "checked them against the design" in result.out
        assert "Not checked" not in result.out


def test_a_single_node_with_a_long_host_name_cannot_grow():
    folder = Folder([link()], brokers=nodes(1, host="hub-{}.example"))
    assert folder.change([link()], brokers=nodes(1, 2, 3, host="hub-{}.example")) == [
        "REFUSED: the node `rabbit@hub-1` would become `rabbit@hub-1.example`, and start without its data"
    ]


def as_of_0_11(*parts, **keys):
    """Return a folder whose record comes from files. As in 0.11, `hub` federates the whole exchange `sales`."""
    folder = Folder(*parts, **keys)
    services = {name: {"volumes": [f"./{name}/rabbitmq.conf"]} for name in ("shop", "hub")}
    files = {"compose.yaml": yaml.safe_dump({"services": services})}
    for name in services:
        text = re.sub(r'amqps://(\w+)[^"]*', r"amqp://link:change-me@\1", folder.files[f"{name}/definitions.json"])
        text = re.sub(r'.*"(exchange|name|destination)": "sales-to-hub".*\n', "", text.replace("shop-sales", "shop"))
        files[f"{name}/definitions.json"] = re.sub(r",(\s*\])", r"\1", text)
    folder.record = plan_of_files(design(*parts, **keys), files, Numbers())
    return folder, files


def test_a_federation_link_of_0_11_keeps_its_queue_and_so_cannot_get_a_filter():
    folder, _ = as_of_0_11([link("federation")])
    narrower = [link("federation", ["sales.eu.#"])], {"sales.eu.#": route()}
    assert as_of_0_11([link("federation")])[0].change(*narrower) == [
        "REFUSED: no link would read the queue `federation: sales -> hub` at `shop`, which may hold durable messages"
    ]
    assert folder.change([link("federation")]) == []
    assert "exchange" not in folder.links("hub")["shop"]
    assert folder.change(*narrower) == [
        "REFUSED: messages of `sales.eu.#` would stay in the queue `federation: sales -> hub` at `shop`"
    ]


@pytest.mark.parametrize("kind", KINDS)
def test_the_files_of_0_11_settle_the_names_of_gated_and_renaming_links(kind):
    topics = [{"filter": "a.x.#", "deny": True}, "a.#", {"filter": "b.#", "strip": "b.", "add": "c."}, "d.y"]
    topics += [{"filter": "e.#", "to": "amq.default.in"}, {"filter": "f.#", "to": "f.all"}] if kind == "shovel" else []
    parts = [link(kind, topics)], {"a.y.#": route(), "*.z": {"subscribers": ["hub"]}, "d.z": route("hub")}
    folder, files = as_of_0_11(*parts)
    before = folder.files
    assert folder.change(*parts) == []
    assert all(folder.files[path] == before[path] for path in before if path.endswith(".json"))
    del files["hub/definitions.json"]
    with pytest.raises(Refused, match=r"only the unedited `hub/definitions\.json`"):
        plan_of_files(design(*parts), files, Numbers())


@pytest.mark.slow
def test_an_edit_of_the_program_of_the_job_is_not_proved(run):
    assert render(run, text_of([link()]) + "deployment: deploy\ndesign: true\n").code == 0
    edit("apply_plan.erl", "Retired -- Removed", "Retired")
    result = run("check", "topology.yaml")
    assert "Proved" not in result.out
    assert "apply-plan.sh" in result.out
