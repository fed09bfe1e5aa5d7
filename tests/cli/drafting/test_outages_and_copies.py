"""Tests that a draft says what an outage loses, and requires the copies of streams."""

from pathlib import Path

import pytest

from tests.readers.products.nats.jetstream import deployment, server, source, stream
from tests.support.repositories import check, mosquitto, run, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]


def draft_of(files):
    """Return the draft, with each comment on one line."""
    write(files)
    assert run("init", "--no-schema")[0] == 0
    return Path("topology.yaml").read_text().replace("\n# ", " ")


@pytest.mark.parametrize(("qos", "clean", "cause"), [(0, "false", "QoS 0"), (1, "true", "discards"), (1, "false", "")])
def test_the_cause_of_a_loss(qos, clean, cause):
    bridge = mosquitto("shore:1883", topic=f"tide/# out {qos}", more=f"cleansession {clean}\n")
    draft = draft_of({"shore.conf": mosquitto(), **{f"buoy{number}.conf": bridge for number in range(3)}})
    assert ("Not protected: The messages of `tide/#` during an outage." in draft) == bool(cause)
    assert draft.count(cause or "durable: true") == 1


SERVERS = {"hub": server("hub"), "edge": server("edge", hub="hub")}
ORIGIN = ("edge", stream("TRIPS", "trips.>"))
FAR = source("TRIPS", "edge")
COPIES = {
    "source": [("hub", stream("COPY", sources=[FAR]))],
    "mirror": [("hub", stream("COPY", mirror=FAR))],
    "same server": [("edge", stream("COPY", mirror=source("TRIPS")))],
    "filter": [("hub", stream("COPY", sources=[{**FAR, "filter_subject": "trips.long.*"}]))],
    "transform": [("hub", stream("COPY", sources=[{**FAR, "subject_transforms": [{"src": ">", "dest": "van.>"}]}]))],
    "own subjects": [("hub", stream("COPY", "own", sources=[FAR]))],
    "chain": [("hub", stream("FIRST", mirror=FAR)), ("hub", stream("COPY", sources=[source("FIRST")]))],
}


@pytest.mark.parametrize("case", COPIES)
@pytest.mark.sample(3)
def test_a_copy_is_required(case):
    *others, (host, _) = streams = [ORIGIN, *COPIES[case]]
    assert "`COPY`" not in draft_of(deployment(SERVERS, streams))
    assert check().verdict.status == "proved"
    write(deployment(SERVERS, [*others, (host, stream("COPY", "own"))]))
    assert check().verdict.status == "failed"


def test_a_copy_of_an_undeclared_stream_is_named():
    assert "Not protected: The delivery to `COPY`." in draft_of(deployment(SERVERS, COPIES["mirror"]))
