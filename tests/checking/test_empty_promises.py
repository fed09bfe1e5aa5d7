"""Tests the errors for a key without a value, an impossible premise, a misspelt label and a list that only denies."""

from pathlib import Path

import pytest

import momlint
from momlint.cli import main
from momlint.model.topology.label_typos import SlipIndex

pytestmark = pytest.mark.usefixtures("empty_folder")

ROUTING = {"routed": "", "bridged": "routing: {protocol: relay}\n"}
CHAIN = "brokers: [bank, lobby, vault]\nlinks: [{from: bank, to: lobby}, {from: lobby, to: vault}]\n"
KEYS = "topics:\n  keys:\n    publishers: [bank]\n    subscribers: [vault]\n"
STAR = """\
brokers:
  depot:
  ash: {{{key}: {right}}}
  bay: {{{key}: {right}}}
  dell: {{{key}: {written}}}
links: [{{from: depot, to: "*"}}]
topics:
  delays: {{publishers: [depot], subscribers: [{selector}]}}
"""
RULE = "code: ACME1\nid: short\ntitle: Too many hops\ncheck: stays-within\nwith:\n  topics: {}\n  brokers: {}\n"


def check(kind, text, rules=""):
    """Return the status, and the code, the marked text and the finding of each warning or error."""
    Path("topology.yaml").write_text(f"momlint: 1\n{ROUTING[kind]}{text}")
    Path("rules.yaml").write_text(rules)
    if not Path("momlint.toml").exists():
        Path("momlint.toml").write_text('rules = ["rules.yaml"]\n' if rules else "")
    report = momlint.check("topology.yaml", engine="graph")
    findings = []
    for finding in report.findings:
        if finding.severity != "note":
            start, end = finding.span.start, finding.span.end
            line = report.sources[finding.file][start.line - 1]
            findings.append((finding.code, line[start.column - 1 : end.column - 1], finding))
    return report.verdict.status, findings


def only_error(kind, text, rules=""):
    status, ((code, marked, finding),) = check(kind, text, rules)
    assert (status, finding.severity) == ("failed", "error")
    return code, marked, finding


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("failures:\n  tolerate:\n#    links: 1\n", "tolerate"),
        ("failures: {tolerate: {}}", "tolerate"),
        ("failures: {tolerate: null}", "tolerate"),
        ("    max_hops:\n", "max_hops"),
        ("    max_latency_ms: ~\n", "max_latency_ms"),
        ("    never:\n#      - lobby\n", "never"),
        ("    never_others:\n", "never_others"),
    ],
)
@pytest.mark.parametrize("kind", ROUTING)
def test_a_key_without_a_value_withholds_the_proof(kind, text, key):
    code, marked, finding = only_error(kind, CHAIN + KEYS + text)
    assert (code, marked, finding.message) == ("MOM205", key, f"`{key}` checks nothing, because it has no value")


def test_an_empty_list_under_never_gets_one_finding():
    assert only_error("bridged", f"{CHAIN}{KEYS}    never: []\n")[:2] == ("MOM205", "never")
    assert [code for code, *_ in check("routed", f"{CHAIN}{KEYS}    never: []\n")[1]] == ["MOM102"]


def test_one_of_two_latency_budgets_needs_a_value():
    chain = CHAIN.replace("lobby}", "lobby, latency_ms: 1}").replace("vault}", "vault, latency_ms: 1}")
    assert only_error("routed", chain + KEYS + "    max_latency_ms: {normal: 5, failure: }")[1] == "failure"


@pytest.mark.parametrize("kind", ROUTING)
def test_tolerate_none_is_deliberate(kind):
    assert check(kind, CHAIN + KEYS + "failures: {tolerate: none}") == ("proved", [])


def test_a_key_without_a_value_is_found_in_an_included_file():
    Path("failures.yaml").write_text("failures:\n  tolerate:\n")
    _, marked, finding = only_error("routed", f"include: [failures.yaml]\n{CHAIN}{KEYS}")
    assert (marked, finding.file) == ("tolerate", "failures.yaml")


@pytest.mark.parametrize(
    ("kind", "formula"),
    [
        *[(kind, "src = bank & src = vault -> AG loc != lobby") for kind in ROUTING],
        *[(kind, "src = bank -> (src = vault -> AG loc != lobby)") for kind in ROUTING],
        *[(kind, "src = bank & loc = vault -> AG loc != lobby") for kind in ROUTING],
        *[(kind, "AG (loc = bank & loc = vault -> AX loc != lobby)") for kind in ROUTING],
        *[(kind, "src = bank & !lobby.state -> AG loc != lobby") for kind in ROUTING],
        ("routed", "topic = keys & src = vault -> AG loc != lobby"),
        ("routed", "dest = bank & dest = vault -> AG loc != lobby"),
        ("bridged", 'topic = "keys/#" & topic = "coins/#" -> AG loc != lobby'),
        ("bridged", 'topic = "keys/a" & topic != "keys/#" -> AG loc != lobby'),
    ],
)
def test_an_impossible_premise_withholds_the_proof(kind, formula):
    code, marked, finding = only_error(kind, f"{CHAIN}{KEYS}specs: [{{name: safe, ctl: '{formula}'}}]")
    assert (code, marked.strip("'")) == ("MOM205", formula)
    assert finding.message == "specification `safe` checks nothing, because no message meets its premise"


@pytest.mark.parametrize("kind", ROUTING)
@pytest.mark.parametrize(
    "spec",
    ["ctl: 'src = bank & src = vault -> AG loc != lobby'", "ctl: 'AG loc = bank & src = vault -> AF loc = lobby'"],
)
def test_an_empty_premise_doubts_no_topic(kind, spec):
    assert only_error(kind, f"{CHAIN}{KEYS}specs: [{{{spec}}}]")[0] == "MOM205"
    verdict = momlint.check("topology.yaml", engine="graph").verdict
    assert [requirement.state for requirement in verdict.requirements] == ["holds"]
    assert [claim.name for claim in verdict.properties if claim.state != "holds"] == ["specifications"]
    assert main(["check", "topology.yaml", "--engine", "graph", "--quiet"]) == 1


@pytest.mark.parametrize(
    ("kind", "formula"),
    [
        # These premises are false in this network, but not in every one.
        *[(kind, "src = vault -> AG (loc = bank -> FALSE)") for kind in ROUTING],
        *[(kind, "src = vault & EF loc = bank -> FALSE") for kind in ROUTING],
        ("routed", "topic = keys -> src = bank"),
        ("bridged", 'src = bank & topic = "+" & topic = "keys/#" -> EF loc = vault'),
    ],
)
def test_a_premise_that_a_message_can_meet_is_no_doubt(kind, formula):
    assert check(kind, f"{CHAIN}{KEYS}specs: [{{ctl: '{formula}'}}]") == ("proved", [])


@pytest.mark.parametrize(
    ("written", "meant", "is_slip"),
    [
        ("suoth", "south", True),
        ("sauth", "south", True),
        ("South", "south", True),
        ("s0uth", "south", True),
        ("southh", "south", True),
        ("eu_west", "eu-west", True),
        ("zone_a", "zone-a", True),
        ("zoen-a", "zone-a", True),
        ("münchn", "münchen", True),
        ("north", "south", False),
        ("uk", "us", False),
        ("esat", "east", True),
        ("est", "east", True),
        ("eas", "east", True),
        ("suth", "south", True),
        ("hubb", "hub", True),
        ("dve", "dev", True),
        ("ues1", "use1", True),
        ("East", "east", True),
        ("EU", "eu", True),
        ("eu_a", "eu-a", True),
        ("a", "b", False),
        ("west", "east", False),
        ("eu2", "eu1", False),
        ("ue1", "eu1", False),
        ("eu-b", "eu-a", False),
        ("se", "es", False),
        ("us", "usa", False),
        ("usa", "us", False),
        ("usw", "use", False),
        ("cold", "gold", False),
        ("old", "gold", False),
        ("west", "nwest", False),
        ("huba", "hub", False),
        ("hub", "hub2", False),
        ("zone-b", "zone-a", False),
        ("b-zone", "a-zone", False),
        ("zoneB", "zoneA", False),
        ("eu-west-1b", "eu-west-1a", False),
        ("rack12", "rack1", False),
        ("south2", "south", False),
    ],
)
def test_what_a_slip_is(written, meant, is_slip):
    assert SlipIndex([meant]).meant_by(written) == (meant if is_slip else None)


@pytest.mark.parametrize(("key", "form", "selector_key"), [("site", "{}", "site"), ("tags", "[bus, {}]", "tag")])
@pytest.mark.parametrize("kind", ROUTING)
def test_a_misspelt_label_withholds_the_proof_until_it_is_confirmed(kind, key, form, selector_key):
    def star(selector):
        return STAR.format(key=key, right=form.format("south"), written=form.format("youth"), selector=selector)

    code, marked, finding = only_error(kind, star(f"{{{selector_key}: south}}"))
    assert (code, marked) == ("MOM113", "youth")
    exception = f"except: [{{{selector_key}: youth}}]"
    assert f"`{exception}`" in finding.help
    assert check(kind, star(f"{{{selector_key}: south, {exception}}}")) == ("proved", [])


def test_a_label_of_several_brokers_is_no_slip():
    text = STAR.format(key="site", right="youth", written="south", selector="{site: south}")
    assert check("routed", text) == ("proved", [])


def test_a_label_that_a_custom_rule_wants_is_no_slip():
    text = STAR.format(key="site", right="south", written="youth", selector="{site: south}")
    text = text.replace("depot:", "depot: {site: south}")
    assert check("routed", text, RULE.format("{names: ['*']}", "{sites: [south, youth]}")) == ("proved", [])


def test_a_misspelt_cell_is_reported_once():
    Path("stops.csv").write_text("stop,zone\nash,south\nbay,south\ncove,suoth\ndell,South\n")
    text = """\
brokers: {depot: , "stop-{stop}": {for_each: stops.csv, site: "{zone}"}}
links: [[depot, "stop-*"]]
topics: {delays: {publishers: [depot], subscribers: [{site: south}]}}
"""
    _, findings = check("routed", text)
    assert [(code, marked, finding.file) for code, marked, finding in findings] == [
        ("MOM113", "suoth", "stops.csv"),
        ("MOM113", "South", "stops.csv"),
    ]


@pytest.mark.parametrize("kind", ROUTING)
def test_a_misspelt_tag_of_a_custom_rule_withholds_the_proof(kind):
    text, rule = f"{CHAIN}{KEYS}    tags: [secret]\n", RULE.format("{tags: [gold, secert]}", "{names: ['*']}")
    code, marked, finding = only_error(kind, text, rule)
    assert (code, marked, finding.file) == ("MOM205", "secert", "rules.yaml")
    assert "per-file-ignores" in finding.help
    Path("momlint.toml").write_text('rules = ["rules.yaml"]\n[per-file-ignores]\n"topology.yaml" = ["ACME1"]\n')
    assert check(kind, text, rule) == ("proved", [])


@pytest.mark.parametrize("tags", ["[audited]", "[secret, secert]"])
def test_another_tag_of_a_custom_rule_may_select_nothing(tags):
    rule = RULE.format(f"{{tags: {tags}}}", "{names: ['*']}")
    assert check("routed", f"{CHAIN}{KEYS}    tags: [secret]\n", rule) == ("proved", [])


@pytest.mark.parametrize("kind", ROUTING)
def test_a_misspelt_tag_takes_a_topic_out_of_a_custom_rule(kind):
    text = f"{CHAIN}{KEYS}    tags: [secret]\n  coins: {{publishers: [bank], subscribers: [lobby], tags: [secert]}}\n"
    code, marked, _ = only_error(kind, text, RULE.format("{tags: [secret]}", "{names: ['*']}"))
    assert (code, marked) == ("MOM113", "secert")


def bridge(product, filters):
    return (
        f"routing: {{product: {product}}}\nbrokers: [plant, cloud]\n"
        f"links: [{{from: plant, to: cloud, topics: [{filters}]}}]\n"
    )


@pytest.mark.parametrize(("product", "denied"), [("mosquitto", "debug/#"), ("rabbitmq", "debug.#")])
def test_a_list_that_only_denies_withholds_the_proof(product, denied):
    denial, topics = f'{{filter: "{denied}", deny: true}}', "topics: {payroll: {publishers: [plant], never: [cloud]}}"
    code, marked, finding = only_error("routed", bridge(product, denial) + topics)
    assert (code, marked) == ("MOM205", "topics")
    assert '`"#"`' in finding.help
    status, findings = check("routed", bridge(product, f'{denial}, "#"') + topics)
    assert (status, len(findings)) == ("failed", 1)


def test_a_kafka_flow_that_only_excludes_copies_the_other_topics():
    topics = "topics: {invoices: {publishers: [plant], subscribers: [cloud], arrives_as: plant.invoices}}"
    code, _, finding = only_error("routed", bridge("kafka", '{filter: "debug*", deny: true}') + topics)
    assert (code, '`"*"`' in finding.help) == ("MOM205", True)
    assert check("routed", bridge("kafka", '{filter: "debug*", deny: true}, "*"') + topics) == ("proved", [])
