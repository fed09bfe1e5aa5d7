"""Provides the example with two RabbitMQ regions, and edits of it."""

from tests.support.paths import CHECKOUT

EXAMPLE = CHECKOUT / "examples" / "products" / "rabbitmq-regions"
REGIONS = {path.relative_to(EXAMPLE).as_posix(): path.read_text() for path in sorted(EXAMPLE.rglob("*.yaml"))}
REQUIRED = REGIONS | {
    "topology.yaml": """\
momlint: 1
deployment: .
topics:
  parcels.scanned.depot:
    publishers: [europe/rabbit]
    subscribers: [{broker: america/rabbit, queue: tracking}]
"""
}
BOTH_WAYS = [["america/rabbit>europe/rabbit", "europe/rabbit>america/rabbit"]]


def edited(files, name, old, new):
    """Return the files with the first `old` in one of them replaced."""
    assert old in files[name]
    return files | {name: files[name].replace(old, new, 1)}
