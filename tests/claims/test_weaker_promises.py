"""``--base`` reports each deleted or loosened promise of each proved file in the table of keys against claims."""

import pytest

import momlint
from momlint.comparison.promises.weakening import weaker_promises
from momlint.model.topology.load import load_source
from momlint.readers.interface import link_design
from momlint.source import read_source
from tests.claims.answers import text_of, without
from tests.claims.loosening import distinct, loosened
from tests.claims.table import witnesses
from tests.deployments.changes.effects.histories import check_change


def loaded(kind, document):
    (topology,) = load_source(read_source(text_of(kind, document).encode(), "topology.yaml"), link_design=link_design)
    return topology


def is_stricter(document, name, key):
    """Return whether an edit requires more. Without `arrives_as: "#"`, a topic must keep its name."""
    return name == "delete arrives_as" and document["topics"][key]["arrives_as"] == "#"


def is_proved(kind, document):
    return momlint.check_text(text_of(kind, document), engine="graph").verdict.status == "proved"


@pytest.mark.slow
@pytest.mark.release
def test_each_loosened_promise_of_a_proved_file_is_weaker():
    files = distinct(
        (cell.kind, each) for cell, file in witnesses().items() for each in (file, without(file, cell.key))
    )
    edits, missed = 0, []
    for kind, document in files:
        old = loaded(kind, document)
        for name, key, edited in loosened(kind, document):
            edits += 1
            is_reported = any(weaker_promises(old, [loaded(kind, edited)])) or is_stricter(document, name, key)
            # A comparison costs less than a proof, so only the files with a miss are checked.
            if not is_reported and is_proved(kind, document):
                missed.append((name, key, document))
    assert edits > len(files)
    assert missed == []


STANDBY = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{n}": {for_each: {c: [east, west], n: 1..3}, cluster: "{c}"}
links: [{from: east, to: west, kind: identity}]
topics:
  orders: {publishers: [east], subscribers: [east], replicas: 3, min_insync_replicas: 2, durable: true, max_outage: 1d}
  views: {publishers: [east], subscribers: [west, east], replicas: 3}
failures: {tolerate: {clusters: 1}, takeover: {east: [west], west: [east]}}
"""


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (", durable: true, max_outage: 1d", "", "`orders` no longer requires `durable` for 1 route within `east`"),
        ("1d", "1h", "`orders` must survive less: `max_outage` falls from 1d to 1h, for 1 route within `east`"),
        ("[west, east]", "[west]", "`views` no longer requires 1 route within `east`"),
    ],
    ids=["durable", "max_outage", "subscriber"],
)
def test_a_route_within_one_cluster_is_a_promise(old, new, message):
    report = check_change({"topology.yaml": STANDBY}, {"topology.yaml": STANDBY.replace(old, new)})
    notes = [(finding.severity, finding.message) for finding in report.findings if finding.code == "MOM857"]
    assert ("note", message) in notes
