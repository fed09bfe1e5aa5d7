"""Tests the links that have a `kind`: their mistakes, their comparison with broker files, and their import."""

import json
import shutil
from pathlib import Path

import pytest
import yaml

from momlint.model.topology.filter_mistakes import fitting_forms
from momlint.model.topology.validation.mistakes import ROUTING_OF_OTHERS
from momlint.readers.products.registry import PRODUCTS
from tests.deployments.designs.small_designs import A_TO_B, A_TO_C, FEDERATION, SHOVEL, checked, design, rabbitmq
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

PREFIXED = "topics: {orders: {publishers: [a], subscribers: [c], arrives_as: a.orders}}\n"
ROUTE, GATEWAY, LEAF = (f"{{between: [%s], kind: {kind}}}" for kind in ("route", "gateway", "leaf"))


def nats(*links, rest=A_TO_C):
    return design("product: nats", links, rest)


def kafka(*links, rest=PREFIXED):
    return design("product: kafka", links, rest)


def faults(text, run):
    """Return the blocks of the text report that are errors or warnings."""
    write({"topology.yaml": text})
    blocks = run("check", "topology.yaml", "--engine", "graph").out.split("\n\n")
    return [block for block in blocks if block.startswith(("error[", "warning["))]


#: A file with one mistake, the line to edit, and a part of the finding.
MISTAKES = {
    "misspelt kind": (nats(ROUTE % "a, b", "{between: [b, c], kind: rout}", ROUTE % "a, c"), 6, "write `route`"),
    "misspelt key": (nats(ROUTE % "a, b", "{between: [b, c], type: route}", ROUTE % "a, c"), 6, "mean `kind`"),
    "other word": (nats("{between: [a, c], kind: supercluster}"), 5, "write `gateway`"),
    "no product": (design("", [ROUTE % "a, b", LEAF % "c, b"]), 5, "write `routing: {product: nats}`"),
    "misspelt product": (design("product: nat", [ROUTE % "a, c"]), 2, "write `nats`"),
    "other protocol": (
        design("product: nats, protocol: shortest-path", [LEAF % "a, c"], brokers="[a, c]"),
        2,
        "MOM206",
    ),
    "durable": (nats(LEAF % "a, c", rest=A_TO_C.replace("]}}", "], durable: true}}")), 5, "NATS stores no messages"),
    "product without kinds": (design("product: mosquitto", [LEAF % "a, c"]), 5, "remove `kind`"),
    "kind of NATS": (kafka(LEAF % "a, c"), 5, "`kafka` has `identity`"),
    "forgotten kind": (nats(ROUTE % "a, b", ROUTE % "b, c", "[a, c]"), 7, "`kind: route` within a cluster"),
    "gateway in a cluster": (nats(ROUTE % "a, b", ROUTE % "b, c", GATEWAY % "a, c"), 7, "are in one cluster"),
    "leaves for gateways": (nats(LEAF % "[a, b, c], [a, b, c]"), 5, "from `leaf` to `gateway`"),
    "reversed leaf": (nats(GATEWAY % "b, c", LEAF % "b, a"), 6, "swap the ends"),
    "missing gateway": (nats(ROUTE % "a, b", ROUTE % "c, d"), 7, "there is no path"),
    "one direction": (nats("{from: a, to: c, kind: leaf}"), 5, "the server that dials first"),
    "filtered gateway": (nats('{between: [a, c], kind: gateway, topics: ["x.>"]}'), 5, "takes no `topics`"),
    "named connection": (nats("{between: [a, c], kind: leaf, connection: up}"), 5, "name the link with `id`"),
    "standby dialler": (nats("{between: [a, c], kind: leaf, alternatives: {a: [b]}}"), 5, "the first end dials"),
    "filters of one remote": (
        nats(ROUTE % "b, c", LEAF % "a, b", "{between: [a, c], kind: leaf, topics: [x.y]}"),
        7,
        "the same `topics`",
    ),
    "MQTT filter": (nats('{between: [a, c], kind: leaf, topics: ["x/#"]}'), 5, 'to `"x.>"`'),
    "expression": (kafka('{from: a, to: c, topics: [".*"]}'), 5, "write `*`"),
    "expression that is a glob": (kafka('{from: a, to: c, topics: ["orders.*"]}'), 5, 'to `"orders*"`'),
    "written prefix": (kafka('{from: a, to: c, topics: [{filter: "*", add: a.}]}'), 5, "remove `add`"),
    "late denial": (kafka('{from: a, to: c, topics: ["*", {filter: x, deny: true}]}'), 5, "move this filter"),
    "hop limit": (kafka("{from: a, to: c, max_hops: 1}"), 5, "takes no `max_hops`"),
    "identity both ways": (kafka("{between: [a, c], kind: identity}", rest=A_TO_C), 5, "loop forever"),
    "misspelt shovel": (rabbitmq(A_TO_B, "{from: b, to: c, kind: shovl}"), 6, "write `shovel`"),
    "upstream": (rabbitmq(A_TO_B, "{from: b, to: c, kind: upstream}"), 6, "write `federation`"),
    "type of a shovel": (rabbitmq(A_TO_B, "{from: b, to: c, type: shovel}"), 6, "mean `kind`"),
    "shovel without product": (design("protocol: relay", [SHOVEL % ("a", "c", "")]), 5, "{product: rabbitmq}"),
    "shovel of Kafka": (kafka(SHOVEL % ("a", "c", "")), 5, "belongs to `rabbitmq`"),
    "leaf of RabbitMQ": (rabbitmq(A_TO_B, LEAF % "b, c"), 6, "`rabbitmq` has `shovel` and `federation`"),
    "limited shovel": (rabbitmq(A_TO_B, SHOVEL % ("b", "c", ", max_hops: 2")), 6, "no loop prevention"),
    "unguarded shovel": (rabbitmq(A_TO_B, SHOVEL % ("b", "c", ", unguarded: true")), 6, "implies it"),
    "standby downstream": (rabbitmq(A_TO_B, FEDERATION % ("b", "c", ", alternatives: {c: [a]}")), 6, "downstream"),
    "shovels both ways": (rabbitmq(A_TO_B, "{between: [b, c], kind: shovel}"), 6, "loop forever"),
    "second federation hop": (rabbitmq(FEDERATION % ("a", "b", ""), FEDERATION % ("b", "c", "")), 6, "limit is 1"),
    "reversed upstream": (rabbitmq(A_TO_B, FEDERATION % ("c", "b", "")), 6, "swap `from` and `to`"),
    "partly shared queue": (
        rabbitmq(A_TO_B, FEDERATION % ("b", "c", ", id: all"), FEDERATION % ("b", "c", ', id: x, topics: ["x.#"]')),
        7,
        "share a queue",
    ),
    "no syntax": (design("protocol: relay", ['{from: a, to: c, topics: ["x.*"]}']), 2, "add `syntax: kafka`"),
    "other product": (
        design("product: artemis", ["[a, c]"], brokers="[a, c]"),
        2,
        "write `routing: {protocol: relay, syntax: amqp",
    ),
    "unknown product": (
        design("product: pulsar", ["[a, c]"], brokers="[a, c]"),
        2,
        "`routing: {protocol: shortest-path}`",
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
def test_one_mistake_gets_one_finding_at_its_line(name, run):
    text, line, part = MISTAKES[name]
    (block,) = faults(text, run)
    assert f"--> topology.yaml:{line}:" in block
    assert part in block
    assert not verdict(check("topology.yaml")).startswith("Proved")


def test_a_link_without_identity_is_shown_as_a_repair(run):
    """Nothing marks the link as odd, and the requirement may lack `arrives_as` instead."""
    (block,) = faults(kafka("{from: a, to: c}", rest=A_TO_C), run)
    assert "--> topology.yaml:6:" in block
    assert "add `kind: identity` on line 5" in block


def test_a_repeated_leaf_counts_like_any_other(run):
    """Two servers that dial each other as leaf nodes form a cycle."""
    cycle, repeat = faults(nats(LEAF % "a, c", LEAF % "c, a"), run)
    assert "closes a cycle of leaf nodes" in cycle
    assert repeat.startswith("warning[MOM105]")


@pytest.mark.parametrize("link", [ROUTE, GATEWAY])
def test_the_servers_complete_a_chain(link):
    """nats-server 2.9.10 delivers between the ends of both chains."""
    report = checked(nats(link % "a, b", link % "b, c"))
    assert (report.verdict.status, report.summary.links) == ("proved", 6)


def test_an_idle_flow_without_topics_has_no_unused_filter():
    assert "MOM805 warning" not in codes(checked(kafka("{from: a, to: c}", "{from: b, to: [c, d]}")))


def test_a_link_without_kind_may_join_a_cluster():
    report = checked(nats(ROUTE % "a, b", "[c, b]"))
    assert report.verdict.status == "proved"
    assert "the server is the leaf node" in " ".join(verdict(report).split())


@pytest.mark.parametrize(("returns", "status"), [("", "failed"), (", returns: true", "proved")])
def test_a_leaf_node_stays_at_its_standby_unless_it_returns(returns, status):
    failures = "failures: {tolerate: {brokers: 1, among: [c, d]}, takeover: {c: [d]}}\n"
    link = f"{{between: [a, c], kind: leaf, alternatives: {{c: [d]}}{returns}}}"
    assert checked(nats(link, rest=A_TO_C + failures)).verdict.status == status


def test_a_leaf_node_learns_more_standbys_than_its_selector_names():
    link = '{between: [a, c], kind: leaf, alternatives: {c: ["d*"]}}'
    failures = "failures: {tolerate: {brokers: 2, among: [c, d]}, takeover: {c: [b]}}\n"
    assert checked(nats(ROUTE % "[b, c, d], [b, c, d]", link, rest=A_TO_C + failures)).verdict.status == "proved"


@pytest.mark.parametrize(("budget", "status"), [(86, "proved"), (85, "failed")])
def test_a_lowered_link_has_the_worst_written_latency(budget, status):
    links = (
        "{between: [b, d], kind: route, latency_ms: 1}",
        "{between: [b, c], kind: gateway, latency_ms: {b->c: 80, c->b: 80}}",
        "{between: [a, b], kind: leaf, latency_ms: 5}",
        "{between: [a, d], kind: leaf, latency_ms: {a->d: 6, d->a: 50}}",
    )
    requirement = A_TO_C.replace("]}}", f"], max_latency_ms: {budget}}}}}")
    assert checked(nats(*links, rest=requirement)).verdict.status == status


def test_an_override_may_reverse_a_leaf_link():
    links = GATEWAY % "b, c", LEAF % "[a, d], b"
    assert checked(nats(*links)).verdict.status == "proved"
    assert checked(nats(*links, LEAF % "b, a")).verdict.status == "failed"


@pytest.mark.parametrize("name", ["up", "b--a"])
def test_a_scenario_may_name_any_link_of_a_leaf_connection(name):
    links = ROUTE % "b, c", "{id: up, between: [a, c], kind: leaf}", LEAF % "a, b"
    report = checked(nats(*links, rest=f"{A_TO_C}colours: {{cut: [{name}]}}\n"))
    assert [finding.code for finding in report.findings if finding.severity == "error"] == ["MOM503"]


def test_the_long_form_keeps_the_kinds(run):
    write({"topology.yaml": nats(ROUTE % "[b, c], [b, c]", LEAF % "a, [b, c]")})
    links = yaml.safe_load(run("render", "--to", "yaml", "topology.yaml").out)["links"]
    assert [(*link["between"], link["kind"]) for link in links] == [
        ("b", "c", "route"),
        ("a", "b", "leaf"),
        ("a", "c", "leaf"),
    ]


@pytest.mark.parametrize(
    ("text", "form"),
    [
        (".*", "*"),
        (r"orders\..*", "orders.*"),
        ("^orders.+$", "orders?*"),
        ("orders.#", "orders.*"),
        ("orders/+/eu", "orders.*.eu"),
        ("orders, clicks", "/orders|clicks/"),
        (r"audit\d*", r"/audit\d*/"),
        ("orders*", None),
        ("/orders.*/", None),
    ],
)
def test_the_form_that_fits_kafka(text, form):
    assert next(fitting_forms(text, "kafka"), None) == form


@pytest.mark.parametrize("product", ["activemq", "artemis"])
def test_the_advised_routing_is_that_of_the_reader(product):
    (routing,) = (yaml.safe_load(line) for line, names in ROUTING_OF_OTHERS.items() if product in names.split())
    family = PRODUCTS[product].family
    assert routing["syntax"] == family.syntax
    assert family.guard.items() <= routing["guard"].items()


def supercluster(extra=""):
    """Return three clusters `a`, `b` and `c` of three servers each, and the leaf node `van` of `a`."""
    files = {"van.conf": 'server_name: van\nleafnodes { remotes: [{urls: ["nats://a1:7422", "nats://a2:7422"]}] }\n'}
    for cluster in "abc":
        gateways = [{"name": other, "url": f"nats://{other}1:7222"} for other in "abc" if other != cluster]
        for number in "123":
            files[f"{cluster}{number}.conf"] = (
                f"server_name: {cluster}{number}\naccounts {{ SYS {{}} }}\nsystem_account: SYS\n{extra}"
                f'cluster {{ name: {cluster}, port: 6222, routes: ["nats://{cluster}1:6222"] }}\n'
                f"gateway {{ name: {cluster}, port: 7222, gateways: {json.dumps(gateways)} }}\n"
                "leafnodes { port: 7422 }\n"
            )
    return files


VAN_TO_B = "topics: {x: {publishers: [van], subscribers: [b1]}}\n"
SUPERCLUSTER = design(
    "product: nats",
    [*(ROUTE % f'"{name}*", "{name}*"' for name in "abc"), GATEWAY % '"a*", ["b*", "c*"]', LEAF % 'van, "a*"'],
    f"deployment: deploy\ndesign: true\n{VAN_TO_B}",
    brokers='{"{c}{n}": {for_each: {c: [a, b, c], n: 1..3}}, van: }',
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "difference"),
    [
        ("", "", None),
        ('"c*"], kind: route', '"c*"], kind: gateway', "has `kind: route` instead of `kind: gateway`"),
        ('"c*"]], kind: gateway', '"c*"]], kind: route', "has `kind: gateway` instead of `kind: route`"),
        ('van, "a*"', "a1, van", "is dialled by `van` instead of `a1`"),
    ],
)
def test_a_design_compares_the_kind(old, new, difference):
    write(supercluster(), "deploy")
    report = checked(SUPERCLUSTER.replace(old, new))
    assert codes(report) == ([] if difference is None else ["MOM855 error"])
    assert all(difference in finding.message for finding in report.findings)


def test_a_design_compares_the_replication_policy():
    servers = "".join(f"{name}.bootstrap.servers = {name}.example:9092\n" for name in "ac")
    write({"mm2.properties": f"clusters = a, c\n{servers}a->c.enabled = true\n"}, "deploy")
    text = design("product: kafka", ["{from: a, to: c}"], "deployment: deploy\ndesign: true\n", brokers="[a, c]")
    assert codes(checked(text)) == []
    (finding,) = checked(text.replace("to: c}", "to: c, kind: identity}")).findings
    assert "has no `kind` instead of `kind: identity`" in finding.message


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--design"]])
def test_import_writes_a_supercluster_with_kinds(flags, run):
    write(supercluster(), "deploy")
    assert run("import", "deploy", "-o", "topology.yaml", *flags).code == 0
    text = Path("topology.yaml").read_text()
    assert [link["kind"] for link in yaml.safe_load(text)["links"]] == ["route"] * 3 + ["gateway"] * 3 + ["leaf"]
    report = checked(text + VAN_TO_B)
    assert (codes(report), report.verdict.status, report.summary.links) == ([], "proved", 74)


@pytest.mark.slow
def test_import_keeps_the_long_form_for_a_mapping(run):
    write(supercluster('mappings { "old.>": "new.>" }\n'), "deploy")
    assert "kind:" not in run("import", "deploy").out


@pytest.mark.slow
@pytest.mark.parametrize(("among", "scenarios"), [('["b*"]', 3), ("[a, b1]", 4), ("[b1, b2]", 2)])
def test_among_selects_the_servers_of_a_deployed_cluster(among, scenarios):
    write(supercluster(), "deploy")
    failures = f"failures: {{tolerate: {{brokers: 1, among: {among}}}, takeover: {{b1: [b2]}}}}\n"
    report = checked(f"momlint: 1\ndeployment: deploy\n{VAN_TO_B}{failures}")
    assert report.verdict.status == "proved"
    assert f"{scenarios} failure scenarios" in verdict(report)


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "status"), [("orders", "proved"), ("payments", "failed")])
def test_among_fails_the_members_that_hold_a_store(topic, status):
    """`payments` has two replicas, and needs both."""
    shutil.copytree(CHECKOUT / "examples/products/kafka-topics", "deploy")
    requirement = f"topics: {{{topic}: {{publishers: [shop], subscribers: [shop]}}}}\n"
    failures = "failures: {tolerate: {brokers: 1, among: [shop]}}\n"
    report = checked(f"momlint: 1\ndeployment: deploy\n{requirement}{failures}")
    without_among = checked(f"momlint: 1\ndeployment: deploy\n{requirement}{failures.replace(', among: [shop]', '')}")
    assert (report.verdict.status, codes(report)) == (status, codes(without_among))


@pytest.mark.slow
def test_among_needs_all_servers_of_a_cluster_with_streams():
    services = {"setup": {"image": "natsio/nats-box", "command": "nats -s n1 stream add SALES --subjects x --defaults"}}
    for name in ("n1", "n2", "n3"):
        flags = f"-js -n {name} --cluster_name hub --cluster nats://0.0.0.0:6222 --routes nats://n1:6222"
        services[name] = {"image": "nats:2.10", "command": flags}
    write({"compose.yaml": json.dumps({"services": services})}, "deploy")
    text = (
        "momlint: 1\ndeployment: deploy\ntopics: {x: {publishers: [n1], subscribers: [{broker: n1, queue: SALES}]}}\n"
    )
    text += "failures: {tolerate: {brokers: 1, among: [%s]}}\n"
    assert "among-splits-stores" in {finding.reason for finding in checked(text % "n2").findings}
    report = checked(text % "hub")
    assert (report.verdict.status, codes(report)) == ("failed", codes(checked(text.replace(", among: [%s]", ""))))


@pytest.mark.parametrize(("name", "errors"), [("silo-line", []), ("mill-line", ["MOM503"]), ("barn-line", ["MOM104"])])
def test_a_scenario_may_name_a_designed_connection(name, errors):
    leaf = 'leafnodes { remotes: [{url: "nats-leaf://office:7422"}] }\n'
    write({"office.conf": "leafnodes { port: 7422 }\n", "mill.conf": leaf, "silo.conf": leaf}, "deploy")
    links = []
    for site in ("mill", "silo"):
        links += (
            f"{{{ends}, connection: {site}-line}}"
            for ends in (f"from: {site}, to: office", f"from: office, to: {site}")
        )
    rest = "deployment: deploy\ndesign: true\ntopics: {x: {publishers: [mill], subscribers: [office]}}\n"
    report = checked(design("product: nats", links, f"{rest}colours: {{red: [{name}]}}\n", "[office, mill, silo]"))
    assert [finding.code for finding in report.findings if finding.severity == "error"] == errors
