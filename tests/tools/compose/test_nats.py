"""The files of NATS designs. `tests/brokers/trials` runs such files on real servers."""

import json
import random
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import momlint
from momlint.model.topology.load import load_source
from momlint.plan.design import design_of
from momlint.readers.interface import link_design
from momlint.source import read_source
from momlint.tools.compose.printing import completed, printed
from momlint.tools.compose.secret_files import new_authority
from momlint.tools.folders.target import Numbers, Refused
from tests.support.budget import SCALE, seeds
from tests.support.designs.nats import SHAPES, random_design
from tests.support.timing import HANG_SECONDS
from tests.tools.compose.designs import render

SERVER = shutil.which("nats-server-2.15.3")
RECIPES = '[{filter: "line.recipe.>", deny: true}, ">"]'


def design(links, *topics, brokers="{hub-1: {cluster: hub}, shop: }", more=""):
    lines = ["momlint: 1", "routing: {product: nats}", f"brokers: {brokers}", f"links: [{links}]", "topics:"]
    return "\n".join([*lines, *(f"  {topic}" for topic in topics), more])


def project_of(text):
    """Return the files of a proved design."""
    report = momlint.check_text(text)
    assert report.verdict.status == "proved", [finding.message for finding in report.findings]
    (loaded,) = load_source(read_source(text.encode(), "topology.yaml"), link_design=link_design)
    return completed(printed(design_of(loaded), Numbers()), "test", {})


def streams_of(text):
    files = project_of(text).files
    return {Path(path).stem: json.loads(content) for path, content in files.items() if path.startswith("streams/")}


def listed(configuration, right, key):
    """Return the `allow` or `deny` list of the first `publish` or `subscribe` permission of a file."""
    block = re.search(rf"^        {right} {{\n(.*?)^        }}", configuration, re.DOTALL | re.MULTILINE)[1]
    found = re.search(rf"{key}: \[(.*?)\]$", block, re.DOTALL | re.MULTILINE)
    lines = [line for line in found[1].splitlines() if not line.strip().startswith("#")] if found else []
    return [json.loads(text) for text in re.findall(r'"(?:[^"\\]|\\.)*"', "\n".join(lines))]


def dialled_hosts(project, server):
    return re.findall(r"nats-leaf://([\w-]+):7422", project.files[f"servers/{server}.conf"])


def client_settings(text, broker):
    found = momlint.check_text(text).verdict.settings
    return {(each.name, each.value, each.only_with) for each in found if each.where[::2] == ("consumer", (broker,))}


def test_a_source_copies_only_the_subjects_of_its_subscribers():
    text = design(
        "{between: [shop, hub], kind: leaf, durable: true, topics: [orders.paid]}",
        '"orders.>": {publishers: [hub], subscribers: [hub], replicas: 1}',
        "orders.paid: {publishers: [hub], subscribers: [shop], durable: true}",
        "orders.secret: {publishers: [hub], never: [shop]}",
    )
    external = {"api": "$JS.hub.API", "deliver": "_COPY.ORDERS_hub_shop"}
    source = {"name": "ORDERS_hub", "filter_subject": "orders.paid", "external": external}
    assert streams_of(text)["ORDERS_hub_shop"]["sources"] == [source]
    hub = project_of(text).files["servers/hub-1.conf"]
    assert listed(hub, "subscribe", "allow") == ["orders.paid", "_COPY.ORDERS_hub_shop.>", "$JSC.R.>"]
    creations = [subject for subject in listed(hub, "publish", "allow") if "CREATE" in subject]
    assert creations == ["$JS.hub.API.CONSUMER.CREATE.ORDERS_hub.*.orders.paid"]


def test_partly_overlapping_filters_get_a_stream_each():
    text = design(
        '{between: [shop, hub], kind: leaf, durable: true, topics: ["q.*.eu", "q.paid.*"]}',
        '"q.*.eu": {publishers: [hub], subscribers: [shop], replicas: 1, durable: true}',
        '"q.paid.*": {publishers: [hub], subscribers: [shop], replicas: 1, durable: true}',
    )
    sources = [stream["sources"] for stream in streams_of(text).values() if "sources" in stream]
    assert [[item["filter_subject"] for item in items] for items in sources] == [["q.*.eu"], ["q.paid.*"]]


def test_a_remote_subscriber_behind_a_filter_has_its_own_inbox():
    text = design(
        '{between: [shop, hub], kind: leaf, topics: ["prices.>"]}',
        '"prices.>": {publishers: [hub], subscribers: [shop], replicas: 1}',
        '"sales.>": {publishers: [hub], subscribers: [hub], never: [shop], replicas: 1}',
    )
    assert listed(project_of(text).files["servers/hub-1.conf"], "subscribe", "allow") == ["prices.>", "_INBOX_shop.>"]
    assert client_settings(text, "shop") == {
        ("stream", "PRICES_hub", ""),
        ("domain", "hub", ""),
        ("filter_subject", "prices.>", ""),
        ("inbox_prefix", "_INBOX_shop", ""),
    }


def test_a_direction_that_needs_no_subject_denies_all():
    text = design(
        f"{{between: [shop, hub], kind: leaf, topics: {RECIPES}}}",
        '"line.>": {publishers: [hub], subscribers: [hub], replicas: 1}',
        "clock: {publishers: [hub], subscribers: [shop]}",
    )
    hub = project_of(text).files["servers/hub-1.conf"]
    assert (listed(hub, "subscribe", "allow"), listed(hub, "subscribe", "deny")) == (["clock"], ["line.recipe.>"])
    assert (listed(hub, "publish", "allow"), listed(hub, "publish", "deny")) == ([], [">"])


def test_the_limit_belongs_to_the_stream_that_holds_the_backlog():
    text = design(
        "{between: [shop, hub], kind: leaf, durable: true, backlog: {max_messages: 5000}}, "
        "{between: [hq, hub], kind: leaf, durable: true, backlog: {max_messages: 6000, max_age: 90min}}",
        '"scans.>": {publishers: [shop], subscribers: [hq], replicas: 1, durable: true, max_outage: 1h, rate: 1/s}',
        brokers="{hub-1: {cluster: hub}, shop: , hq: }",
    )
    limits = {name: (stream.get("max_msgs"), stream.get("max_age")) for name, stream in streams_of(text).items()}
    assert limits == {"SCANS_shop": (5000, None), "SCANS_shop_hub": (6000, 5400 * 10**9), "SCANS_shop_hq": (None, None)}


def test_a_standby_is_dialled_last_and_read_through_its_own_source():
    text = design(
        "{between: [van, main], kind: leaf, alternatives: {main: [dr]}, returns: true, durable: true}",
        '"trip.>": {publishers: [van], subscribers: [main], replicas: 1}',
        brokers="{main-1: {cluster: main, site: a}, dr-1: {cluster: dr, site: b}, van: }",
        more="failures: {tolerate: {sites: 1}, takeover: {main: [dr]}}",
    )
    project = project_of(text)
    assert dialled_hosts(project, "van") == ["main-1", "dr-1"]
    (van,) = (service for service in project.services if service.name == "van")
    assert van.depends_on == {"main-1": "service_started"}
    # The standby's source can copy only after a failover.
    assert re.findall(r"source \S+ (.*)", project.files["links.txt"]) == ["TRIP_van_main"]
    assert "no_randomize: true" in project.files["servers/van.conf"]
    assert client_settings(text, "dr") == {("stream", "TRIP_van_dr", "")}
    limits = {limit.name for limit in momlint.check_text(text).verdict.limits}
    assert limits & {"replayed-streams", "empty-standby"} == {"replayed-streams"}


def test_a_source_still_reaches_a_leaf_node_that_has_stayed_at_its_standby():
    text = design(
        "{between: [van, main], kind: leaf, alternatives: {main: [dr]}, durable: true}, "
        '{between: [main, dr], kind: leaf, topics: ["trip.>"]}',
        '"trip.>": {publishers: [van], subscribers: [main], replicas: 1}',
        brokers="{main-1: {cluster: main, site: a}, dr-1: {cluster: dr, site: b}, van: }",
        more="failures: {tolerate: {sites: 1}, takeover: {main: [dr]}}",
    )
    standby = project_of(text).files["servers/dr-1.conf"]
    assert "_COPY.TRIP_van_main.>" in listed(standby, "subscribe", "allow")


def test_a_stream_that_no_route_needs_gets_the_replicas_that_fit():
    text = design(
        "{between: [shop, hub], kind: leaf}",
        '"audit.>": {publishers: [hub], never: [lone], replicas: 3}',
        PLAIN,
        brokers="{hub-1: {cluster: hub}, shop: , lone: }",
    )
    assert streams_of(text)["AUDIT_hub"]["num_replicas"] == 1


def test_links_without_a_kind_dial_the_centre_of_their_tree():
    text = design(
        "[hub, a], [hub, b], [b, c], [hub, d]", "x: {publishers: [a], subscribers: [c]}", brokers="[a, b, c, d, hub]"
    )
    project = project_of(text)
    dialled = {name: dialled_hosts(project, name) for name in ("a", "b", "c", "d", "hub")}
    assert dialled == {"a": ["hub"], "b": ["hub"], "c": ["b"], "d": ["hub"], "hub": []}


def test_an_added_shop_changes_no_file_of_another():
    def files(count):
        brokers = f'{{hub-1: {{cluster: hub}}, "shop-{{n}}": {{for_each: {{n: 1..{count}}}}}}}'
        link = '{between: ["shop-{n}", hub], kind: leaf, durable: true, topics: ["sales.{n}.>"]}'
        topic = '"sales.{n}.>": {publishers: ["shop-{n}"], subscribers: [hub], replicas: 1, durable: true}'
        return project_of(design(link, topic, brokers=brokers)).files

    before, after = files(2), files(3)
    changed = {path for path in before if before[path] != after[path]}
    assert changed == {"compose.yaml", "streams.txt", "links.txt", "servers/hub-1.conf"}


PLAIN = "x.a: {publishers: [shop], subscribers: [hub]}"
REFUSED = {
    "rename": (design('{from: shop, to: hub, topics: [{filter: "y.>", add: "z."}, x.a]}', PLAIN), "add"),
    "hop limit": (design("{from: shop, to: hub, max_hops: 2}", PLAIN), "max_hops"),
    "no stream": (
        design(
            "{between: [shop, hub], kind: leaf, durable: true}",
            "x: {publishers: [shop], subscribers: [hub], durable: true}",
            brokers="[hub, shop]",
        ),
        "durable",
    ),
    "old release": (design("[shop, hub]", PLAIN, brokers='{hub: , shop: {version: "2.9.10"}}'), "version"),
    "denial between allowed subjects": (
        design('{from: shop, to: hub, topics: [x.a, {filter: "x.>", deny: true}, ">"]}', PLAIN),
        1,
    ),
}


@pytest.mark.parametrize("name", REFUSED)
def test_a_key_that_no_file_can_have_is_refused(name):
    text, key = REFUSED[name]
    with pytest.raises(Refused) as refused:
        project_of(text)
    assert [refusal.place.path[-1] for refusal in refused.value.refusals] == [key]


def test_an_assumed_link_is_left_out():
    project = project_of(design("{from: shop, to: hub, forgets: true, assumed: true}", PLAIN))
    assert "leafnodes" not in project.files["servers/shop.conf"]
    assert project.notes == ["The files leave out the link `shop->hub`. Another party makes it."]


def test_an_external_hub_gets_no_service_and_its_leaf_node_denies():
    link = '{between: [shop, hub], kind: leaf, topics: [{filter: "y.>", deny: true}, ">"]}'
    brokers = '{hub: {external: true, hosts: ["nats.example.net:7000"]}, shop: }'
    project = project_of(design(link, PLAIN, brokers=brokers))
    shop = project.services[0]
    assert [url.rpartition("@")[2] for url in shop.environment.values()] == ['nats.example.net:7000"']
    assert 'deny_exports: ["y.>"]' in project.files["servers/shop.conf"]
    assert [certificate.login.name for certificate in shop.secrets] == ["server-shop"]
    assert project.files["links.txt"] == "server shop 1 0\n"


def test_an_external_leaf_node_gets_a_certificate_to_hand_over():
    brokers = "{hub: , shop: {external: true}}"
    project = project_of(design("{between: [shop, hub], kind: leaf}", PLAIN, brokers=brokers))
    assert "link-shop-hub" in {client.certificate.login.name for client in project.clients}
    assert "`secrets/clients/link-shop-hub`" in project.notes[0]
    assert project.files["links.txt"] == "server hub 1 0\n"


def test_the_context_of_an_application_has_its_servers_and_its_inbox():
    text = design(
        '{between: [shop, hub], kind: leaf, topics: ["prices.>"]}',
        '"prices.>": {publishers: [hub], subscribers: [shop], replicas: 1}',
        '"sales.>": {publishers: [hub], subscribers: [hub], never: [shop], replicas: 1}',
        brokers="{hub-1: {cluster: hub}, hub-2: {cluster: hub}, hub-3: {cluster: hub}, shop: }",
    )
    contexts = {each.certificate.login.name: json.loads(*each.settings.values()) for each in project_of(text).clients}
    assert contexts["app-shop"]["inbox_prefix"] == "_INBOX_shop"
    assert len(set(contexts["app-hub"]["url"].split(","))) == 3


def assert_accepted(project, folder):
    """Let a real server test each configuration file, with the variables that Compose gives it."""
    pem = folder / "any.pem"
    pem.write_bytes(new_authority())
    (folder / "overrides.conf").write_text(project.owner_files["overrides/nats.conf"])
    for service in project.services:
        path = f"servers/{service.name}.conf"
        if path in project.files:
            (folder / "nats.conf").write_text(re.sub(r'/run/secrets/[^"]+', str(pem), project.files[path]))
            variables = {name: re.sub(r"\$\{\w+:-(.*?)\}", r"\1", text) for name, text in service.environment.items()}
            command = [SERVER, "-t", "-c", folder / "nats.conf"]
            tested = subprocess.run(command, env=variables, capture_output=True, timeout=HANG_SECONDS, check=False)
            assert tested.returncode == 0, tested.stderr


@pytest.mark.slow
@pytest.mark.skipif(SERVER is None, reason="needs nats-server 2.15.3")
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.sample(4)
def test_a_real_server_accepts_the_files_of_a_random_design(shape, seed, tmp_path):
    draws = (yaml.safe_dump(random_design(random.Random(f"{seed} {number}"), shape)) for number in range(10))
    text = next(text for text in draws if momlint.check_text(text).verdict.status == "proved")
    assert_accepted(project_of(text), tmp_path)


WORDS = st.text("ab1 \"'$.\\+()[]^|#/;:=é-", min_size=1, max_size=5)


@settings(max_examples=25 * SCALE, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(broker=WORDS, word=WORDS)
def test_an_odd_name_is_refused_or_stays_text(broker, word, tmp_path, run):
    broker, subject = f"s{broker}", f"t.{word}"
    document = {
        "momlint": 1,
        "routing": {"product": "nats"},
        "brokers": {"hub-1": {"cluster": "hub"}, broker: {"hosts": ["shop"]}},
        "links": [{"between": [broker, "hub"], "kind": "leaf", "durable": True, "topics": [subject]}],
        "topics": {subject: {"publishers": [broker], "subscribers": ["hub"], "replicas": 1, "durable": True}},
    }
    text = yaml.safe_dump(document)
    if momlint.check_text(text).verdict.status != "proved":
        return
    try:
        project = project_of(text)
    except Refused as refused:
        reasons = [refusal.reason for refusal in refused.refusals]
        assert " " in broker + word or ".." in subject + ".", reasons
        return
    hub, shop = (project.files[f"servers/{service.name}.conf"] for service in project.services[:2])
    assert json.loads(re.search(r"(?m)^server_name: (.*)", shop)[1]) == broker
    assert listed(hub, "publish", "allow")[0] == subject
    origin, source = (json.loads(content) for path, content in project.files.items() if path.startswith("streams/"))
    assert origin["subjects"] == [subject] == [item["filter_subject"] for item in source["sources"]]
    assert all(re.fullmatch(r"[\w-]+", stream["name"], re.ASCII) for stream in (origin, source))
    assert ".." not in f"{subject}."
    if SERVER is not None:
        assert_accepted(project, tmp_path)
    shutil.rmtree("deploy", ignore_errors=True)
    ran = render(run, text)
    assert "checked them against the design" in ran.out, ran
    assert "Not checked" not in ran.out
