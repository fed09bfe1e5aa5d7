"""Compares the proofs of routed designs with real Zenoh routers."""

from __future__ import annotations

import importlib
import json
import os
import random
import subprocess
import sys

import pytest

import momlint
from momlint.model.topology.covering import TopicIndex, covers
from tests.brokers.edits.namespaces import outer_namespace
from tests.brokers.processes import program
from tests.prove.routed.uplinks.designs import random_design
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow


def proved(design, **routing):
    report = momlint.check_text(json.dumps(design | {"routing": design["routing"] | routing}, indent=1), engine="graph")
    deliveries = (entry.apart_from_duplicates() for entry in report.verdict.requirements)
    return {entry.topic for entry in deliveries if entry.state is momlint.State.HOLDS}


def imported_zenoh():
    is_required = os.environ.get("MOMLINT_TEST_BROKERS") == "1"
    return importlib.import_module("zenoh") if is_required else pytest.importorskip("zenoh")


def observed(designs, proofs):
    """Return the topics of each design that real routers lose or deliver late."""
    imported_zenoh()
    script = '"$0" link set lo up && exec "$1" -m tests.brokers.zenoh_network'
    done = subprocess.run(
        [*outer_namespace(), "sh", "-c", script, program("ip"), sys.executable],
        input=json.dumps([(design, sorted(topics)) for design, topics in zip(designs, proofs, strict=True)]),
        stdout=subprocess.PIPE,
        text=True,
        cwd=CHECKOUT,
        timeout=HANG_SECONDS * len(designs),
        check=True,
    )
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.mark.parametrize("is_linked", [False, True])
def test_an_edge_keeps_the_uplink_to_a_hub_that_is_cut_off(is_linked):
    pairs = ["office east", "office west", "mill east", "mill west"] + (["east west"] if is_linked else [])
    design = {
        "momlint": 1,
        "brokers": {"office": {}, "east": {}, "west": {}, "mill": {"transit": False}},
        "links": [{"id": pair, "between": pair.split(), "cost": 1, "latency_ms": 1} for pair in pairs],
        "routing": {"product": "zenoh"},
        "topics": {"flour": {"publishers": ["office"], "subscribers": ["mill"]}},
        "failures": {"colours": {"normal": [], "first": ["office east"], "second": ["office west"]}},
    }
    (faults,) = observed([design], [proved(design)])
    assert bool(proved(design)) == (not faults) == is_linked


@pytest.mark.parametrize("first", range(0, 20 * SCALE, 20))
@pytest.mark.release
def test_no_proved_route_is_lost_or_late(first):
    designs = [random_design(seed) for seed in range(first, first + 20)]
    proofs = [*map(proved, designs)]
    needing_each_uplink = 0
    for design, topics, faults in zip(designs, proofs, observed(designs, proofs), strict=True):
        assert topics.isdisjoint(faults), (design, faults)
        needing_each_uplink += len(proved(design, uplinks="best") & faults.keys())
    print(f"{sum(map(len, proofs))} routes proved; {needing_each_uplink} false proofs with `uplinks: best`")
    assert any(proofs)


def random_key(draw):
    levels = draw.choices(["a", "b", "ab", "@a", "*", "**", "a$*", "$*b", "a$*b", "$*a$*"], k=draw.randint(1, 4))
    return "/".join(levels)


def test_key_expressions_match_as_in_zenoh():
    zenoh = imported_zenoh()
    draw = random.Random(0)
    for _ in range(200 * SCALE):
        keys = [random_key(draw) for _ in range(8)]
        real = {key: zenoh.KeyExpr.autocanonize(key) for key in keys}
        index = TopicIndex(keys, "zenoh")
        for key in keys:
            assert index.overlapping(key) == [other for other in keys if real[key].intersects(real[other])], key
            for other in keys:
                assert covers(key, other, "zenoh") == real[key].includes(real[other]), (key, other)
