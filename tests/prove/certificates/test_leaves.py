"""Test the certificates that omit the unrequired paths from non-transit brokers."""

from __future__ import annotations

import copy
from pathlib import Path
from random import Random
from typing import Any

import pytest

from momlint.cli import main
from momlint.model.topology import Topology
from momlint.prove.certificates.routed import making
from momlint.prove.certificates.routed.checker import check_record
from momlint.prove.certificates.routed.form import InvalidCertificate
from momlint.prove.routed.next_hops.build import build_overlay
from tests.prove.certificates.altering import changed
from tests.prove.certificates.models import decode, encode, is_true, random_model
from tests.support.budget import SCALE

STAR = """momlint: 1
brokers: {a: , b: , "s-{n}": {for_each: {n: 1..101}, transit: false}}
links: [[a, b], ["s-*", a], ["s-*", b]]
topics: {sales: {publishers: ["s-*"], subscribers: [a]}}
colours: {green: [], red: [s-1--a]}
"""


def is_accepted(topology: Topology, record: dict[str, Any]) -> bool:
    try:
        check_record(topology, record)
    except InvalidCertificate:
        return False
    return True


@pytest.mark.slow
def test_the_checker_agrees_with_brute_force(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(making, "MANY_PATHS", 1)
    count, reduced, refused = 30 * SCALE, 0, 0
    for seed in range(count):
        random, model = Random(seed), random_model(seed, 6, static=seed % 2 == 0, leaves=True)
        model.topics = model.topics or [([model.n - 1], [0])]
        topology = model.topology()
        record = making.claims(topology, build_overlay(topology, routed=()))
        reduced += "leaves" in record
        assert is_accepted(topology, record) == model.is_sound() == is_true(model, record), seed

        forged = copy.deepcopy(record)
        costs = random.choice([costs for costs in (forged["walks"], forged["distances"]) if costs])
        field = random.choice([field for field in ("base", "values") if costs[field]])
        numbers = decode(costs[field])
        index = random.randrange(len(numbers))
        numbers[index] = random.choice((0, 1, numbers[index] + 1))
        costs[field] = encode(numbers)
        if is_accepted(topology, forged):
            assert is_true(model, forged), seed
        else:
            refused += 1
    assert min(reduced, refused) > count / 2


@pytest.mark.slow
@pytest.mark.usefixtures("empty_folder")
def test_many_leaves_need_format_5() -> None:
    Path("t.yaml").write_text(STAR)
    assert main(["check", "--engine", "graph", "--certificate", "t.cert", "t.yaml"]) == 0
    assert Path("t.cert").read_text().startswith('{"momlint-certificate": 5}\n')
    assert main(["verify", "t.cert"]) == 0
    changed(Path("t.cert"), lambda record: record.update(leaves="none"))
    assert main(["verify", "t.cert"]) == 1
    changed(Path("t.cert"), lambda record: record.pop("leaves"))
    assert main(["verify", "t.cert"]) == 1
