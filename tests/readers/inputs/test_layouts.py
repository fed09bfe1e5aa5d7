"""Repository layouts in which a link is easy to miss or to invent."""

import json
from pathlib import Path

import pytest
import yaml

from tests.readers.inputs.environments import PRODUCTS
from tests.support.repositories import check, codes, mosquitto, write

pytestmark = pytest.mark.usefixtures("repository")

LOOP, CLASH, GUESSES = ["MOM801 error"], ["MOM809 error"], ["MOM815 warning"] * 2
SAME_ID = "remote_clientid x\n"
nats = PRODUCTS["nats"][0]


def bridge(host, direction="out"):
    return f"connection {host}-{direction}\naddress {host}\ntopic t/# {direction}\n"


def compose(**files):
    target = "/mosquitto/config/mosquitto.conf"
    services = {name: {"image": "eclipse-mosquitto", "volumes": [f"./{file}:{target}"]} for name, file in files.items()}
    return yaml.safe_dump({"services": services})


def pair(path, host="{}", names=("north", "south")):
    return {path.format(name): mosquitto(host.format(other)) for name, other in (names, names[::-1])}


def clients(*folders, host="cloud.example"):
    return {f"{folder}/mosquitto.conf": mosquitto(host, topic=f"{folder} out", more=SAME_ID) for folder in folders}


def manifest(*names):
    return yaml.safe_dump({"momlint": 1, "brokers": {name: {"config": f"{name}.conf"} for name in names}})


LAYOUTS = {
    "ansible-role": (pair("roles/{}/files/mosquitto.conf"), LOOP),
    "nested-folders": (pair("{}/mqtt/config/mosquitto.conf"), LOOP),
    "longer-file-name": (pair("site-{}.conf", "{}.example.com"), GUESSES),
    "numbered-host": (pair("{}.conf", "{}01.example.com"), GUESSES),
    "same-number": (pair("mosquitto{}.conf", "broker{}", ("1", "2")), GUESSES),
    "local-ports-across-folders": (
        {f"{'aabb'[n]}/n{n}.conf": mosquitto(f"localhost:{2000 + (n + 1) % 4}", port=2000 + n) for n in range(4)},
        LOOP,
    ),
    "orphaned-fragments": ({"conf.d/up.conf": bridge("cloud"), "conf.d/down.conf": bridge("cloud", "in")}, LOOP),
    "addressed-fragments": (
        {"a/conf.d/1.conf": mosquitto(), "a/conf.d/2.conf": bridge("b"), "b.conf": mosquitto("a")},
        LOOP,
    ),
    "fragment-named-after-its-peer": ({"hub.conf": bridge("hub")}, []),
    "service-named-like-its-peer": (
        {"a.conf": mosquitto("plant.vendor.example"), "compose.yaml": compose(plant="a.conf")},
        [],
    ),
    "series-of-sites": (clients("site1", "site2"), CLASH),
    "environments": (clients("site-dev", "site-test"), []),
    "sibling-sites": (clients("shop", "lab"), ["MOM809 warning"] * 2),
    "alternative-folders": ({**clients("edge/dev", "edge/prod", host="hub"), "hub.conf": mosquitto()}, []),
    "loop-through-external-brokers": (
        {
            "a/mosquitto.conf": bridge("x.example", "in") + bridge("y.example"),
            "b/mosquitto.conf": bridge("y.example", "in") + bridge("x.example"),
        },
        LOOP,
    ),
    "manifest-with-compose-names": (
        {
            "a.conf": mosquitto("y"),
            "b.conf": mosquitto("x"),
            "compose.yaml": compose(x="a.conf", y="b.conf"),
            "topology.yaml": manifest("a", "b"),
        },
        LOOP,
    ),
    "manifest-omits-a-broker": ({**pair("{}.conf"), "topology.yaml": manifest("north")}, ["MOM815 note"]),
    "unused-alternative": (
        {
            "a.dev.conf": mosquitto(),
            "a.prod.conf": mosquitto("b:1999"),
            "b.conf": mosquitto(),
            "compose.yaml": compose(a="a.dev.conf", b="b.conf"),
        },
        [],
    ),
    "whole-brokers-in-conf.d": ({f"conf.d/e{n}.conf": mosquitto("hub", port=2000 + n) for n in range(2)}, []),
    "vernemq-without-bridges": (
        {"west.vernemq.conf": "listener.tcp.default = 0.0.0.0:1883\n", "a.conf": mosquitto("west:1999")},
        ["MOM808 warning"],
    ),
}


@pytest.mark.parametrize("name", LAYOUTS)
def test_a_layout_and_its_copy_have_the_same_findings(name):
    files, expected = LAYOUTS[name]
    write(files, "prod")
    assert codes(check()) == expected
    write(files, "staging")
    assert codes(check()) == sorted(expected * 2)


@pytest.mark.parametrize("original", ["common/base.conf", "prod/a.conf"])
def test_each_symbolic_link_is_a_broker(original):
    write({original: mosquitto("b"), "prod/b.conf": mosquitto(), "staging/b.conf": mosquitto("a")})
    for link in {"prod/a.conf", "staging/a.conf"} - {original}:
        Path(link).symlink_to(f"../{original}")
    report = check()
    assert (codes(report), report.summary.brokers) == (LOOP, 4)


def test_a_symbolic_link_does_not_clash_with_its_target():
    write({"available/edge.conf": mosquitto("hub", more=SAME_ID), "hub.conf": mosquitto()})
    Path("edge.conf").symlink_to("available/edge.conf")
    assert codes(check()) == []


@pytest.mark.parametrize(
    "files",
    [{"b.nats": nats("b", "a")}, {"b": nats("b", "a")}, {"b.conf": "include base.conf\n", "base.conf": nats("x", "a")}],
)
def test_a_nats_server_in_an_unusual_file_is_read(files):
    write({"a.conf": nats("a", "b"), **files})
    assert [finding.code for finding in check().findings] == ["MOM802"]


@pytest.mark.parametrize("form", ["{X}", "#{X}#", "%(X)s", "[[ X ]]"])
def test_a_placeholder_in_an_address_is_not_a_syntax_error(form):
    write({"a.conf": mosquitto(f"{form.replace('X', 'host')}:{form.replace('X', 'port')}")})
    assert codes(check()) == ["MOM816 note"]


def test_mosquitto_refuses_a_byte_order_mark():
    write({"mosquitto.conf": "\ufefflistener 1883\n"})
    assert codes(check()) == ["MOM813 error"]


def test_a_baseline_matches_an_address_that_had_the_default_port():
    write({**clients("a", "b", host="hub"), "hub.conf": mosquitto()})
    entry = {"file": "b/mosquitto.conf", "code": "MOM809", "about": {"broker": "hub:1883"}}
    write({"known.json": json.dumps({"version": 1, "findings": [entry]})})
    report = check(baseline="known.json")
    assert (codes(report), len(report.known)) == ([], 1)


def test_a_manifest_is_incomplete_if_a_container_adds_links():
    command = "-c /a.conf --cluster nats://0.0.0.0:6222 --routes nats://b:6222"
    services = {"a": {"image": "nats", "command": command, "volumes": ["./a.conf:/a.conf"]}}
    write({"a.conf": nats("a", "c"), "compose.yaml": yaml.safe_dump({"services": services})})
    write({"topology.yaml": manifest("a")})
    assert codes(check()) == ["MOM816 note"]


def test_a_neighbour_in_a_manifest_is_nearer_than_an_unrelated_broker():
    write(LAYOUTS["manifest-omits-a-broker"][0], "shop")
    write({"lab/north.conf": mosquitto()})
    assert codes(check()) == ["MOM815 note"]


@pytest.mark.parametrize(
    "lines", [["# momlint: ignore[MOM808]", "address b:1"], ["address b:1 # momlint: ignore[MOM808]"]]
)
def test_a_comment_suppresses_a_finding_in_an_inline_config(lines):
    config = {"source": "a", "target": "/mosquitto/config/mosquitto.conf"}
    services = {"a": {"image": "eclipse-mosquitto", "configs": [config]}, "b": {"image": "eclipse-mosquitto"}}
    content = "".join(f"      {line}\n" for line in ["connection c", *lines, "topic t out"])
    write({"compose.yaml": yaml.safe_dump({"services": services}) + f"configs:\n  a:\n    content: |\n{content}"})
    assert codes(check()) == []


@pytest.mark.parametrize(
    ("flows", "deployments"),
    [
        ({"01-one": "a->b", "02-two": "a->b b->a"}, 2),
        ({"01-east": "a->b", "02-west": "b->a"}, 1),
        ({"orders": "a->b", "billing": "a->b b->a"}, 1),
    ],
)
def test_numbered_replicators_that_repeat_a_flow_stay_apart(repository, flows, deployments):
    clusters = "clusters = a, b\na.bootstrap.servers = a:9092\nb.bootstrap.servers = b:9092\n"
    for folder, own in flows.items():
        write({"mm2.properties": clusters + "".join(f"{flow}.enabled = true\n" for flow in own.split())}, folder)
    assert check().summary.deployments == deployments
