"""The designs of one folder join at their external brokers."""

import pytest

from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")

EDGE = """\
momlint: 1
routing: {product: mosquitto}
brokers: {plant: {}, store: {external: true}}
links: [{from: plant, to: store, forgets: true, durable: true, topics: [{filter: "sensors/#", to: readings}]}]
topics:
  "sensors/#": {publishers: [plant], subscribers: [store], arrives_as: readings, durable: true}
"""
PLAIN_EDGE = """\
momlint: 1
routing: {product: mosquitto}
brokers: {plant: {}, store: {external: true}}
links: [{from: plant, to: store, durable: true, topics: [readings]}]
topics:
  readings: {publishers: [plant], subscribers: [store], durable: true}
"""


def receiver(topic, product="kafka", name="store"):
    return f"""\
momlint: 1
routing: {{product: {product}}}
brokers: [{name}, archive]
links: [{{from: {name}, to: archive, topics: [{topic}]}}]
topics:
  {topic}: {{publishers: [{name}], subscribers: [archive], arrives_as: "{"*" * (product == "kafka")}{topic}"}}
"""


@pytest.mark.parametrize(("edge", "product"), [(EDGE, "kafka"), (PLAIN_EDGE, "kafka"), (EDGE, "mosquitto")])
def test_help_shows_the_missing_entry(edge, product):
    other = receiver("plant-readings", product)
    write({"edge.mom.yaml": edge, "store.mom.yaml": other})
    report = check()
    (finding,) = report.findings
    assert (finding.code, finding.file, report.verdict.status) == ("MOM803", "edge.mom.yaml", "failed")
    assert len(report.verdict.deployments) == 2
    write({"store.mom.yaml": f"{other}  {finding.help.split('`')[1]}\n"})
    assert check().verdict.status == "proved"


@pytest.mark.parametrize("edited", ["edge.mom.yaml", "store.mom.yaml"])
def test_either_file_finds_the_fault(edited):
    write({"edge.mom.yaml": EDGE, "store.mom.yaml": receiver("plant-readings")})
    assert codes(check(edited)) == ["MOM803 error"]


def test_edit_of_the_other_design_is_not_cached():
    write({"edge.mom.yaml": EDGE, "store.mom.yaml": receiver("readings")})
    assert run("check", "edge.mom.yaml", "--engine", "graph")[0] == 0
    write({"store.mom.yaml": receiver("plant-readings")})
    assert run("check", "edge.mom.yaml", "--engine", "graph")[0] == 1


APART = {
    "same name, no renaming": {"edge.mom.yaml": PLAIN_EDGE, "store.mom.yaml": receiver("other", "mosquitto")},
    "two owners": {"a.mom.yaml": receiver("other"), "b.mom.yaml": receiver("other")},
    "another folder": {"kafka/store.mom.yaml": receiver("other")},
    "another broker": {"store.mom.yaml": receiver("other", name="lake")},
}


@pytest.mark.parametrize("name", APART)
def test_designs_that_need_no_entry(name):
    write({"edge.mom.yaml": EDGE} | APART[name])
    assert check().verdict.status == "proved"
