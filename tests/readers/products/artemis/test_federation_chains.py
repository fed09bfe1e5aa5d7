"""Artemis ignores ``max-hops`` in the XML of a core federation. tests/brokers/test_lone_subscribers.py shows it."""

import pytest

from tests.support.repositories import check, write

BROKER = """<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>{name}</name><security-enabled>false</security-enabled>
<acceptors><acceptor name="main">tcp://0.0.0.0:61616</acceptor></acceptors>{link}</core></configuration>
"""
UPSTREAM = """<connectors><connector name="peer">tcp://{peer}:61616</connector></connectors>
<federations><federation name="{name}"><upstream name="{peer}">
<static-connectors><connector-ref>peer</connector-ref></static-connectors><policy ref="all"/></upstream>
<address-policy name="all" max-hops="2"><include address-match="t.#"/></address-policy></federation></federations>"""


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("upstream", "status", "files"), [("b", "failed", ["c.xml"]), ("a", "proved", [])])
def test_a_second_hop_is_not_proved(upstream, status, files):
    write({"a.xml": BROKER.format(name="a", link="")})
    for name, peer in (("b", "a"), ("c", upstream)):
        write({f"{name}.xml": BROKER.format(name=name, link=UPSTREAM.format(name=name, peer=peer))})
    topics = "{t.x: {publishers: [a], subscribers: [c]}}"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics: {topics}\n"})
    report = check("topology.yaml")
    assert report.verdict.status == status
    assert [finding.file for finding in report.findings if finding.reason == "xml-hop-limit-ignored"] == files
