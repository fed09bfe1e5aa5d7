"""A wrong guess at the language gets one finding, and its advice leads to a valid file."""

import re
from pathlib import Path

import pytest

import momlint
from momlint.base.spelling import nearest
from momlint.findings import Finding, Severity
from momlint.model.topology.validation.examples import EXAMPLES
from tests.support.commands import Run

BROKERS = "momlint: 1\nbrokers: [hub, us-1, eu-1, QM1, QM2]\n"
TOPICS = "topics: {sales/x: {publishers: [us-1, eu-1], subscribers: [hub]}}\n"
STAR = 'links: [["*", hub]]\n'
ROUTERS = "routing: {protocol: shortest-path}\n"
MOSQUITTO = "routing: {product: mosquitto}\n"


def faults(text: str) -> list[Finding]:
    findings = momlint.check_text(text, engine="graph").findings
    return [finding for finding in findings if finding.severity is not Severity.NOTE]


def quoted(finding: Finding, start: str) -> str:
    """Return the first code span of the help that begins with `start`."""
    return next(span for span in re.findall("`([^`]+)`", finding.help) if span.startswith(start))


@pytest.mark.parametrize(
    ("written", "names", "meant"),
    [
        ("owner", ["never"], None),
        ("clusters", ["colours"], None),
        ("direction", ["connection"], None),
        ("hub-london", ["hub-lisbon"], None),
        ("ZEM", ["ZMA", "ZEN", "ZME"], "ZME"),
        ("hub-ZEM", ["hub-ZMA", "hub-ZME"], "hub-ZME"),
        ("latency", ["max_latency_ms"], "max_latency_ms"),
    ],
)
def test_only_a_probable_name_is_suggested(written: str, names: list[str], meant: str | None) -> None:
    assert nearest(written, names) == meant


@pytest.mark.parametrize(
    ("guess", "form"),
    [
        ('filter: "sales/#"', "topics"),
        ("exclude: [debug]", "topics"),
        ("direction: out", "between"),
        ("backup: QM1", "alternatives"),
    ],
)
def test_the_word_of_another_product_leads_to_the_real_form(guess: str, form: str) -> None:
    text = MOSQUITTO + "momlint: 1\nbrokers: [a, b, hub-a, hub-b]\nlinks: [{%s}]\n"
    (finding,) = faults(text % f"between: [a, hub-a], {guess}")
    assert "did you mean" not in finding.message
    ends = "" if form == "between" else "between: [a, hub-a], "
    assert not faults(text % (ends + quoted(finding, form)))


def test_bridges_lead_to_links_and_a_product() -> None:
    text = "momlint: 1\nbrokers: [a, b]\ntopics: {sales/x: {publishers: [a], subscribers: [b]}}\n"
    (finding,) = faults(text + "bridges: [[a, b]]\n")
    assert not faults(f"{text}links: [{quoted(finding, '{from')}]\n{quoted(finding, 'routing')}\n")


@pytest.mark.parametrize(
    ("pattern", "selector"),
    [
        ("QM[12]", '["QM1", "QM2"]'),
        ("QM?", '["QM1", "QM2"]'),
        ("QM{1..2}", '["QM1", "QM2"]'),
        ("{us,eu}-*", '["us-*", "eu-*"]'),
        ("^(us|eu)-.*$", '["us-*", "eu-*"]'),
        ("!QM*", '{except: ["QM*"]}'),
    ],
)
def test_a_pattern_of_another_syntax_is_translated(pattern: str, selector: str) -> None:
    text = BROKERS + MOSQUITTO + "links: [[%s, hub]]\n"
    (finding,) = faults(text % f'"{pattern}"')
    assert f"`{selector}`" in finding.help
    assert "did you mean" not in finding.message
    assert not faults(text % selector)
    (in_topic,) = faults(BROKERS + STAR + TOPICS.replace("us-1, eu-1", f'"{pattern}"'))
    assert in_topic.help == finding.help


@pytest.mark.parametrize("routing", ["", MOSQUITTO])
def test_queues_lead_to_topics_under_any_protocol(routing: str) -> None:
    (finding,) = faults(BROKERS + STAR + routing + "queues: {q: {producers: [QM1], consumers: [QM2]}}\n")
    assert "under `topics`" in finding.help
    assert "routing" not in finding.help


def test_keys_of_both_protocols_do_not_lead_in_a_circle() -> None:
    text = BROKERS + TOPICS + 'links: [{between: ["*-1", hub], cost: 2, topics: ["sales/#"]}, ["QM*", hub]]\n'
    (routed,) = faults(text)
    assert "remove `cost` and" in routed.help
    text += quoted(routed, "routing")
    (bridged,) = faults(text)
    assert "routing" not in bridged.help
    assert not faults(text.replace("cost: 2, ", ""))


@pytest.mark.parametrize("rest", ["too: hub", "to: hbu", "to: hub, echo: maybe", "to: hub, topics: [{filtr: a}]"])
def test_a_refused_link_is_the_only_finding(rest: str) -> None:
    (finding,) = faults(f'{BROKERS}{MOSQUITTO}{TOPICS}links: [{{from: "*", {rest}}}]\n')
    assert finding.code in ("MOM102", "MOM104")


@pytest.fixture
def teams(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Write a topology in which a second team subscribes to the topic of the first."""
    monkeypatch.chdir(tmp_path)
    Path("teams").mkdir()
    Path("topology.yaml").write_text(BROKERS + STAR + "include: [teams/*.yaml]\n")
    Path("teams/sales.yaml").write_text(TOPICS)
    Path("teams/finance.yaml").write_text("topics: {audit: {topic: sales/x, subscribers: [QM1]}}\n")
    return Path("teams")


@pytest.mark.parametrize("header", ["", "momlint: 1\n"])
def test_an_included_file_is_checked_with_its_includer(run: Run, teams: Path, header: str) -> None:
    (teams / "sales.yaml").write_text(header + TOPICS)
    ran = run("check", "teams/sales.yaml")
    assert (ran.code, "Proved" in ran.out) == (0, True)
    assert "a part of topology.yaml" in ran.err
    (teams / "sales.yaml").write_text(header + TOPICS.replace("hub", "hbu"))
    assert run("check", "teams/sales.yaml", "topology.yaml").out.count("error[") == 1


def test_the_search_for_an_includer_stays_below_the_root(run: Run, teams: Path) -> None:
    ran = run("check", "--root", "teams", "teams/sales.yaml")
    assert (ran.code, ran.out.count("error[")) == (1, 1)
    assert "under `include`" in ran.out


@pytest.mark.parametrize("routing", ["", MOSQUITTO])
def test_an_included_file_lists_the_keys_of_the_protocol(run: Run, teams: Path, routing: str) -> None:
    (teams / "extra.yaml").write_text(routing + "zzz: 1\n")
    (teams / "sales.yaml").write_text(TOPICS.replace("}}", ", zzz: 1}}"))
    output = run("check").out
    assert output.count(" fields: ") == 2
    assert ("arrives_as" in output) == bool(routing)


def test_a_gateway_without_transit_is_named() -> None:
    text = """momlint: 1
brokers: {branch: , gateway: {transit: false}, ledger: }
links: [[branch, gateway], [gateway, ledger]]
topics: {payments: {publishers: [branch], subscribers: [ledger]}}
"""
    (finding,) = faults(text)
    assert finding.help.endswith("remove it if `gateway` should forward them")
    assert not faults(text.replace(quoted(finding, "transit"), ""))


def test_an_outage_is_accepted_without_removing_its_scenario() -> None:
    text = BROKERS + STAR + TOPICS + "colours:\n  calm: []\n  outage: [hub]  "
    (finding,) = faults(text)
    assert (finding.code, "remove" in finding.help) == ("MOM503", False)
    assert not faults(text + quoted(finding, "#"))


def test_brokers_without_a_standby_lead_to_among() -> None:
    text = """momlint: 1
brokers: {h1: , h2: , "e{n}": {for_each: {n: 1..5}}}
links: [["h*", "*"]]
topics: {t: {publishers: ["e*"], subscribers: [h1]}}
failures: {takeover: {h1: h2}, tolerate: {brokers: 1, %s}}
"""
    (finding,) = faults(text % "")
    assert (finding.code, len(finding.related)) == ("MOM409", 1)
    assert not faults(text % quoted(finding, "among"))


@pytest.mark.parametrize("failures", ["colours: {cut: [a--b]}", "failures: {tolerate: {links: 1}}"])
def test_a_budget_that_fails_without_a_failure_shows_normal_operation(failures: str) -> None:
    text = """momlint: 1
brokers: [a, b, c]
links: [{between: ["*", "*"], latency_ms: 10}]
topics: {t: {publishers: [a], subscribers: [b], max_latency_ms: 5}}
"""
    (finding,) = faults(text + failures)
    assert finding.label.startswith("exceeded in normal operation, and reaches 20 ms")
    assert finding.witness is not None
    assert finding.witness.walk == ("a", "b")


@pytest.mark.parametrize("routing", ["routing: {prodct: mosquitto}", "routng: {product: mosquitto}"])
def test_a_misspelt_product_key_does_not_refuse_the_filters(routing: str) -> None:
    (finding,) = faults(BROKERS + 'links: [{between: ["*", hub], topics: [a]}]\n' + routing)
    assert "did you mean" in finding.message


@pytest.mark.every_case
@pytest.mark.parametrize("entry", ["colours: {cut: [%s]}", "groups: {duct: [%s]}"], ids=["in a colour", "in a group"])
def test_a_pattern_of_links_leads_to_all_of_them(entry):
    text = BROKERS + STAR + TOPICS + entry
    (finding,) = faults(text % "QM*--hu*")
    assert "did you mean" not in finding.message
    assert quoted(finding, "{between") == '{between: ["QM*", "hu*"]}'
    assert not faults(text % quoted(finding, "{between"))


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("routing", "link", "refused"),
    [
        (ROUTERS, "backup: true", "alternatives"),
        (ROUTERS, "guaranteed: true", "durable:"),
        (ROUTERS, "durabel: true", "did you mean"),
        (ROUTERS, "filter: sales/x", "topics:"),
        (MOSQUITTO, "weight: 2", "did you mean"),
    ],
)
def test_an_unknown_key_leads_to_no_key_of_the_other_protocol(routing, link, refused):
    (finding,) = faults(f'{BROKERS}links: [{{between: ["*", hub], {link}}}]\n{TOPICS}{routing}')
    assert refused not in finding.message + finding.help
    assert finding.help.startswith("remove the field")


@pytest.mark.every_case
@pytest.mark.parametrize("key", ["except: [us-1--hub]", "among: [hub]"])
def test_an_exception_from_tolerate_leads_to_unprotected(key):
    findings = faults(f"{BROKERS}{STAR}{TOPICS}failures: {{tolerate: {{links: 1, {key}}}}}")
    assert ["`failures.unprotected`" in finding.help for finding in findings if finding.code == "MOM102"] == [True]


def test_the_help_for_a_misspelt_broker_agrees_with_the_title():
    (finding,) = faults(BROKERS + STAR + TOPICS.replace("[hub]", "[hubb]"))
    assert finding.help == "write `hub`; if the name is right, declare it under `brokers:`"


def test_the_help_for_an_invalid_value_shows_a_valid_one():
    (finding,) = faults(BROKERS + STAR + TOPICS + "routing: mosquitto\n")
    assert not faults(BROKERS + STAR + TOPICS + quoted(finding, "routing"))


@pytest.mark.slow
def test_every_example_of_a_value_is_valid():
    entries = {
        "": "%s",
        "brokers": "brokers: {hub: {%s}}",
        "links": "links: [{%s}]",
        "topics": "topics: {news: {%s}}",
        "routing": "routing: {%s}",
        "failures": "failures: {%s}",
    }
    for section, examples in EXAMPLES.items():
        for key, value in examples.items():
            line = f"{key}: {value}"
            if section == "links":
                ends = {"between": "", "from": ", to: hub", "to": ", from: hub"}
                line += ends.get(key, ", between: [a, b]")
            reasons = {finding.reason for finding in faults(f"momlint: 1\n{entries[section] % line}\n")}
            assert reasons.isdisjoint({"wrong-type", "unknown-field", "missing-fields"}), line


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("second", "links", "codes"),
    [
        ('["*1", "*1"]', 3, set()),
        ('{between: ["*", "*"], cost: 2}', 11, {"MOM105"}),
        ('["*-1", "*-1"]', 2, {"MOM105"}),
    ],
    ids=["overlapping", "with other attributes", "copied"],
)
def test_overlapping_meshes_share_their_equal_links(second, links, codes):
    first = '["*-1", "*-1"]'
    report = momlint.check_text(f"{BROKERS}links: [{first}, {second}]\n", engine="graph")
    assert {finding.code for finding in report.findings if finding.code.startswith("MOM1")} == codes
    assert report.summary.links == links
