"""Tests how the job of a NATS project edits a running stream. A shell function stands in for the `nats` command."""

import json
import subprocess
from pathlib import Path

import pytest

from momlint.tools.compose.text import rendered
from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

#: Answers each request with the running stream, and saves the file of an edit.
NATS = """
nats() {
  case "$3 $4" in
    "stream info") ;;
    "stream edit") cp "$7" edited.json ;;
    *) cat running.json ;;
  esac
}
"""
INPUTS = {"origin": {"subjects": ["a.>"]}, "copy": {"sources": [{"name": "B", "filter_subject": "a.>"}]}}
IN_HUB = {"placement": {"cluster": "hub"}}


def edited(kind, running, planned):
    """Run the job for one stream, and return the configuration that it sends."""
    program("jq")
    stream = {"name": "A", **INPUTS[kind]}
    Path("streams").mkdir()
    Path("streams/A.json").write_text(json.dumps(stream | planned))
    Path("running.json").write_text(json.dumps({"config": stream | running}))
    Path("streams.txt").write_text(f"{kind} nats://hub:4222 A\n")
    script = NATS + rendered("nats/create-streams.sh.j2").replace("$(mktemp)", "temporary.json")
    subprocess.run(["sh", "-c", script], check=True, timeout=HANG_SECONDS)
    return json.loads(Path("edited.json").read_text())


@pytest.mark.parametrize("kind", INPUTS)
def test_a_stream_from_before_the_first_gateway_is_scaled_and_not_moved(kind):
    config = edited(kind, {"num_replicas": 1}, {"num_replicas": 3, **IN_HUB})
    assert (config["num_replicas"], config.get("placement")) == (3, None)


@pytest.mark.parametrize("kind", INPUTS)
def test_a_placed_stream_keeps_its_placement(kind):
    config = edited(kind, {"num_replicas": 1, **IN_HUB}, {"num_replicas": 3, **IN_HUB})
    assert (config["num_replicas"], config["placement"]) == (3, IN_HUB["placement"])
