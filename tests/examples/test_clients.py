"""Check the verdicts and traces of the client examples.

The expected traces follow from docs/routed/check-protocols.md.
The comment on each explains why no shorter trace exists.
"""

from __future__ import annotations

import json

import pytest

from tests.examples.checking import check, momlint

EVERYBODY = "candidate A, candidate B and candidate C"
SAFE = {"live-list.yaml": 2, "one-worker.yaml": 1, "lock-for-two.yaml": 1}
#: Example → property, clients, trace.
BROKEN: dict[str, tuple[str, list[str], list[str]]] = {
    # The reader must unsubscribe after the worker copies the subscriber list and before it delivers.
    "snapshot-race.yaml": (
        "nothing after leaving",
        ["writer A", "reader A"],
        [
            "reader A subscribes to feed (out → in)",
            "writer A publishes news; the worker takes it for reader A",
            "reader A unsubscribes from feed (in → out)",
            "the worker delivers news to reader A, though it is not subscribed to feed",
        ],
    ),
    # Each of two leaders must subscribe and claim.
    "two-workers.yaml": (
        "one leader",
        ["candidate A", "candidate B"],
        [
            "candidate A subscribes to lock (init → ready)",
            "candidate B subscribes to lock (init → ready)",
            "candidate A publishes claim (ready → lead); worker 1 takes it for candidate A and candidate B",
            "candidate B publishes claim (ready → lead); worker 2 takes it for candidate A and candidate B",
        ],
    ),
    # One alarm must be delivered twice.
    "alarm-acknowledged.yaml": (
        "no alarm rings twice",
        ["sensor A", "panel A"],
        [
            "panel A subscribes to alarms (off → quiet)",
            "sensor A publishes alarm (armed → fired); the worker takes it for panel A",
            "the worker delivers alarm to panel A (quiet → ringing); the acknowledgement gets lost",
            "the worker delivers alarm to panel A, as a duplicate",
        ],
    ),
    # The panel must be online at publication and offline at delivery, and the worker must finish.
    "alarm-clean.yaml": (
        "no alarm is lost",
        ["sensor A", "panel A"],
        [
            "panel A subscribes to alarms (off → quiet)",
            "sensor A publishes alarm (armed → fired); the worker takes it for panel A",
            "panel A goes offline, and the broker does not notice",
            "the worker skips panel A, who is offline",
            "the worker is done with alarm",
        ],
    ),
    # Three clients subscribe. One claims and releases the lock, and the other two receive both messages.
    "lock-for-any.yaml": (
        "one leader",
        ["candidate A", "candidate B", "candidate C"],
        [
            "candidate A subscribes to lock (init → ready)",
            "candidate B subscribes to lock (init → ready)",
            "candidate C subscribes to lock (init → ready)",
            f"candidate A publishes claim (ready → lead); the worker takes it for {EVERYBODY}",
            "the worker delivers claim to candidate A, candidate B (ready → wait) and candidate C (ready → wait)",
            f"candidate A publishes free (lead → done); the worker takes it for {EVERYBODY}",
            "the worker delivers free to candidate A, candidate B (wait → lead) and candidate C (wait → lead)",
        ],
    ),
}


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("example", SAFE)
def test_safe_examples_have_no_findings(example: str, engine: str) -> None:
    code, report = check(f"protocols/clients/{example}", "--engine", engine)
    assert (code, report["findings"]) == (0, [])
    assert report["summary"]["properties"] == SAFE[example]


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("example", BROKEN)
def test_faulty_examples_give_the_expected_trace(example: str, engine: str) -> None:
    code, report = check(f"protocols/clients/{example}", "--engine", engine)
    name, clients, trace = BROKEN[example]
    (finding,) = report["findings"]
    assert (code, finding["code"], finding["data"]["property"]) == (1, "MOM851", name)
    assert finding["witness"] == {"clients": clients, "trace": trace}


def test_code_flows_follow_the_trace() -> None:
    """SARIF locates each client step at its definition, and each worker step at the property."""
    _, printed = momlint("check", "--format", "sarif", "examples/protocols/clients/snapshot-race.yaml")
    (result,) = json.loads(printed)["runs"][0]["results"]
    (flow,) = result["codeFlows"][0]["threadFlows"]
    assert [
        (step["location"]["physicalLocation"]["region"]["startLine"], step["location"]["message"]["text"])
        for step in flow["locations"]
    ] == list(zip([15, 11, 16, 18], BROKEN["snapshot-race.yaml"][2], strict=True))
