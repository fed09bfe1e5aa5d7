"""Tests that refused links are reported only if both ends are certain, and that no report shows a password."""

import pytest

from momlint.cli import main
from tests.readers.products.linked_pairs import (
    HASH,
    HASHED,
    LOGIN,
    RIGHT,
    WRONG,
    activemq_pair,
    named,
    nats_pair,
    nats_project,
    rabbit_project,
)
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, REFUSED, found
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


VARIABLE = nats_pair("cluster", LOGIN.replace('"k7right"', "$P"), WRONG)
CALLOUT = "authorization {users: [{user: ann, password: k7right}], auth_callout {issuer: A}}"
PROXY = "momlint: 1\nbrokers: {hub: {config: hub.xml, hosts: [stunnel]}, edge: {config: edge.xml}}\n"
UNCERTAIN = {
    "invalid hash": nats_project(nats_pair("cluster", LOGIN.replace("k7right", "$2a$11$abc"), WRONG)),
    "unset variable": nats_project(VARIABLE),
    "variable with a default": nats_project(VARIABLE, environment={"P": "${SECRET:-k7right}"}),
    "variable of Compose only": {**nats_project(VARIABLE), ".env": "P=k7right\n"},
    "variable in URL": nats_project(nats_pair("cluster", LOGIN, "nats://ann:${P:-k7}@")),
    "stand-in": nats_project(nats_pair("cluster", LOGIN, "nats://ann:PASSWORD@")),
    "missing include": nats_project(nats_pair("cluster", f"{LOGIN}\ninclude gone.conf", WRONG)),
    "certificate login": nats_project(
        nats_pair("cluster", LOGIN + "\ntls {verify_and_map: true}", WRONG, "tls {cert_file: c, key_file: k}")
    ),
    "callout": nats_project(nats_pair("leafnodes", "", WRONG, root=CALLOUT)),
    "leaf proxy": nats_project(nats_pair("leafnodes", LOGIN, WRONG, remote='proxy {url: "http://p:1"}')),
    "standalone without login": named(nats_pair("cluster", LOGIN), "conf"),
    "template": named(
        nats_pair("cluster", "tls {ca_file: c}", own="{% if a %}\ntls {ca_file: c}\n{% endif %}"), "conf"
    ),
    "custom image": rabbit_project("amqps://hub:5672", image="acme/rabbitmq"),
    "port variable": rabbit_project("amqp://hub:5671", "listeners.ssl.1 = $(P)\n", environment={"P": "5671"}),
    "load balancer": named(activemq_pair("ssl", "tcp", "hub.example.com"), "xml"),
    "declared proxy": {**named(activemq_pair("tcp", "ssl", "stunnel"), "xml"), "net.mom.yaml": PROXY},
}
ROUTES = f"--cluster {RIGHT}0.0.0.0:6222 --routes {WRONG}hub:6222"
CERTAIN = {
    **{kind: nats_project(nats_pair(kind, LOGIN, WRONG)) for kind in ("cluster", "gateway", "leafnodes")},
    "variable": nats_project(VARIABLE, environment={"P": "k7right"}),
    "hash": nats_project(nats_pair("leafnodes", HASHED, WRONG)),
    "standalone": named(nats_pair("cluster", LOGIN, WRONG), "conf"),
    "flags": nats_project({"hub": "port: 4222\n", "edge": "port: 4222\n"}, ROUTES),
    "rabbitmq": rabbit_project("amqp://ann:k7wrong@hub:5671"),
    "activemq": named(activemq_pair("tcp", "amqp"), "xml"),
}


@pytest.mark.parametrize("name", UNCERTAIN)
def test_uncertain_link_is_not_reported(name):
    write(UNCERTAIN[name])
    report = check()
    assert report.summary.links
    assert "MOM808" not in [finding.code for finding in report.findings]


@pytest.mark.parametrize("name", CERTAIN)
def test_report_omits_passwords(name, capsys):
    assert found(CERTAIN[name]) == (CERTAINLY_REFUSED if "compose.yaml" in CERTAIN[name] else REFUSED)
    for format_ in ("text", "json", "sarif"):
        main(["check", ".", "--engine", "graph", "--format", format_])
        output = "".join(capsys.readouterr())
        assert "MOM808" in output
        assert "k7right" not in output
        assert "k7wrong" not in output
        assert "user: ann" not in output
        assert HASH[7:] not in output
