"""Test that only correct topologies are certified, and that the checker agrees with brute force."""

from __future__ import annotations

import copy
import json
import random
from fractions import Fraction
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.topology import Topology, load_source
from momlint.prove.certificates.routed.checker import check_record
from momlint.prove.certificates.routed.costs import verify
from momlint.prove.certificates.routed.form import LEGACY_CLAIMS, InvalidCertificate, read_potentials
from momlint.prove.certificates.routed.inputs import CheckerInput, States
from momlint.prove.certificates.routed.making import claims
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.source import read_source
from tests.prove.certificates.models import Model, damage, decode, encode, is_true, random_model
from tests.support.budget import SCALE, seeds

SEEDS = st.integers(0, 2**32 - 1)


def accepts(topology: Topology, data: dict[str, Any]) -> bool:
    try:
        check_record(topology, data)
    except InvalidCertificate:
        return False
    return True


def believed(model: Model, data: dict[str, Any]) -> bool:
    """Return `is_true` for a record, or False if the record is malformed."""
    try:
        return is_true(model, data)
    except (AssertionError, KeyError, TypeError, ValueError, ZeroDivisionError, AttributeError):
        return False


def made(model: Model) -> dict[str, Any]:
    topology = model.topology()
    return json.loads(json.dumps(claims(topology, build_overlay(topology))))  # type: ignore[no-any-return]


def check_made(seed: int, *, static: bool = False) -> None:
    model = random_model(seed, static=static)
    data = made(model)
    accepted = accepts(model.topology(), data)
    assert accepted == model.is_sound()
    assert accepted == believed(model, data)


@pytest.mark.slow
@settings(max_examples=40 * SCALE, deadline=None)
@given(SEEDS)
def test_exactly_the_correct_topologies_are_certified(seed: int) -> None:
    check_made(seed)


@settings(max_examples=50 * SCALE, deadline=None)
@given(SEEDS)
@pytest.mark.slow
def test_exactly_the_correct_static_routes_are_certified(seed: int) -> None:
    check_made(seed, static=True)


def check_other_tables(seed: int) -> None:
    """Check the record of correct tables against tables with changed entries."""
    rng = random.Random(seed)
    static = rng.random() < 0.3
    model = random_model(seed, static=static)
    while not model.is_sound():
        model = random_model(rng.getrandbits(32), static=static)
    data = made(model)
    other = copy.deepcopy(model)
    what = rng.randrange(9)
    if what < 2:
        damage(other, rng)
    elif what == 2 and other.links:
        index = rng.randrange(len(other.links))
        tail, head, _, one_way = other.links[index]
        other.links[index] = (tail, head, rng.choice(("1", "2", "0.3", "7")), one_way)
    elif what == 3 and other.links:
        index = rng.randrange(len(other.links))
        tail, head, cost, one_way = other.links[index]
        other.links[index] = (head, tail, cost, not one_way)
        other.cost_back.pop(index, None)
    elif what == 4:
        other.stubs ^= {rng.randrange(other.n)}
    elif what == 5:
        other.after = rng.choice(("heal", "keep"))
    elif what == 6:
        other.withdraws = not other.withdraws
    elif what == 7:
        other.tolerate = rng.choice((None, (0, 0, 0), (0, 1, 0), (1, 0, 0)))
    elif other.colours and other.links:
        down = other.colours[rng.randrange(len(other.colours))][0]
        down ^= {rng.randrange(len(other.links))}
    other.forget()
    assert accepts(other.topology(), data) == believed(other, data)


@pytest.mark.slow
@settings(max_examples=20 * SCALE, deadline=None)
@given(SEEDS)
def test_changed_tables(seed: int) -> None:
    check_other_tables(seed)


def numbers_changed(data: dict[str, Any], rng: random.Random) -> None:
    """Change one number of one list."""
    places: list[tuple[dict[str, Any], str]] = [(data, "levels")] if data["levels"] else []
    for name in ("distances", "walks"):
        if data[name] is not None:
            places += [(data[name], key) for key in ("base", "counts", "cells", "values") if data[name][key]]
    where, key = rng.choice(places)
    numbers = decode(where[key])
    at = rng.randrange(len(numbers))
    what = rng.randrange(6)
    if what == 0:
        numbers[at] += 1
    elif what == 1:
        numbers[at] = max(numbers[at] - 1, 0)
    elif what == 2:
        numbers[at] = rng.choice((0, 1, 2, 3, 300, 2**31, 2**63, 2**64 + 5, 2**1000))
    elif what == 3:
        other = rng.randrange(len(numbers))
        numbers[at], numbers[other] = numbers[other], numbers[at]
    elif what == 4:
        del numbers[at]
    else:
        numbers.insert(at, numbers[at])
    where[key] = encode(numbers)


def check_changed_numbers(seed: int, other: int, times: int) -> None:
    rng = random.Random(other)
    model = random_model(seed, 5)
    data = made(model)
    for _ in range(times):
        numbers_changed(data, rng)
    assert accepts(model.topology(), data) == believed(model, data)


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(SEEDS, SEEDS, st.integers(1, 3))
def test_changed_numbers(seed: int, other: int, times: int) -> None:
    check_changed_numbers(seed, other, times)


JUNK = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-(10**30), 10**30),
    st.floats(),
    st.text(max_size=8),
    st.binary(max_size=8).map(lambda data: encode(list(data))),
    st.sampled_from(
        ["", "0", "-1", "1/0", "1/3", "2/2", "1e9", "nan", "0.1", "9" * 5000, "AA==", "gA==", "gICA", "////"]
    ),
    st.lists(st.integers(0, 3), max_size=3),
    st.dictionaries(st.sampled_from(["base", "counts", "cells", "values"]), st.just("AA=="), max_size=4),
)


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(SEEDS, JUNK, st.data())
def test_changed_fields(seed: int, junk: Any, data: st.DataObject) -> None:
    model = random_model(seed, 4)
    record = made(model)
    places = [(record, key) for key in record]
    places += [(record["claims"], key) for key in record["claims"]]
    for name in ("distances", "walks"):
        if record[name] is not None:
            places += [(record[name], key) for key in record[name]]
    where, key = data.draw(st.sampled_from(places), label="where")
    if data.draw(st.booleans(), label="delete"):
        del where[key]
    else:
        where[key] = junk
    accepted = accepts(model.topology(), record)
    if accepted:
        # The change is in a part of the record that this topology does not use.
        for name in ("distances", "walks", "levels"):
            record.setdefault(name, None)
        untouched = made(model)
        assert all(record[name] == untouched[name] for name in ("unit", "claims")), (where, key)
        needs = [name for name in ("distances", "walks", "levels") if untouched[name] is not None]
        assert all(record[name] == untouched[name] for name in needs) or believed(model, record)


def test_the_parts_of_a_certificate() -> None:
    """Compare with a worked example: 0 – 1 – 2, and 0 – 2 at cost 3, planned for the failure of 0 – 1."""
    model = Model(3, [(0, 1, "1", False), (1, 2, "1", False), (0, 2, "3", False)], [(set(), set()), ({0}, set())])
    model.recovery = True
    for colour, (_, hops) in enumerate(model.best):
        model.rows |= {(colour, *cell): hop for cell, hop in hops.items()}
    data = made(model)
    counts = {"brokers": 3, "colours": 2, "intact": 0, "promised": 0, "unspoken": 0, "pairs": 6}
    assert data["claims"] == {**counts, "cut_calm": 0, "cut_failing": 0, "cut_promised": 0}
    assert data["unit"] == "1"
    assert data["distances"] is None
    assert decode(data["levels"]) == [2, 2, 2]
    walks = data["walks"]
    assert [number - 2 for number in decode(walks["base"])] == [0, 1, 2, 1, 0, 1, 2, 1, 0]
    assert decode(walks["counts"]) == [0, 4]
    # To 0: from 1 in 4, from 2 in 3. To 1: from 0 in 4. To 2: from 0 in 3. Cells 1, 2, 3, 6.
    assert decode(walks["cells"]) == [1, 1, 1, 3]
    assert [number - 2 for number in decode(walks["values"])] == [4, 3, 4, 3]
    assert accepts(model.topology(), data)


def test_the_cost_unit_is_checked() -> None:
    model = Model(2, [(0, 1, "0.3", False)])
    data = made(model)
    assert (data["unit"], decode(data["distances"]["base"])) == ("3/10", [2, 3, 3, 2])
    data["unit"] = "1/10"  # a finer unit would do, with other potentials
    assert not accepts(model.topology(), data)
    data["distances"]["base"] = encode([2, 5, 5, 2])
    assert accepts(model.topology(), data)
    data["unit"] = "1/5"  # 0.3 is no multiple of 0.2
    assert not accepts(model.topology(), data)


def test_costs_beyond_int64() -> None:
    model = Model(3, [(0, 1, "1e15", False), (1, 2, "1e-30", False)])
    data = made(model)
    assert data["unit"] == f"1/{10**30}"
    assert max(decode(data["distances"]["base"])) == 10**45 + 1 + 2
    assert accepts(model.topology(), data)
    numbers = decode(data["distances"]["base"])
    data["distances"]["base"] = encode([number + (number > 10**45 + 2) for number in numbers])
    assert not accepts(model.topology(), data)


@pytest.mark.slow
def test_a_loop_has_no_potentials() -> None:
    """For the loop 0 → 1 → 0, the equations D(0) = 1 + D(1) and D(1) = 1 + D(0) have no solution."""
    links = [(0, 1, "1", False), (1, 2, "1", False), (0, 2, "1", False)]
    model = Model(3, links, protocol="tables", topics=[([0], [2])])
    model.rows = {(0, 2, 0): 1, (0, 2, 1): 0}
    data = made(model)
    assert not accepts(model.topology(), data)
    for first in range(6):
        for second in range(6):
            data["walks"]["base"] = encode([2, 0, 0, 0, 2, 0, first, second, 2])
            data["levels"] = encode([0, 0, 0])
            assert not accepts(model.topology(), data)


def doubled(colours: list[tuple[set[int], set[int]]], row: int) -> Model:
    """Build two links 0 – 1, plus 1 – 2, 2 – 3 and 0 – 2 at cost 5. Broker 0 routes messages for 2 via `row`."""
    links = [(0, 1, "1", False), (0, 1, "2", False), (1, 2, "1", False), (0, 2, "5", False), (2, 3, "1", False)]
    return Model(4, links, colours, rows={(0, 2, 0): row}, topics=[([0], [2])], withdraws=True)


@pytest.mark.parametrize(
    ("down", "row", "price"),
    [
        (({0}, set()), 1, 3),  # one of two parallel links fails: the route stays
        (({0, 1}, set()), 1, 5),  # both fail: the route is withdrawn
        ((set(), {1}), 1, 5),  # the next hop
        (({2}, set()), 1, None),  # another link: 1 has to send the message back
        (({0}, set()), 3, None),  # no link leads to 3, so the route stays
        (({4}, set()), 3, None),
        (({0, 1}, set()), 3, None),
        ((set(), {3}), 3, 2),  # broker 3 itself fails
    ],
)
def test_static_route_withdrawal(down: tuple[set[int], set[int]], row: int, price: int | None) -> None:
    """Check the cost from 0 to 2 in one colour. None means that messages do not arrive."""
    # Without failures, a route via 3 is a black hole, so that state is not checked.
    model = doubled([down], row)
    walk = model.walk(0, 2, 0)
    assert (None if walk is None else walk[1]) == price
    states = States.of(model.topology())
    given = CheckerInput.of(model.topology(), states, Fraction(1))
    shortest = made(model)["distances"]
    distances = read_potentials(shortest, 4, len(states.failed))
    assert distances is not None
    _, computed = verify(given, distances, None, np.ones(4, np.int64), np.arange(len(states.failed)))
    hops = given.rows_beside(given.table_hops(), computed)
    assert np.all(np.diff(hops.key) > 0)
    wanted = [model.hop(0, d, loc) for d in range(4) for loc in range(4)]
    alive = [model.alive(0, d, loc) and d != loc for d in range(4) for loc in range(4)]
    found = hops.at(np.arange(16)).tolist()
    assert [hop for hop, here in zip(found, alive, strict=True) if here] == [
        -1 if hop is None else hop for hop, here in zip(wanted, alive, strict=True) if here
    ]


@pytest.mark.slow
def test_unexpected_potentials_are_refused() -> None:
    """Distances may differ from the base only after a failure, and path costs only in states that use them."""
    healed = Model(3, [(0, 1, "1", False), (1, 2, "1", False), (0, 2, "1", False)], [(set(), set()), ({0}, set())])
    given_rows = copy.deepcopy(healed)
    given_rows.protocol, given_rows.after = "tables", "heal"
    given_rows.rows = {(0, *cell): hop for cell, hop in healed.intact_best[1].items()}
    for model, part, state in ((healed, "distances", 0), (given_rows, "distances", 0), (given_rows, "walks", 1)):
        data = made(model)
        assert accepts(model.topology(), data)
        base, counts = decode(data[part]["base"]), decode(data[part]["counts"])
        # Add a difference that repeats the base value.
        counts[state] += 1
        cells, values = decode(data[part]["cells"]), decode(data[part]["values"])
        here = 0 if state == 0 else len(cells)
        data[part]["counts"] = encode(counts)
        data[part]["cells"] = encode([*cells[:here], 1, *cells[here:]])
        data[part]["values"] = encode([*values[:here], base[1], *values[here:]])
        assert not believed(model, data)
        assert not accepts(model.topology(), data), (part, state)


@pytest.mark.slow
def test_every_claim_is_required() -> None:
    model = Model(2, [(0, 1, "1", False)], tolerate=(1, 0, 0))
    whole = made(model)
    assert accepts(model.topology(), whole)
    for name in whole["claims"]:
        for other in (None, "1", 7):
            data = copy.deepcopy(whole)
            data["claims"][name] = other
            assert not accepts(model.topology(), data), name
        del data["claims"][name]
        assert not accepts(model.topology(), data), name


def test_a_null_claim_is_required_too(monkeypatch: pytest.MonkeyPatch) -> None:
    """`unspoken` is null if there are too many states. That differs from a missing claim."""
    monkeypatch.setattr("momlint.prove.certificates.routed.inputs._MAX_TOLERATED", 1)
    model = Model(2, [(0, 1, "1", False)], tolerate=(1, 0, 0))
    data = made(model)
    assert data["claims"]["unspoken"] is None
    assert accepts(model.topology(), data)
    del data["claims"]["unspoken"]
    assert not accepts(model.topology(), data)


def test_conflicting_routes_are_refused() -> None:
    text = Model(2, [(0, 1, "1", False)], [(set(), set()), ({0}, set())]).text()
    rows = ["{to: b1, via: b1, colours: [c0]}", "{to: b1, via: b1, colours: [c0]}"]
    text += "  recovery:\n    b1: [{to: b0, via: b0, colours: [c0]}]\n    b0:\n"
    for written, wanted in ((rows[:1], True), (rows, False)):
        body = text + "".join(f"      - {row}\n" for row in written)
        (loaded,) = load_source(read_source(body.encode(), "estate.yaml"))
        assert loaded.topology is not None
        data = claims(loaded.topology, build_overlay(loaded.topology))
        if wanted:
            check_record(loaded.topology, data)
        else:
            with pytest.raises(InvalidCertificate, match="two routing entries of broker `b0` give a next hop for `b1`"):
                check_record(loaded.topology, data)


@pytest.mark.slow
def test_a_legacy_record_is_accepted_only_for_correct_colours(monkeypatch: pytest.MonkeyPatch) -> None:
    """Build records for the declared colours alone, and compare the verdicts with brute force."""
    colours_only = SimpleNamespace(of=lambda topology: States.of(topology, colours_only=True))
    monkeypatch.setattr("momlint.prove.certificates.routed.making.States", colours_only)
    verdicts = set()
    for seed in seeds(40):
        model = random_model(seed, static=seed % 3 == 0)
        data = made(model)
        data["claims"] = {name: data["claims"][name] for name in LEGACY_CLAIMS}
        data["claims"]["colours"] = len(model.colours) or 1
        accepted = accepts(model.topology(), data)
        model.forget()
        model.failed = model.colours or [(set(), set())]
        assert model.is_sound() or not accepted, seed
        verdicts.add(accepted)
    assert verdicts == {True, False}
