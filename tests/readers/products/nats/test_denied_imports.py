"""Only some releases apply a leaf node's denied imports to its exports."""

import pytest

from tests.support.repositories import check, codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]
TOPOLOGY = """momlint: 1
brokers:
  hub: {config: hub.conf, version: 2.9.10}
  site: {config: site.conf%s}
topics: {plant.heat: {publishers: [site], subscribers: [hub]}}
subscriptions: [{at: site, filter: "plant.>", local: true}]
"""


def checked(version):
    site = 'leafnodes { remotes: [{url: "nats-leaf://hub:7422", deny_imports: ["plant.heat"]}] }'
    topology = TOPOLOGY % (f", version: '{version}'" if version else "")
    write({"site.conf": site, "hub.conf": "leafnodes { port: 7422 }", "topology.yaml": topology})
    return check("topology.yaml")


@pytest.mark.parametrize("version", ["2.9.10", "2.12", "2.14.9", "2.15.0", "2.15.2"])
def test_an_older_leaf_blocks_its_exports(version):
    assert codes(checked(version)) == ["MOM803 error"]


@pytest.mark.parametrize("version", ["2.14.10", "2.15.3", "2.15", ""])
def test_a_newer_leaf_sends_them(version):
    text = verdict(checked(version))
    assert text.startswith("Proved")
    assert ("2.15.3" in text) == (not version)
