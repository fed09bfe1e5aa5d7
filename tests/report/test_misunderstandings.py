"""A first file gets one block for each misunderstanding, and the helps lead to a proof."""

import json
import re
from pathlib import Path

import pytest

from momlint.findings import Severity
from momlint.findings.verdict import Status
from momlint.model.topology.validation.guessed_keys import CLIENTS_AS_BROKERS
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.usefixtures("repository")

#: Model-written guesses at the language.
FIRST_FILES = Path(__file__).parent / "first_files"
DESIGN = """\
momlint: 1
routing: {{product: {product}}}
brokers: {{a: {{{broker}}}, b: {{}}}}
links: [{{from: a, to: b, {link}}}]
topics:
  sales: {{publishers: [a], subscribers: [b], {topic}}}
{top}
"""


def design(product="mosquitto", **parts):
    return DESIGN.format_map({"product": product, "broker": "", "link": "", "topic": "", "top": ""} | parts)


def report_of(text, *options):
    write({"topology.yaml": text})
    return run("check", "topology.yaml", "--engine", "graph", *options)[1]


def blocks_of(text):
    return [block for block in report_of(text).split("\n\n") if block.startswith(("error[", "warning["))]


def checked(text):
    write({"topology.yaml": text})
    return check("topology.yaml")


def faults(text):
    return [finding for finding in checked(text).findings if finding.severity is not Severity.NOTE]


def quoted(help_, start):
    """Return the first code span of a help that begins with `start`."""
    return next(span for span in re.findall("`([^`]+)`", help_) if span.startswith(start))


@pytest.mark.parametrize("name", sorted(file.name for file in FIRST_FILES.iterdir()))
def test_a_first_file_gets_a_short_report_that_names_each_unknown_key(name):
    text = (FIRST_FILES / name).read_text()
    report = report_of(text)
    assert len(re.findall(r"(?m)^(error|warning)\[", report)) <= 12
    assert report.count("\n") <= 150
    assert "fields: " not in report
    report = report_of(text, "--verbose")
    for finding in faults(text):
        if finding.reason == "unknown-field" and finding.help != CLIENTS_AS_BROKERS:
            assert f"`{finding.phrase.fields['key']}`" in report


def test_ten_uses_of_a_key_are_one_block_and_ten_findings():
    brokers = "".join(f"  shop-{number}: {{colour: red}}\n" for number in range(10))
    text = f'momlint: 1\nlinks: [["shop-*", hub]]\nbrokers:\n  hub:\n{brokers}'
    (block,) = blocks_of(text)
    assert "at lines 5, 6, 7, 8, 9, 10 and 4 more; 9 more findings" in block
    assert len(json.loads(report_of(text, "--format", "json"))["findings"]) == 10


def test_many_renamed_keys_share_a_block_that_gives_each_new_name():
    (block,) = blocks_of(design(broker="region: eu", link="delay: 3", topic="deadline: 9"))
    assert "unknown fields `region`, `delay` and `deadline`\n" in block
    assert "write `site` for `region`, `latency_ms` for `delay` and `max_latency_ms` for `deadline`" in block


def test_different_mistakes_keep_their_blocks():
    assert len(blocks_of(design(broker="region: eu, port: 1", link="qos: 1, latency_ms: x", topic="max_hops: x"))) == 5


def test_many_settings_of_the_product_share_a_block():
    (block,) = blocks_of(design(broker="plugins: [x]", link="tool: x", topic="lazy: true"))
    assert "unknown fields `plugins`, `tool` and `lazy`" in block
    assert "does not model" in block


def test_only_a_verbose_report_shows_very_many_input_errors():
    text = (FIRST_FILES / "nats-fleet.yaml").read_text()
    total = len(faults(text))
    report, verbose = report_of(text), report_of(text, "--verbose")
    assert report.count("error[") == 10 < verbose.count("error[")
    assert 10 + sum(map(int, re.findall(r"(\d+) more (?:input error|finding)", report))) == total
    assert "Not shown" not in verbose


def test_a_block_shows_no_secret_of_a_key():
    report = report_of(design(broker='zzz: 1, "amqp://user:hunter2@qqq": 1'))
    assert ("`zzz`" in report, "hunter2" in report) == (True, False)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("part", "guess", "advice"),
    [
        ("top", "environments: {staging: {}}", "`include: [common.yaml]`"),
        ("top", "exchanges: {orders: {}}", "an exchange and a routing key"),
        ("top", "sites: [eu, us]", "`hub: {site: east}`"),
        ("top", "clients: {till: {connects: a, failover: b}}", "takeover"),
        ("top", "queues: {bills: {bindings: [x], broker: a}}", "list each queue under `topics`"),
        ("top", "failures: {tolerate: 1}", "`{brokers: 1}`"),
        ("broker", "vhost: /, tlsCaFile: x", "does not model"),
        ("broker", "kind: leaf", "remove `kind`"),
        ("broker", "site: eu, region: europe", "only one `site`"),
        ("broker", "deduplicate: true", "`deduplicated: true`"),
        ("link", "sync.group.offsets.enabled: true", "positions"),
        ("link", "qos: 1, cleanSession: false", "`durable: true`"),
        ("link", "mesh: true", '`between: ["hub-*", "hub-*"]`'),
        ("topic", "delivery: at-least-once", "`durable: true`"),
        ("topic", "only: [b]", '`never_others: ["*"]`'),
        ("topic", "zzz: 1", "momlint does not model this"),
    ],
)
def test_a_guess_is_one_block_with_its_advice(part, guess, advice):
    (block,) = blocks_of(design(**{part: guess}))
    assert advice in block
    assert "did you mean" not in block


@pytest.mark.parametrize("product", ["mosquitto", "rabbitmq", "nats"])
@pytest.mark.parametrize("guess", ["allow: x", "prefix: x", "map: {x: y}", "exclude: x"])
def test_the_form_in_a_help_is_valid_for_the_product(product, guess):
    (finding,) = faults(design(product, link=guess))
    codes = {finding.code for finding in faults(design(product, link=quoted(finding.help, "topics:")))}
    assert codes.isdisjoint({"MOM102", "MOM206", "MOM806"})


def test_a_key_of_bridges_leads_to_a_product():
    text = "momlint: 1\nbrokers: [a, b]\nlinks: [{from: a, to: b, %s}]\n"
    (finding,) = faults(text % "prefix: eu/")
    assert not faults(text % quoted(finding.help, "topics:") + quoted(finding.help, "routing:"))


def test_a_misplaced_product_does_not_refuse_the_filters():
    (finding,) = faults("momlint: 1\nbrokers: {a: {type: nats}, b: }\nlinks: [{from: a, to: b, topics: [x]}]\n")
    assert "`routing: {product: " in finding.help


@pytest.mark.parametrize(
    ("product", "filters", "topic", "expected"),
    [
        ("mosquitto", '{filter: "s/#", add: "gw{n}/"}', "s/#", "+/s/#"),
        ("mosquitto", '{filter: "s/#", add: eu/}', "s/#", "eu/s/#"),
        ("rabbitmq", '{filter: "s.#", add: "gw{n}."}', "s.#", "*.s.#"),
        ("mosquitto", '{filter: "s/#", to: all}', "s/x", "all"),
        ("kafka", "s", "s", "*s"),
    ],
)
def test_a_renamed_topic_leads_to_arrives_as(product, filters, topic, expected):
    text = f"""momlint: 1
routing: {{product: {product}}}
brokers: [hub, gw1, gw2]
links: [{{from: "gw{{n}}", to: hub, topics: [{filters}]}}]
topics: {{"{topic}": {{publishers: ["gw*"], subscribers: [hub], %s}}}}
"""
    (finding,) = faults(text % "")
    assert quoted(finding.help, "arrives_as") == f'arrives_as: "{expected}"'
    assert checked(text % quoted(finding.help, "arrives_as")).verdict.status is Status.PROVED


def test_the_helps_lead_from_a_first_file_to_a_proof_about_zones_and_regions():
    text = (FIRST_FILES / "kafka-standby.yaml").read_text()
    report = report_of(text)
    for new, old in re.findall(r"`(\w+)` for `(\w+)`", report):
        text = text.replace(f"{old}:", f"{new}:")
    assert "positions, so remove it" in report
    text = text.replace(", sync_group_offsets: true", "")
    text = re.sub(r"clients:\n(  .*\n)+", "", text).replace("failures:\n", "failures:\n  takeover: {east: [west]}\n")
    text = text.replace("checkout", "east").replace("billing", "east").replace("reports", "lake")

    helps = {finding.code: finding.help for finding in faults(text)}
    assert helps.keys() == {"MOM102", "MOM409", "MOM803"}
    assert helps["MOM102"].startswith("remove `among`")
    assert "list `lake` under `failures.unprotected`" in helps["MOM409"]
    text = re.sub(r", among: \[.*\]", "", text) + "  unprotected: [lake]\n"
    text = text.replace("  orders:\n", f"  orders:\n    {quoted(helps['MOM803'], 'arrives_as')}\n")

    report = report_of(text)
    assert "\nProved: 2 topics are delivered in normal operation, and if any one zone" in report
    assert "if any one zone or any one site is lost" in report


def test_queues_without_an_effect_fail_nothing():
    text = design("rabbitmq", link="kind: shovel", top="queues: {bills: {producers: [a], consumers: [b]}}")
    assert [finding.reason for finding in faults(text)] == ["idle-key"]


def test_a_leaf_link_that_only_denies_passes_the_other_subjects():
    """A NATS user with only a `deny` list may use all other subjects."""
    text = design("nats", link="kind: leaf, topics: [{filter: %s, deny: true}]").replace(
        "from: a, to: b", "between: [a, b]"
    )
    assert [finding.reason for finding in faults(text % "debug")] == ["only-denies"]
    assert "MOM803" in {finding.code for finding in faults(text % "sales")}


def nats_design(link, topic=""):
    return design("nats", link=link, topic=topic).replace("from: a, to: b", "between: [a, b]")


@pytest.mark.parametrize(
    ("filters", "why", "advice"),
    [
        ("stock", "allows only other topics", "add one that matches `sales`"),
        ("{filter: debug, deny: true}, stock", "allows only other topics", "add one that matches `sales`"),
        ('{filter: sales, deny: true}, ">"', "denies the topic", "remove or narrow the entry"),
    ],
)
def test_a_subject_outside_an_allow_list_is_not_called_denied(filters, why, advice):
    (finding,) = [found for found in faults(nats_design(f"kind: leaf, topics: [{filters}]")) if found.code == "MOM803"]
    assert finding.message.endswith(f"the link from `a` to `b` {why}")
    assert advice in finding.help


OVERFLOW = "durable: true, max_outage: 1h, rate: 1/s"


@pytest.mark.parametrize(
    ("text", "name"),
    [
        (nats_design("kind: leaf", "durable: true"), "the link `a--b` is down"),
        (nats_design("kind: leaf, id: uplink", "durable: true"), "the link `uplink` is down"),
        (nats_design("kind: gateway", "durable: true"), "the link `a--b` is down"),
        (nats_design("kind: leaf, durable: true", OVERFLOW), "the limits of `a--b` at `a` are unknown"),
        (nats_design("kind: leaf, durable: true, backlog: {max_messages: 5}", OVERFLOW), "`a--b` at `a` must hold"),
        (design(broker='version: "2.1"', link='topics: ["#", sales]'), "the filter `sales` from `a->b`"),
    ],
    ids=["leaf", "leaf with id", "gateway", "unknown limits", "overflow", "overlapping filters"],
)
def test_a_finding_names_a_link_as_the_file_does(text, name):
    assert any(name in f"{finding.message}; {finding.help}" for finding in checked(text).findings)


def test_a_topic_that_mirrormaker_excludes_by_default_leads_to_that_default():
    text = design("kafka", link="%s", topic="arrives_as: a.sales.replica").replace("  sales:", "  sales.replica:")
    (finding,) = faults(text % "")
    assert "the default of `topics.exclude`, which has `*.replica`" in finding.help
    assert not faults(text % 'topics: [{filter: debug, deny: true}, "*"]')


@pytest.mark.parametrize(("alarm", "bill", "codes"), [("allow", "", set()), ("", "allow", {"MOM804"})])
@pytest.mark.parametrize("order", [1, -1], ids=["alarm first", "bill first"])
def test_an_empty_cell_allows_no_duplicates(alarm, bill, codes, order):
    write({"topics.csv": "\n".join(["topic,copies", *[f"alarm,{alarm}", f"bill,{bill}"][::order], ""])})
    text = """momlint: 1
routing: {product: mosquitto}
brokers: [plant, east, west, office]
links: [{from: plant, to: east}, {from: plant, to: west, topics: [alarm]}, {from: [east, west], to: office}]
topics:
  "{topic}": {for_each: topics.csv, publishers: [plant], subscribers: [office], duplicates: "{copies}"}
"""
    assert {finding.code for finding in faults(text)} == codes


def test_the_tried_repair_comes_before_untried_advice():
    text = """momlint: 1
brokers: [hq, hub-a, hub-b, shop]
links: [[hq, hub-a], [hq, hub-b], [shop, hub-a]]
topics: {prices: {publishers: [hq], subscribers: [shop]}}
failures: {tolerate: {brokers: 1, among: ["hub-*"]}}
"""
    (block,) = blocks_of(text)
    tried, _, untried = block.partition("= help: ")[2].partition("; if the mistake is elsewhere, ")
    assert tried.endswith("every requirement then holds")
    assert untried.startswith("`shop` needs a further link")


def test_a_difference_from_the_design_names_the_inventory():
    task = "ansible.builtin.template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}"
    bridge = "connection up\naddress hub-{{ region }}:1883\ntopic # out\n"
    write(
        {
            "deploy/site.yml": f"- hosts: all\n  tasks:\n    - {task}\n",
            "deploy/hosts.ini": "[hubs]\nhub-eu\nhub-us\n[shops]\noslo region=us\ntampa region=us\n",
            "deploy/mosquitto.conf.j2": "listener 1883\nallow_anonymous true\n"
            f"{{% if 'shops' in group_names %}}\n{bridge}{{% endif %}}\n",
        }
    )
    text = """momlint: 1
deployment: deploy
design: true
routing: {product: mosquitto}
brokers: [hub-eu, hub-us, oslo, tampa]
links: [{from: oslo, to: hub-eu}, {from: tampa, to: hub-us}]
"""
    (finding,) = [finding for finding in faults(text) if finding.code == "MOM855"]
    assert ("deploy/hosts.ini", 5) in [(place.file, place.span.start.line) for place in finding.related]
