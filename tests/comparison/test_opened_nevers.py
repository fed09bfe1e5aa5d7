"""Tests that a removed or narrowed ``never`` fails ``check --base`` if the topic now arrives."""

from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import check_change, edit
from tests.support.repositories import check, mosquitto

pytestmark = pytest.mark.slow

CLOSED = '{from: shop, to: office, topics: ["sales/#"]}'
OPEN = '{from: shop, to: office, topics: ["sales/#", "cards/#"]}'
NEVER = '"cards/#": {publishers: [shop], never: [office, depot]}'


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def design(links, entry=""):
    return {
        "topology.yaml": "momlint: 1\nrouting: {product: mosquitto}\nbrokers: [shop, office, depot]\n"
        f'links: [{{from: office, to: depot, topics: ["stock/#"]}}, {links}]\ntopics:\n'
        f'  "sales/#": {{publishers: [shop], subscribers: [office]}}\n  {entry}\n'
    }


def promises_in(report):
    assert not report.failures
    return [finding for finding in report.findings if finding.code == "MOM857"]


def add_comment(file, line):
    lines = Path(file).read_text().splitlines()
    lines[line - 1] += "  # momlint: ignore[MOM857]"
    edit({file: "\n".join(lines) + "\n"})
    return Path(file).read_text()


CHANGES = {
    "removed entry": (OPEN, "", "error"),
    "fewer brokers": (OPEN, NEVER.replace("office, ", ""), "error"),
    "narrower filter": (OPEN.replace("cards/#", "cards/us/#"), NEVER.replace("cards/#", "cards/eu/#"), "error"),
    "now a subscriber": (OPEN, '"cards/#": {publishers: [shop], subscribers: [office], never: [depot]}', "error"),
    "further publisher": (
        f'{CLOSED}, {{from: depot, to: office, topics: ["cards/#"]}}',
        '"cards/#": {publishers: [shop, depot]}',
        "error",
    ),
    "closed link": (CLOSED, "", "note"),
    "another topic": (OPEN.replace("cards/#", "carts/#"), "", "note"),
}


@pytest.mark.parametrize(("links", "entry", "severity"), CHANGES.values(), ids=CHANGES)
def test_a_weaker_never_is_an_error_only_if_the_topic_arrives(links, entry, severity):
    before = NEVER.replace(", depot", "") if "shop, depot" in entry else NEVER
    (finding,) = promises_in(check_change(design(CLOSED, before), design(links, entry)))
    assert finding.severity == severity
    assert finding.message.endswith("the topic now arrives at `office`") == (severity == "error")
    if severity == "error":
        assert "add `# momlint: ignore[MOM857]` to this line" in finding.help
        add_comment(finding.file, finding.span.start.line)
        assert promises_in(check(base="HEAD")) == []


def test_a_comment_beside_its_table_accepts_the_leak_of_a_row():
    entry = '"{name}/#": {for_each: secrets.csv, publishers: [shop], never: [office]}'
    before = design(CLOSED, entry) | {"secrets.csv": "name\ncards\nwages\n"}
    (finding,) = promises_in(check_change(before, design(OPEN, entry) | {"secrets.csv": "name\nwages\n"}))
    assert (finding.file, finding.severity) == ("secrets.csv", "error")
    assert "to the line of the topology file that names this file" in finding.help
    edit(design(OPEN, f"{entry}  # momlint: ignore[MOM857]"))
    assert promises_in(check(base="HEAD")) == []


def test_only_a_comment_of_the_same_change_accepts_the_leak():
    (finding,) = promises_in(check_change(design(CLOSED, NEVER), design(OPEN, NEVER.replace("office, ", ""))))
    text = add_comment(finding.file, finding.span.start.line)
    wider = text.replace('"stock/#"', '"stock/#", "cards/#"').replace("never: [depot]", "subscribers: [office]")
    assert [finding.severity for finding in promises_in(check_change({}, {finding.file: wider}))] == ["error"]


@pytest.mark.parametrize(("topic", "severity"), [("# out", "error"), ("sales/# out", "note")])
@pytest.mark.parametrize("keeps_file", [True, False])
def test_the_links_of_a_deployment_decide(topic, severity, keeps_file):
    head = 'momlint: 1\ndeployment: .\ntopics:\n  "sales/#": {publishers: [shop], subscribers: [office]}\n'
    before = {
        "shop.conf": mosquitto("office:1883", topic="sales/# out"),
        "office.conf": mosquitto(),
        "topology.yaml": f'{head}  "cards/#": {{publishers: [shop], never: [office]}}\n',
    }
    edits = {"shop.conf": mosquitto("office:1883", topic=topic), "topology.yaml": head if keeps_file else None}
    severities = {finding.severity for finding in promises_in(check_change(before, edits))}
    assert severity in severities
    assert severities <= {severity, "note"}
