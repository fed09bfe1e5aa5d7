"""Tests that momlint's ``dataclass`` and ``NamedTuple`` behave like those in the standard library."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import itertools
import pickle
from typing import Any, NamedTuple, get_type_hints

import pytest

from momlint.base import records

#: One field for each option that affects defaults, comparison, hashing or repr.
FIELDS: dict[str, Any] = {
    "plain": dataclasses.MISSING,
    "uncompared": dataclasses.field(compare=False),
    "unhashed": dataclasses.field(hash=False),
    "hashed": dataclasses.field(compare=False, hash=True),
    "unshown": dataclasses.field(repr=False),
    "defaulted": dataclasses.field(default=1),
    "made": dataclasses.field(default_factory=list, hash=False),
}


def body(*, own: bool = False) -> dict[str, Any]:
    made: dict[str, Any] = {"__annotations__": dict.fromkeys(FIELDS, "object"), "__qualname__": "Outer.Inner"}
    made |= {name: value for name, value in FIELDS.items() if value is not dataclasses.MISSING}
    if own:
        made["__repr__"] = lambda self: "its own"
    return made


@pytest.mark.parametrize("own", [False, True])
@pytest.mark.parametrize(("frozen", "slots", "eq", "repr_"), list(itertools.product([False, True], repeat=4)))
def test_matches_the_standard_library(frozen: bool, slots: bool, eq: bool, repr_: bool, own: bool) -> None:
    options = {"frozen": frozen, "slots": slots, "eq": eq, "repr": repr_}
    ours = records.dataclass(**options)(type("Inner", (), body(own=own)))  # type: ignore[call-overload]
    standard = dataclasses.dataclass(**options)(type("Inner", (), body(own=own)))  # type: ignore[call-overload]

    def seen(cls: Any) -> list[object]:
        values = [(1, 2, 3, 4, 5), (1, 9, 3, 4, 5), (1, 2, 9, 4, 5), (1, 2, 3, 9, 5), (1, 2, 3, 4, 9), (0, 2, 3, 4, 5)]
        made = [cls(*some) for some in (*values, values[0])]
        answers: list[object] = [record == other for record in made for other in made]
        answers += [made[0] == 1, cls.__hash__ is None, [field.name for field in dataclasses.fields(cls)]]
        if cls.__hash__ is not None and eq:
            # Compare which objects have equal hashes, because the hash values are unspecified.
            answers += [hash(record) == hash(other) for record in made for other in made]
        if own or repr_:
            answers += [repr(record) for record in made]
        try:
            made[0].plain = 3
        except dataclasses.FrozenInstanceError:
            answers.append("frozen")
        return answers

    assert seen(ours) == seen(standard)


def test_no_object_equals_one_of_another_class() -> None:
    @records.dataclass(frozen=True)
    class One:
        a: int

    @records.dataclass(frozen=True)
    class Other(One):
        b: int = 0

    assert One(1) != Other(1)
    assert Other(1) == Other(1, 0) != Other(1, 1)
    assert len({Other(1), Other(1, 0), Other(1, 1)}) == 2


@records.dataclass
class Ring:
    next: Ring | None = None


def test_repr_of_a_recursive_object() -> None:
    ring = Ring()
    ring.next = ring
    assert repr(ring) == "Ring(next=...)"


@records.dataclass(frozen=True, slots=True)
class Tolerated:
    a: int
    b: tuple[str, ...]


def test_pickle_round_trip() -> None:
    kept = Tolerated(1, ("x",))
    assert pickle.loads(pickle.dumps(kept)) == kept


@pytest.mark.parametrize(("frozen", "slots"), list(itertools.product([False, True], repeat=2)))
def test_the_constructor_matches_the_standard_library(frozen: bool, slots: bool) -> None:
    def observed(decorator: Any) -> list[object]:
        @decorator(frozen=frozen, slots=slots)
        class Sample:
            self: int
            keyword: int = dataclasses.field(kw_only=True)
            given: list[int] = dataclasses.field(default_factory=list)
            hidden: list[int] = dataclasses.field(default_factory=list, init=False)
            constant: int = dataclasses.field(default=7, init=False)
            derived: int = dataclasses.field(init=False)

            def __post_init__(self) -> None:
                object.__setattr__(self, "derived", self.self + 1)

        parameters = [(parameter.name, parameter.kind) for parameter in inspect.signature(Sample).parameters.values()]
        first, second = Sample(1, keyword=2), Sample(1, [3], keyword=2)
        assert first.hidden is not second.hidden
        with pytest.raises(TypeError, match="keyword"):
            Sample(1)
        made = (first, second, dataclasses.replace(second, keyword=5), copy.copy(first))
        return [parameters, Sample.__match_args__, *map(dataclasses.astuple, made)]

    assert observed(records.dataclass) == observed(dataclasses.dataclass)


def test_the_standard_decorator_can_extend_a_frozen_class() -> None:
    @dataclasses.dataclass(frozen=True)
    class Extended(Tolerated):
        c: int = 0

    assert dataclasses.astuple(Extended(1, (), 2)) == (1, (), 2)
    with pytest.raises(dataclasses.FrozenInstanceError):
        del Tolerated(1, ()).a


class Listener(records.NamedTuple):
    """A host and a port."""

    host: str
    port: int | None = 1883

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"


def test_a_named_tuple_matches_the_standard_one() -> None:
    class Standard(NamedTuple):
        """A host and a port."""

        host: str
        port: int | None = 1883

    for name in ("_fields", "_field_defaults", "__match_args__", "__bases__", "__slots__", "__doc__", "__module__"):
        assert getattr(Listener, name) == getattr(Standard, name)
    assert get_type_hints(Listener) == get_type_hints(Standard)
    assert Listener("hub") == Standard("hub")
    assert pickle.loads(pickle.dumps(Listener("hub")))._replace(port=1).address == "hub:1"


@pytest.mark.parametrize("base", [NamedTuple, records.NamedTuple])
def test_a_named_tuple_refuses_a_misplaced_default_and_a_second_base(base: Any) -> None:
    with pytest.raises(TypeError, match="default"):

        class Misplaced(base):
            port: int = 1883
            host: str

    with pytest.raises(TypeError, match="NamedTuple"):

        class Mixed(base, Exception):
            host: str
