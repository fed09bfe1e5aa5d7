"""Tests Kafka Connect connectors in files and API calls. The expectations follow Kafka's source and REST reference."""

import json

import pytest

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors import connect
from momlint.readers.products.kafka.mirrors.connect import apply_requests
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import PackagingFile, Scalar
from tests.readers.products.kafka.connectors import IDENTITY, config
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")


def check_configs(*configs):
    write({f"connector{number}.json": json.dumps(settings, indent=1) for number, settings in enumerate(configs)})
    return check()


@pytest.mark.parametrize(
    ("suffix", "dump"),
    [
        ("json", json.dumps),
        ("json", lambda settings: json.dumps([{"name": "n", "config": settings}], indent=2)),
        ("json", lambda settings: json.dumps({"n": {"info": {"config": settings}}})),
        ("properties", lambda settings: "".join(f"{key}={value}\n" for key, value in settings.items())),
    ],
)
def test_loop_is_located_at_the_topic(suffix, dump, repository):
    write({f"{a}.{suffix}": dump(config(a, b, topics=f"{a}, orders", **IDENTITY)) for a, b in ("ab", "ba")})
    (finding,) = check().findings
    start, end = finding.span
    line = (repository / finding.file).read_text().splitlines()[start.line - 1]
    assert (finding.code, line[start.column - 1 : end.column - 1]) == ("MOM801", "orders")


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (config("b", "a"), []),
        (config("a", "b", **IDENTITY), []),
        (config("a", "b", name="other", **IDENTITY), ["MOM804 warning"]),
        (config("a", "a", **IDENTITY), ["MOM805 warning"]),
        (
            config("a", "c", **IDENTITY, **{"target.cluster.bootstrap.servers": "a:9092"}),
            ["MOM106 error", "MOM816 note"],
        ),
        (config("a", "a"), ["MOM816 note"]),
        (config("b", "a", enabled=False, **IDENTITY), []),
        (config("b", "a", topics="${env:TOPICS}", **IDENTITY), ["MOM816 note"]),
        (config("b", "a", topics=["orders"]), ["MOM816 note"]),
        ({"config": config("b", "a", **IDENTITY), "initial_state": "STOPPED"}, []),
        (config("b", "a", **IDENTITY, **{"producer.override.bootstrap.servers": "c:9092"}), []),
        (config("b", "a", **IDENTITY, **{"connector.class": "MirrorCheckpointConnector"}), []),
    ],
)
def test_second_connector(second, expected):
    assert codes(check_configs(config("a", "b", **IDENTITY), second)) == expected


def test_default_policy_needs_the_target_alias():
    pair = [config(a, b, topics=".*") for a, b in ("ab", "ba")]
    assert verdict(check_configs(*pair)).startswith("Proved")
    for settings in pair:
        del settings["target.cluster.alias"]
    assert "MOM807 error" in codes(check_configs(*pair))


def test_aliases_join_local_and_external_addresses():
    pair = [config(a, b, **IDENTITY) for a, b in (("east", "west"), ("west", "east"))]
    for settings in pair:
        settings["source.cluster.bootstrap.servers"] = f"{settings['source.cluster.alias']}.example.org:443"
        settings["target.cluster.bootstrap.servers"] = "kafka:9092"
    assert codes(check_configs(*pair)) == ["MOM801 error"]


def test_malformed_file_does_not_hide_others():
    write({"broken.json": json.dumps(config("c", "d"))[:-1]})
    assert codes(check_configs(config("a", "b", **IDENTITY), config("b", "a", **IDENTITY))) == [
        "MOM101 error",
        "MOM801 error",
    ]


def test_connector_limit(monkeypatch):
    monkeypatch.setattr(connect, "MAX_CONNECTORS", 1)
    assert codes(check_configs([config("a", target) for target in "bcd"])) == ["MOM816 note"]


def test_secrets_are_masked_and_fix_leaves_the_files(repository):
    secrets = {"source.cluster.sasl.jaas.config": 'M required password="hunter2";', "ssl.key.password": "hunter2"}
    files = {f"{a}.json": json.dumps(config(a, b, **secrets, **IDENTITY)) for a, b in ("ab", "ba")}
    write(files)
    output = run("check", "--engine", "graph", ".")[1] + run("fix", ".")[1]
    assert "MOM801" in output
    assert "hunter2" not in output
    assert {name: (repository / name).read_text() for name in files} == files


@pytest.mark.parametrize(
    ("method", "path", "body", "expected"),
    [
        ("POST", "connectors", {"name": "n", "config": config("a", "b", topics="new")}, ["orders"]),
        ("PUT", "connectors/n/config", config("a", "b", topics="new"), ["new"]),
        ("PATCH", "connectors/n/config", {"topics": "new"}, ["new"]),
        ("PUT", "connectors/n/pause", None, []),
        ("DELETE", "connectors/n", None, []),
        ("DELETE", "connectors/n/offsets", None, ["orders"]),
    ],
)
def test_second_request(method, path, body, expected):
    def request(method, path, body):
        text = json.dumps(body)
        at = Scalar(text, PackagingFile("calls", Text(text), "."), 0, len(text))
        return ApiRequest(method, tuple(map(at.with_value, path.split("/"))), parse_json(at), at)

    calls = [request("PUT", "connectors/n/config", config("a", "b")), request(method, path, body)]
    found = apply_requests(BrokerBuilder("mm2", [], id="worker"), calls)
    assert [connector.config.string("topics") for connector in found if connector.running] == expected


def test_script_posts_connector_files():
    write({f"{a}.json": json.dumps({"name": a, "config": config(a, b, **IDENTITY)}) for a, b in ("ab", "ba")})
    calls = (
        f"curl -X POST -H 'Content-Type: application/json' -d @{cluster}.json http://{cluster}-connect:8083/connectors\n"
        for cluster in "ab"
    )
    write({"deploy.sh": "#!/bin/sh\n" + "".join(calls)})
    report = check()
    assert (codes(report), report.summary.brokers, report.summary.links) == (["MOM801 error"], 2, 2)
