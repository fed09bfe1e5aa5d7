"""Compares NATS designs with their files: the written ones, edited for production, and with the commonest mistakes."""

import re
from pathlib import Path

import pytest

from momlint.cli.drafting.starters import starter
from momlint.report.causes import by_cause
from tests.deployments.designs.round_trip import COMPARED, check, lost_promises, round_trip
from tests.support.repositories import write

pytestmark = pytest.mark.slow

HEAD = "momlint: 1\nrouting: {product: nats}\n"
SHOPS = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, shop-1: , shop-2: }}
links:
  - {{between: [shop-1, hub], kind: leaf, topics: ["orders.1.>", "sales.>"], durable: true, backlog: {{max_age: 1d}}}}
  - {{between: [shop-2, hub], kind: leaf, topics: ["orders.2.>", "returns.>"]}}
topics:
  "orders.>": {{publishers: [hub], subscribers: [hub], replicas: 1}}
  "orders.1.>": {{publishers: [hub], subscribers: [shop-1], never: [shop-2], durable: true, max_outage: 1h}}
  "orders.2.>": {{publishers: [hub], subscribers: [shop-2], never: [shop-1]}}
  "sales.>": {{publishers: [shop-1], subscribers: [hub], replicas: 1, durable: true, max_outage: 1h}}
  "returns.>": {{publishers: [shop-2], subscribers: [hub], replicas: 1}}
"""
BOTH_PUBLISH = f"""{HEAD}brokers: {{"hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub}}, shop: }}
links: [{{between: [shop, hub], kind: leaf, durable: true}}]
topics:
  "log.>": {{publishers: [hub, shop], subscribers: [hub], replicas: 3, durable: true}}
failures: {{tolerate: {{brokers: 1, among: [hub]}}}}
"""
TWO_LINKS = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, plant: , cell: }}
links:
  - {{between: [plant, hub], kind: leaf, latency_ms: 20}}
  - {{id: lower, between: [cell, plant], kind: leaf, latency_ms: 5}}
topics:
  "job.>": {{publishers: [hub], subscribers: [cell], replicas: 1, max_hops: 2, max_latency_ms: 25}}
"""
PLACED = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, shop: }}
links: [{{between: [shop, hub], kind: leaf}}]
topics:
  "log.>": {{publishers: [shop], subscribers: [hub], replicas: 1, placement: hub}}
"""
STANDBY = f"""{HEAD}brokers: {{main-1: {{cluster: main, site: a}}, dr-1: {{cluster: dr, site: b}}, van: }}
links: [{{between: [van, main], kind: leaf, durable: true, alternatives: {{main: [dr]}}, returns: true}}]
topics:
  "trip.>": {{publishers: [van], subscribers: [main], replicas: 1}}
failures: {{tolerate: {{sites: 1}}, takeover: {{main: [dr]}}}}
"""
#: The standby copies from the van after a failover, and from the main cluster until then.
LINKED_STANDBY = STANDBY.replace("links: [", "links: [{between: [dr, main], kind: leaf, durable: true}, ").replace(
    "replicas: 1", "replicas: 1, durable: true"
)
#: The limit holds the ten minutes of prices once, but not once for each server of the hub.
FLEET = f"""{HEAD}brokers:
  "hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub}}
  "depot-{{n}}": {{for_each: {{n: 1..9}}}}
links:
  - {{between: ["depot-*", hub], kind: leaf, durable: true, topics: [prices], backlog: {{max_messages: 10}}}}
topics:
  prices: {{publishers: [hub], subscribers: ["depot-*"], replicas: 3, durable: true, max_outage: 10min, rate: 1/min}}
"""
ASSUMED = SHOPS.replace("{max_age: 1d}}", "{max_age: 1d}, id: wan, assumed: true}")
EXTERNAL = f"""{HEAD}brokers:
  "hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub, zone: "z{{n}}"}}
  shop: {{external: true, hosts: [shop.example.net]}}
links:
  - {{between: [shop, hub], kind: leaf, durable: true, topics: [sales, orders.eu, news], backlog: {{max_messages: 30}}}}
topics:
  sales: {{publishers: [shop], subscribers: [hub], replicas: 3, durable: true, max_outage: 10min, rate: 1/min}}
  "orders.>": {{publishers: [hub], subscribers: [hub], replicas: 3, rate: 1/min}}
  orders.eu: {{publishers: [hub], subscribers: [shop], durable: true, max_outage: 10min, rate: 1/min}}
  news: {{publishers: [hub], subscribers: [shop]}}
failures: {{tolerate: {{zones: 1}}}}
"""
#: The cell's link denies `tele.>`, so the subscribers at the hub read the plant's source across the assumed link.
READ_ACROSS = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, plant-1: {{cluster: plant}}, cell: }}
links:
  - {{id: wan, between: [plant, hub], kind: leaf, latency_ms: 5, assumed: true}}
  - {{between: [cell, plant], kind: leaf, durable: true, latency_ms: 20}}
topics:
  "tele.>": {{publishers: [cell], subscribers: [hub], replicas: 1, max_hops: 2, max_latency_ms: 25}}
"""
HUB, LIST = "servers/hub-1.conf", "streams.txt"


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    """Return a function that gives the confirmed files of a design."""
    known = {}

    def files_of(design):
        if design not in known:
            trip = round_trip(design, tmp_path_factory.mktemp("design"))
            assert trip[:2] == ("confirmed", ())
            known[design] = trip.files
        return {**known[design]}

    return files_of


def checked(design, files, folder):
    write({"topology.yaml": design + COMPARED}, folder)
    write(files, folder / "deploy")
    return check(folder)


def blocks(report):
    return [finding for finding in by_cause(report.findings) if finding.severity != "note"]


def edited(files, file, pattern, replacement):
    text, count = re.subn(pattern, replacement, files[file], count=1)
    assert count
    return files | {file: text}


def for_production(files):
    """Rename the streams, domains, inboxes and logins, and move the files."""
    streams = sorted((Path(name).stem for name in files if name.endswith(".json")), key=len, reverse=True)
    result = {}
    for name, original in files.items():
        path, text = name, original
        for number, stream in enumerate(streams):
            path, text = (part.replace(stream, f"prod{number}") for part in (path, text))
        text = text.replace("_COPY.", "deliveries.").replace("_INBOX_", "_INBOX_prod_").replace("link-", "wan-")
        text = re.sub(r'(domain: "|\$JS\.(?:FC\.|ACK\.)?)(?=[a-z][\w-]*[".])(?!prod\d)', r"\1js-", text)
        text = text.replace("./servers/", "./etc/nats/").replace("./streams:", "./etc/jetstream:")
        result[path.replace("servers/", "etc/nats/").replace("streams/", "etc/jetstream/")] = text
    return result


@pytest.mark.parametrize(
    "design",
    [starter("nats"), SHOPS, BOTH_PUBLISH, STANDBY],
    ids=["starter", "shops", "both publish", "standby"],
)
@pytest.mark.sample(2)
def test_edits_for_production_keep_every_promise(design, written, tmp_path):
    before = checked(design, written(design), tmp_path / "before")
    after = checked(design, for_production(written(design)), tmp_path / "after")
    assert (after.verdict.status, blocks(after)) == ("proved", [])
    assert [loss for loss in lost_promises(before.verdict, after.verdict, {}) if "does not list" not in loss] == []
    listed = {(setting.name, setting.value) for setting in after.verdict.settings}
    assert all(value.startswith("prod") for name, value in listed if name == "stream")
    assert all(value.startswith("js-") for name, value in listed if name == "domain")
    assert all(value.startswith("_INBOX_prod_") for name, value in listed if name == "inbox_prefix")


def without(subject):
    return HUB, rf' *"{re.escape(subject)}"\n', ""


#: The design, the edit, the code and the file of the only block, and words of its help.
MISTAKES = {
    "source request": (
        SHOPS,
        without("$JS.hub.API.CONSUMER.CREATE.ORDERS_hub.*.orders.1.>"),
        ("MOM803", "hub-1.conf"),
        "add `$JS.hub.API.CONSUMER.CREATE.ORDERS_hub.*.orders.1.>` to the `publish.allow`",
    ),
    "source deliveries": (
        SHOPS,
        without("_COPY.ORDERS_hub_shop-1.>"),
        ("MOM803", "hub-1.conf"),
        "add `_COPY.ORDERS_hub_shop-1.>` to the `subscribe.allow`",
    ),
    "source replies": (SHOPS, without("$JSC.R.>"), ("MOM803", "hub-1.conf"), "add `$JSC.R.>`"),
    "flow control": (SHOPS, without("$JS.FC.ORDERS_hub.>"), ("MOM803", "hub-1.conf"), "add `$JS.FC.ORDERS_hub.>`"),
    "inner star": (
        SHOPS,
        without("$JS.shop-1.API.CONSUMER.NONE"),
        ("MOM803", "hub-1.conf"),
        "add `$JS.shop-1.API.CONSUMER.NONE` to the `subscribe.allow`",
    ),
    "consumer pull": (
        SHOPS,
        without("$JS.hub.API.CONSUMER.MSG.NEXT.ORDERS_hub.*"),
        ("MOM803", "hub-1.conf"),
        "add `$JS.hub.API.CONSUMER.MSG.NEXT.ORDERS_hub.*`",
    ),
    "consumer acks": (SHOPS, without("$JS.ACK.ORDERS_hub.>"), ("MOM803", "hub-1.conf"), "add `$JS.ACK.ORDERS_hub.>`"),
    "inbox": (SHOPS, without("_INBOX_shop-2.>"), ("MOM803", "hub-1.conf"), "add `_INBOX_shop-2.>`"),
    "fixed inbox": (SHOPS, (HUB, r"shop-2\.>", "shop-2.x"), ("MOM803", "hub-1.conf"), "add `_INBOX_shop-2.>`"),
    "default inbox": (SHOPS, (HUB, "_INBOX_shop-2", "_INBOX"), ("MOM819", "hub-1.conf"), "own inbox prefix"),
    "foreign deliveries": (
        SHOPS,
        (HUB, '"_INBOX_shop-2.>"', '"_INBOX_shop-2.>", "_COPY.>"'),
        ("MOM819", "hub-1.conf"),
        "`external.deliver`",
    ),
    "missing origin": (
        SHOPS,
        (LIST, r"\w+ nats:\S+ RETURNS_hub\n", ""),
        ("MOM855", "topology.yaml"),
        "create a stream that listens to `returns.>`, with 1 replica at `hub`",
    ),
    "missing origin of a source": (
        SHOPS,
        (LIST, r"\w+ nats:\S+ SALES_shop-1\n", ""),
        ("MOM855", "topology.yaml"),
        "create a stream that listens to `sales.>`, with 1 replica at `shop-1`",
    ),
    "missing source": (
        BOTH_PUBLISH,
        (LIST, r"\w+ nats:\S+ LOG_shop_hub\n", ""),
        ("MOM855", "topology.yaml"),
        "create a stream that copies `log.>` from `LOG_shop`, with 3 replicas at `hub`",
    ),
    "missing standby source": (
        STANDBY,
        (LIST, r"\w+ nats:\S+ TRIP_van_dr\n", ""),
        ("MOM855", "topology.yaml"),
        "copies `trip.>` from `TRIP_van`, with 1 replica at `dr`",
    ),
    "missing source across an assumed link": (
        ASSUMED,
        (LIST, r"\w+ nats:\S+ SALES_shop-1_hub\n", ""),
        ("MOM855", "topology.yaml"),
        "copies `sales.>` from `SALES_shop-1`",
    ),
    "wide source across an assumed link": (
        ASSUMED,
        ("streams/ORDERS_hub_shop-1.json", r'"orders\.1\.>"', '"orders.>"'),
        ("MOM855", "ORDERS_hub_shop-1.json"),
        "set `filter_subject` to `orders.1.>`",
    ),
    "missing source before an assumed link": (
        READ_ACROSS,
        (LIST, r"\w+ nats:\S+ TELE_cell_plant\n", ""),
        ("MOM855", "topology.yaml"),
        "copies `tele.>` from `TELE_cell`, with 1 replica at `plant`",
    ),
    "missing source of an external stream": (
        EXTERNAL,
        (LIST, r"\w+ nats:\S+ SALES_shop_hub\n", ""),
        ("MOM855", "topology.yaml"),
        "copies `sales` from `SALES_shop`, with 3 replicas at `hub`",
    ),
    "missing origin of an external source": (
        EXTERNAL,
        (LIST, r"\w+ nats:\S+ ORDERS_hub\n", ""),
        ("MOM855", "topology.yaml"),
        "create a stream that listens to `orders.>`",
    ),
    "one replica of a source of an external stream": (
        EXTERNAL,
        ("streams/SALES_shop_hub.json", '"num_replicas": 3', '"num_replicas": 1'),
        ("MOM855", "SALES_shop_hub.json"),
        "set the stream's replicas to 3",
    ),
    "one of two standby sources": (
        LINKED_STANDBY,
        (LIST, r"\w+ nats:\S+ TRIP_van_dr\n", ""),
        ("MOM855", "topology.yaml"),
        "copies `trip.>` from `TRIP_van_main`, with 1 replica at `dr`",
    ),
    "unpublished port": (TWO_LINKS, ("servers/plant.conf", "4222", "4223"), ("MOM855", "plant.conf"), "`port: 4222`"),
    "one fixed reply": (SHOPS, (HUB, r"JSC\.R\.>", "JSC.R.x"), ("MOM803", "hub-1.conf"), "add `$JSC.R.>`"),
    "job without a certificate": (SHOPS, ("compose.yaml", r" *NATS_CERT.*\n", ""), ("MOM813", LIST), "`--tlscert`"),
    "no user of the job": (
        SHOPS,
        ("servers/shop-1.conf", r".*CN=operator.*\n", ""),
        ("MOM813", LIST),
        "give the server the user `CN=operator`",
    ),
    "no user of the waiting job": (
        PLACED,
        ("servers/shop.conf", r".*CN=operator.*\n", ""),
        ("MOM855", "shop.conf"),
        "to the user `CN=operator`",
    ),
    "no user of a link": (
        PLACED,
        (HUB, "CN=link-", "CN=old-"),
        ("MOM808", "shop.conf"),
        "the certificate's subject",
    ),
    "applications without a subject": (
        SHOPS,
        ("servers/shop-1.conf", r'"_COPY\.>"', '"sales.>"'),
        ("MOM803", "shop-1.conf"),
        "allow `sales.",
    ),
    "no server name": (BOTH_PUBLISH, (HUB, r"server_name.*\n", ""), ("MOM835", "hub-1.conf"), "set `server_name`"),
    # The Alpine image reads the mounted file by default, and the plain one does not.
    "no command": (
        SHOPS,
        ("compose.yaml", r"-alpine((?s:.)*?\n) *command: \[\"--config.*\n", r"\1"),
        ("MOM835", "compose.yaml"),
        "mount it at `/nats-server.conf`",
    ),
    "one replica of a source": (
        BOTH_PUBLISH,
        ("streams/LOG_shop_hub.json", '"num_replicas": 3', '"num_replicas": 1'),
        ("MOM855", "LOG_shop_hub.json"),
        "set the stream's replicas to 3",
    ),
    "short age": (
        SHOPS,
        ("streams/SALES_shop-1.json", "86400000000000", "3600000000000"),
        ("MOM855", "SALES_shop-1.json"),
        "set `max_age` to `86400000000000`",
    ),
    "source without its filter": (
        SHOPS,
        ("streams/ORDERS_hub_shop-1.json", r'"orders\.1\.>"', '"orders.>"'),
        ("MOM855", "ORDERS_hub_shop-1.json"),
        "set `filter_subject` to `orders.1.>`",
    ),
    "no denial between origins": (
        BOTH_PUBLISH,
        ("servers/shop.conf", r" *deny_exports.*\n", ""),
        ("MOM855", "shop.conf"),
        "add `log.>` to `deny_exports`",
    ),
}


@pytest.mark.parametrize("name", MISTAKES)
@pytest.mark.sample(1)
def test_a_mistake_is_one_block_with_the_value_to_write(name, written, tmp_path):
    design, edit, place, advice = MISTAKES[name]
    files = edited(written(design), *edit)
    report = checked(design, files, tmp_path)
    assert [(finding.code, Path(finding.file).name) for finding in blocks(report)] == [place]
    assert advice in blocks(report)[0].help
    assert report.verdict.status == "failed"


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("max_hops: 2", "max_hops: 1", "MOM602"),
        ("max_latency_ms: 25", "max_latency_ms: 24", "MOM601"),
        ("topics:", "failures: {scenarios: {cut: [lower]}}\ntopics:", "MOM503"),
        ("topics:", "failures: {tolerate: {brokers: 1, among: [plant]}}\ntopics:", "MOM502"),
    ],
)
def test_a_consumer_counts_as_the_connections_that_it_crosses(old, new, code, written, tmp_path):
    report = checked(TWO_LINKS.replace(old, new), written(TWO_LINKS), tmp_path)
    assert {finding.code for finding in blocks(report)} == {code}


def test_a_source_fails_with_the_assumed_link_that_it_crosses(written, tmp_path):
    design = ASSUMED.replace("topics:\n", "failures: {scenarios: {cut: [wan]}}\ntopics:\n")
    (cut,) = blocks(checked(design, written(ASSUMED), tmp_path))
    assert (cut.code, {*cut.affected.topics}) == ("MOM506", {"orders.1.>", "sales.>"})


def test_a_source_fails_with_a_refused_connection(written, tmp_path):
    report = checked(SHOPS, edited(written(SHOPS), HUB, "CN=link-shop-1-hub", "CN=old"), tmp_path)
    holding = {entry.topic for entry in report.verdict.requirements if entry.state == "holds"}
    assert holding.isdisjoint({"orders.1.>", "sales.>"})
    assert "returns.>" in holding


def test_a_route_inside_a_designed_cluster_is_no_link_of_the_design(written):
    design = f"""{HEAD}brokers: {{"hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub}}, shop: }}
links: [{{between: [shop, hub], kind: leaf}}]
topics:
  news: {{publishers: [hub], subscribers: [hub, shop]}}
failures: {{tolerate: {{links: 1}}, unprotected: [shop]}}
"""
    assert HUB in written(design)


def test_a_fleet_is_confirmed_and_a_cluster_sends_at_its_rate_once(written):
    assert "streams/PRICES_hub_depot-9.json" in written(FLEET)


def test_an_external_leaf_node_may_use_any_server_of_its_hub(written):
    design = BOTH_PUBLISH.replace("shop: ", "shop: {external: true, hosts: [shop.example.net]}")
    assert "servers/shop.conf" not in written(design.replace(", durable: true", ""))


def test_a_source_may_copy_the_designed_subjects_from_an_external_broker(written, tmp_path):
    design = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, shop: {{external: true, hosts: [shop.example.net]}}}}
links: [{{between: [shop, hub], kind: leaf, durable: true, topics: [sales.eu]}}]
topics:
  sales.eu: {{publishers: [shop], subscribers: [hub], replicas: 1, durable: true}}
"""
    files = edited(written(design), "streams/SALES_EU_shop_hub.json", '"sales.eu"', '"sales.>"')
    report = checked(design, files, tmp_path)
    assert report.verdict.status == "failed"
    assert [block.help for block in blocks(report)] == ["set `filter_subject` to `sales.eu`, or change the design"]


@pytest.mark.parametrize(
    ("file", "old", "new", "topic"),
    [
        ("SALES_shop_hub", '"sales"', '"other"', "sales"),
        ("ORDERS_hub", r'"orders\.>"', '"orders.us"', "orders.eu"),
        ("ORDERS_hub", '"retention"', '"max_age": 300000000000, "retention"', "orders.eu"),
    ],
)
def test_a_route_with_an_external_end_needs_its_deployed_stream(file, old, new, topic, written, tmp_path):
    verdict = checked(EXTERNAL, edited(written(EXTERNAL), f"streams/{file}.json", old, new), tmp_path).verdict
    assert verdict.status == "failed"
    assert topic not in {entry.topic for entry in verdict.requirements if entry.state == "holds"}


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("max_hops: 2", "max_hops: 1", "MOM602"),
        ("max_latency_ms: 25", "max_latency_ms: 24", "MOM601"),
        ("topics:", "failures: {scenarios: {cut: [wan]}}\ntopics:", "MOM503"),
        ("assumed: true", "assumed: true, topics: [other]", "MOM803"),
    ],
)
@pytest.mark.sample(2)
def test_a_consumer_depends_on_the_assumed_link_that_it_crosses(old, new, code, written, tmp_path):
    report = checked(READ_ACROSS.replace(old, new), written(READ_ACROSS), tmp_path)
    assert {finding.code for finding in blocks(report)} == {code}


@pytest.mark.parametrize(
    "edit",
    [("streams/TELE_cell_plant.json", r'"tele\.>"', '"tele.a"'), ("servers/plant-1.conf", r" *domain: .*\n", "")],
    ids=["narrow source", "no domain"],
)
def test_a_consumer_needs_a_readable_stream_across_an_assumed_link(edit, written, tmp_path):
    report = checked(READ_ACROSS, edited(written(READ_ACROSS), *edit), tmp_path)
    assert [finding.code for finding in blocks(report)] == ["MOM803"]


def test_subscribers_read_their_own_origin_beside_a_source_across_an_assumed_link(written):
    assert "streams/TELE_hub.json" in written(
        READ_ACROSS.replace("publishers: [cell]", "publishers: [cell, plant, hub]")
    )


def test_the_backlog_for_an_external_broker_waits_in_the_deployed_origin(written, tmp_path):
    design = EXTERNAL.replace("replicas: 3, rate: 1/min", "replicas: 3, rate: 5/min")
    (full,) = blocks(checked(design, written(EXTERNAL), tmp_path))
    assert full.code == "MOM820"
    assert "the stream `ORDERS_hub` must hold 60 messages" in full.message


def test_a_publisher_without_a_zone_is_no_relay_of_a_route_with_a_budget(written):
    design = f"""{HEAD}brokers:
  "hub-{{n}}": {{for_each: {{n: 1..3}}, cluster: hub, zone: "z{{n}}"}}
  shop:
links: [{{between: [shop, hub], kind: leaf, durable: true, topics: [sales, orders]}}]
topics:
  sales: {{publishers: [shop], subscribers: [hub], replicas: 3, durable: true, max_hops: 2}}
  orders: {{publishers: [hub], subscribers: [shop], replicas: 3, durable: true}}
failures: {{tolerate: {{zones: 1}}}}
"""
    assert "streams/SALES_shop_hub.json" in written(design)


def test_the_clients_of_a_failed_server_stay_in_their_cluster(written):
    design = f"""{HEAD}brokers:
  "{{c}}-{{n}}": {{for_each: {{c: [main, dr], n: 1..3}}, cluster: "{{c}}", site: "{{c}}", zone: "{{c}}{{n}}"}}
  van:
links: [{{between: [van, main], kind: leaf, alternatives: {{main: [dr]}}, returns: true}}]
topics:
  cmd: {{publishers: [main], subscribers: [van]}}
failures: {{tolerate: [{{sites: 1}}, {{zones: 1}}], takeover: {{main: [dr]}}}}
"""
    assert "servers/van.conf" in written(design)


def test_a_standby_source_serves_no_subscriber_in_normal_operation(written, tmp_path):
    report = checked(STANDBY.replace("subscribers: [main]", "subscribers: [dr]"), written(STANDBY), tmp_path)
    assert report.verdict.status != "proved"


def test_one_stream_may_copy_from_a_whole_fleet(tmp_path):
    design = f"""{HEAD}brokers: {{hub-1: {{cluster: hub}}, a: , b: }}
links: [{{between: [[a, b], hub], kind: leaf, durable: true}}]
topics:
  "log.>": {{publishers: [a, b], subscribers: [hub], replicas: 1, durable: true}}
"""
    remote = '{url: "nats-leaf://hub-1:7422", deny_exports: "log.>", deny_imports: "log.>"}'
    files = {"hub-1.conf": "server_name: hub-1\njetstream {domain: hub}\nleafnodes {port: 7422}\n", "streams.sh": ""}
    sources = ""
    for name in "ab":
        files[f"{name}.conf"] = (
            f"server_name: {name}\njetstream {{domain: {name}}}\nleafnodes {{remotes: [{remote}]}}\n"
        )
        files["streams.sh"] += f"nats -s {name} stream add OUT_{name} --subjects 'log.>' --defaults\n"
        sources += f""" --source '{{"name": "OUT_{name}", "external": {{"api": "$JS.{name}.API"}}}}'"""
    files["streams.sh"] += f"nats -s hub-1 stream add ALL{sources} --defaults\n"
    verdict = checked(design, files, tmp_path).verdict
    assert verdict.status == "proved"
    assert {setting.value for setting in verdict.settings if setting.name == "stream"} == {"ALL"}


def test_a_certificate_without_a_known_name_is_no_leak(written, tmp_path):
    design = PLACED.replace("kind: leaf", 'kind: leaf, topics: ["log.>"]')
    design += '  "pay.>": {publishers: [hub], subscribers: [hub], replicas: 1, never: [shop]}\n'
    report = checked(design, edited(written(design), "servers/shop.conf", "link-shop-hub.pem", "tls.crt"), tmp_path)
    assert report.verdict.status == "incomplete"
    assert "MOM819" not in {finding.code for finding in report.findings}
