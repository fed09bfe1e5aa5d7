"""Tests when Artemis message filters, transformers and undeclared queues leave the verdict open."""

import itertools
import random

import pytest

from tests.readers.products.artemis.configs import bridge, broker, cluster, federation, policy
from tests.readers.products.artemis.reports import faults, report, sent
from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, verdict, write

pytestmark = pytest.mark.slow
FILTER = "<filter string='n=1'/>"
PACKAGE = "org.apache.activemq.artemis.core.server"
ADD_HEADERS = f"{PACKAGE}.transformer.AddHeadersTransformer"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def divert(source, target, more=FILTER):
    addresses = f"<address>{source}</address><forwarding-address>{target}</forwarding-address>"
    return f'<diverts><divert name="{source}{target}">{addresses}{more}</divert></diverts>\n'


@pytest.mark.parametrize(
    ("a", "b"),
    [
        (bridge("b", "x", more=FILTER), ""),
        (bridge("b", "x", more=FILTER), bridge("a", "y", more=FILTER)),
        (divert("x", "out") + bridge("b", "out", "x"), ""),
        (cluster("b") + divert("x", "y"), cluster("a") + divert("x", "y")),
    ],
)
def test_a_filter_on_the_only_path_is_proved(a, b):
    found = report(a=a, b=b)
    assert (codes(found), verdict(found)[:6]) == ([], "Proved")
    assert [topology["complete"] for topology in inspect()] == [True]


@pytest.mark.parametrize(
    ("a", "b"),
    [
        (bridge("b", "x", more=FILTER), bridge("a", "x")),
        (bridge("b", "x.#", more=FILTER), bridge("a", "x.*")),
        (divert("x", "out") + bridge("b", "out", "x"), bridge("a", "x")),
        (bridge("b", "news.x", more=FILTER), federation("a", policies=policy())),
        (cluster("b") + bridge("b", "x", more=FILTER), cluster("a")),
        (divert("x", "y") + divert("y", "x", ""), ""),
    ],
)
def test_a_filter_that_may_prevent_a_fault_is_incomplete(a, b):
    assert codes(report(a=a, b=b)) == ["MOM816 note"]
    assert verdict(report(a=a.replace(FILTER, ""), b=b)).startswith(("Failed", "Not proved: 1 duplicate"))


@pytest.mark.parametrize("declared", [sent("x", "b"), "links: [{from: b, to: a, assumed: true}]"])
def test_a_filter_matters_to_a_manifest(declared):
    assert faults(declared, a=bridge("b", "x", more=FILTER), b="") == ["MOM816"]


def test_filters_stay_open_beyond_the_address_limit(monkeypatch):
    monkeypatch.setattr("momlint.readers.products.artemis.selectors.MAX_ADDRESSES", 1)
    found = report(a=bridge("b", "x", "y", FILTER), b="")
    # The gap cannot change the verdict on a single bridge, so only `inspect` shows it.
    assert (codes(found), found.summary.links) == ([], 1)
    assert [entry["status"] for entry in inspect()[0]["inputs"]] == ["partial", "read"]


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.parametrize("has_cluster", [False, True])
def test_a_verdict_holds_whether_the_filter_passes_everything_or_nothing(seed, has_cluster):
    draw = random.Random(seed)
    bodies = {"a": cluster("b"), "b": cluster("a"), "c": ""} if has_cluster else dict.fromkeys("abc", "")
    steps = draw.sample([*itertools.permutations(itertools.product("abc", "xy"), 2)], 4)
    for number, ((name, source), (peer, target)) in enumerate(steps):
        more = FILTER if number == 3 else ""
        link = divert(source, target, more) if name == peer else bridge(peer, source, target, more)
        closed = dict(bodies)
        bodies[name] += link.replace('"q"', f'"q{number}"').replace(">q<", f">q{number}<")
    opened = {name: body.replace(FILTER, "") for name, body in bodies.items()}
    reports = [report(**variant) for variant in (bodies, opened, closed)]
    actual, *extremes = (verdict(found).partition(":")[0] for found in reports)
    if actual == "Not proved" and not reports[0].summary.complete:
        # A duplicate that needs no filtered link is certain. The filter may still let a loop through.
        assert {*extremes} <= {"Not proved", "Failed"}
    else:
        assert actual == "Incomplete" or extremes == [actual, actual]


def test_an_undeclared_queue_matters_once_its_broker_has_another_link():
    undeclared = bridge("b", "x").replace(">q<", ">other<")
    assert verdict(report(a=undeclared, b="")).startswith("Proved")
    assert codes(report(a=undeclared, b=bridge("a", "y"))) == ["MOM816 note"]


@pytest.mark.parametrize(
    ("name", "key", "expected"),
    [
        (ADD_HEADERS, "site", []),
        (ADD_HEADERS, "_AMQ_Hops", ["MOM816 note"]),
        ("example.AddHeadersTransformer", "site", ["MOM816 note"]),
    ],
)
def test_transformers(name, key, expected):
    inside = f'<class-name>{name}</class-name><property key="{key}" value="1"/></transformer>'
    assert codes(report(a=bridge("b", "x", more=f"<transformer>{inside}"), b="")) == expected
    policies = policy().replace("max-hops", 'transformer-ref="t" max-hops') + f'<transformer name="t">{inside}'
    assert codes(report(a=federation("b", policies=policies), b="")) == expected
    prefix = "bridgeConfigurations.to-b.transformerConfiguration"
    properties = f"{prefix}.className={name}\n{prefix}.properties.{key}=1\n"
    write({"broker.xml": broker("c", bridge("b", "x"), "b"), "broker.properties": properties}, "c")
    assert codes(check("c")) == expected


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        (f"{PACKAGE}.plugin.impl.LoggingActiveMQServerPlugin", []),
        (f"{PACKAGE}.plugin.impl.BrokerMessageAuthorizationPlugin", ["MOM816 note"]),
        ("example.LoggingActiveMQServerPlugin", ["MOM816 note"]),
    ],
)
def test_plugins(name, expected):
    plugins = f'<broker-plugins><broker-plugin class-name="{name}"/></broker-plugins>'
    assert codes(report(a=bridge("b", "x") + plugins, b="")) == expected
