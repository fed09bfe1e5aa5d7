"""The words that a new user tries for a cluster lead to its keys."""

import pytest

from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")


@pytest.mark.parametrize(
    ("section", "guess", "advice"),
    [
        ("top", "clusters: {eu: {nodes: [a, b]}}", "the key `cluster`"),
        ("top", "regions: [eu, us]", "its region as `site`"),
        ("top", "zones: [a, b]", "give each broker a `zone`"),
        ("top", "clients: {billing: {connects: a}}", "under `publishers` or `subscribers`"),
        ("broker", "failover: b", "takeover"),
        ("broker", "nodes: 3", "the key `cluster`"),
        ("broker", "replicas: 3", "`replicas` on each topic"),
        ("broker", "zones: [a, b, c]", "one `zone`"),
        ("broker", "az: a", "did you mean `zone`"),
        ("broker", "region: eu", "did you mean `site`"),
        ("broker", "broker.rack: a", "did you mean `rack`"),
        ("broker", "role: controller", "`roles: [controller]`"),
        ("topic", "replication_factor: 3", "did you mean `replicas`"),
        ("topic", "min.insync.replicas: 2", "did you mean `min_insync_replicas`"),
        ("topic", "type: quorum", "`replicas: 3` for a quorum queue"),
        ("topic", "queue: {name: billing, type: quorum}", "`replicas: 3` for a quorum queue"),
        ("topic", "never: [{zone: a}]", "the brokers of a zone by their names"),
        ("topic", "tolerate: {regions: 1}", "did you mean `sites`"),
        ("subscriber", "{broker: a, queue: billing, type: quorum}", "`replicas: 3`"),
        ("top", "queues: {billing: {type: quorum}}", "`replicas: 3`"),
        ("top", "failures: {tolerate: {regions: 1}}", "did you mean `sites`"),
        ("top", "failures: {tolerate: {nodes: 1}}", "write `brokers`"),
        ("top", "failures: {tolerate: {clusters: 1}}", "the key `cluster`"),
        ("top", "failures: {tolerate: {cluster: 1}}", "did you mean `clusters`"),
        ("top", "failures: {tolerate: single-cluster}", "`{clusters: 1}`"),
        ("topic", "stays_in: eu", "`never: [{site: us}]`"),
        ("top", "failures: {tolerate: single-zone}", "`{zones: 1}`"),
        ("top", "failures: {tolerate: [single-link, single-region]}", "`{sites: 1}`"),
        ("top", "failures: {tolerate: {zones: 1}}", "`zone`"),
    ],
)
def test_a_guess_leads_to_the_key(section, guess, advice):
    parts = {"top": "", "broker": "", "topic": "", "subscriber": ""} | {section: guess}
    text = """\
momlint: 1
routing: {{product: rabbitmq}}
brokers: {{a: {{{broker}}}, b: {{}}}}
links: [[a, b]]
topics:
  orders: {{publishers: [a], subscribers: [b, {subscriber}], {topic}}}
{top}
"""
    write({"topology.yaml": text.format_map(parts)})
    assert advice in "\n".join(f"{finding.message}: {finding.help}" for finding in check("topology.yaml").findings)
