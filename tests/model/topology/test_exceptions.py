"""Tests `except`, selectors with several keys, links by pattern, and filters as text."""

import jsonschema
import pytest
import yaml

from momlint.model.topology import json_schema
from tests.model.topology.marks import expect, load_one
from tests.support.repositories import check, mosquitto, write

ESTATE = """momlint: 1
brokers:
  hq: {neighbours: [{tag: hub}]}
  "hub-{r}": {for_each: {r: [eu, us]}, site: "{r}", tags: [hub]}
  "shop-{r}-{n}": {for_each: {r: [eu, us], n: [1..2, 4]}, site: "{r}", except: ["shop-*-2", shop-us-4]}
"""
LINKS = 'links: [["shop-{r}-*", {site: "{r}", tag: hub}]]\n'


def clean(text):
    loaded = load_one(text)
    assert loaded.problems == []
    return loaded.topology


@pytest.mark.parametrize(
    ("selector", "names"),
    [
        ('"shop-*"', "shop-eu-1 shop-eu-4 shop-us-1"),
        ("{site: eu, tag: hub}", "hub-eu"),
        ('"{site: eu, tag: hub}"', "hub-eu"),
        ('{name: "*-1", site: us}', "shop-us-1"),
        ('{name: "*", except: ["shop-*", hq]}', "hub-eu hub-us"),
        ('{except: [{site: eu}, {site: us, name: "s*"}]}', "hq hub-us"),
    ],
)
def test_a_selector_has_the_same_brokers_in_each_section(selector, names):
    text = f"topics: {{t: {{subscribers: [{selector}]}}}}\ngroups: {{g: [{selector}]}}\n"
    topology = clean(f"{ESTATE}{LINKS}{text}failures: {{tolerate: {{brokers: 1, among: [{selector}]}}}}")
    for brokers in (
        topology.topics[0].subscribers,
        topology.groups[0].brokers,
        topology.tolerate.cases[0].brokers.among,
    ):
        assert [topology.brokers[broker].id for broker in sorted(brokers)] == names.split()


def test_a_colour_selects_the_links_between_brokers():
    topology = clean(ESTATE + LINKS + 'colours: {"{r}-cut": [{between: [[hq, "shop-{r}-1"], "hub-{r}"]}]}')
    failed = {colour.name: {topology.links[link].id for link in colour.failed_links} for colour in topology.colours}
    assert failed["eu-cut"] == {"hq--hub-eu", "shop-eu-1--hub-eu"}
    assert failed["us-cut"] == {"hq--hub-us", "shop-us-1--hub-us"}
    assert not any(colour.failed_brokers for colour in topology.colours)


@pytest.mark.slow
@pytest.mark.usefixtures("empty_folder")
def test_rows_and_links_by_pattern_apply_to_a_deployment():
    topology = """momlint: 1
deployment: mqtt
topics: {"t/{n}": {for_each: [{n: 1}, {n: 2}], publishers: ["edge{n}"], subscribers: [hub]}}
colours: {cut: [%s]}
"""
    edge = mosquitto("hub:1883")
    write({"mqtt/edge1.conf": edge, "mqtt/edge2.conf": edge, "mqtt/hub.conf": mosquitto()})
    messages = []
    for item in ("edge2--hub", '{between: [{name: "edge*", except: [edge1]}, hub]}'):
        write({"topology.yaml": topology % item})
        messages.append([finding.message for finding in check("topology.yaml").findings])
    assert messages[0] == messages[1]
    assert "edge2" in messages[0][0]


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ('  "x{n}": {for_each: {n: 01..03}, except: [x02, ⟦x3⟧]}', "MOM205"),
        ("  x: {⟦except⟧: [y]}", "MOM102"),
        ('links: [[hub-eu, {name: "shop-*", except: [⟦hq⟧]}]]', "MOM205"),
        ('links: [[hub-eu, {name: "shop-*", ⟦excpet⟧: [hq]}]]', "MOM102"),
        ('colours: {c: [{between: [hq, {tag: hub, except: [⟦"x*"⟧]}]}]}', "MOM205"),
        ('topics: {"t/{r}": {for_each: "hub-{r}", except: [⟦hq⟧], publishers: ["hub-{r}"]}}', "MOM205"),
        ('groups: {g: [⟦{tag: hub, except: ["hub-*"]}⟧]}', "MOM104"),
        ("groups: {g: [⟦{tag: hub, name: hq}⟧]}", "MOM104"),
        ('groups: {g: [{between: [⟦qh⟧, "hub-*"]}]}', "MOM104"),
        ('groups: {"g-{r}": [⟦{between: [hq, "shop-{r}-*"]}⟧]}', "MOM108"),
    ],
)
def test_a_mistake_in_an_exception_is_one_finding(text, code):
    expect(ESTATE + text, code)


def test_a_filter_may_be_a_text():
    link = '{from: a, to: b, topics: [{filter: "s/x", deny: true}, "s/#"]}'
    text = f"momlint: 1\nbrokers: [a, b]\nrouting: {{protocol: relay}}\nlinks: [{link}]"
    assert [(item.filter, item.deny) for item in clean(text).links[0].filters] == [("s/x", True), ("s/#", False)]
    jsonschema.Draft202012Validator(json_schema()).validate(yaml.safe_load(text))
