"""Finds a message that passes some filters and fails others, or proves that there is none.

`find_example` is the entry point. It first guesses a value for each field on its own, and calls z3 only if that settles
nothing. The search treats each field as a set of values. It does not try arrays of objects.

`FilterQuery` writes the query for z3. A *class* is a set of values that a field's tests treat alike. The Boolean
``vN_I`` means that field N has a value of its class I. `atoms` gives test I of field N the suffix ``N_I``. An *unknown*
is a test that momlint cannot evaluate.
"""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase
from momlint.base.rendering import template
from momlint.readers.products.aws.filters.fields import Choice, MessageField, MessageShape, fields_of, holds, message_of
from momlint.readers.products.aws.filters.matching import matches
from momlint.readers.products.aws.filters.model import (
    FieldAbsent,
    FilterCondition,
    FilteredMessage,
    MessagePattern,
    Test,
    TextTest,
    UnknownTest,
)
from momlint.readers.products.aws.filters.values import classes_of, with_lists
from momlint.solvers.choose import DEFAULT, open_session
from momlint.solvers.sessions import GaveUp, SolverLimits
from momlint.solvers.with_z3 import own_contexts

#: Matches the events of AWS services.
SERVICE_EVENT = MessagePattern((((FilterCondition("body.source", (TextTest(("aws.", "")),)),),),))
#: How many combinations of ``$or`` alternatives are tried without the solver.
MAX_GUESSES = 16

#: A limit on steps, unlike one on time, gives the same answer on every machine.
_LIMITS = SolverLimits(rlimit=20_000_000)


def find_example(
    passes: Iterable[MessagePattern],
    fails: Iterable[MessagePattern] = (),
    *,
    event: bool = True,
    attributes: bool = True,
) -> ExampleAnswer:
    """Look for a message that matches all of `passes` and none of `fails`. The matcher confirms each example.

    With `event`, the body is an EventBridge event. Without `attributes`, the message has none. Answers are
    cached, so do not change a message.
    """
    return _answer(MessagePattern.all_of(passes), tuple(fails), MessageShape(event, attributes))


class ExampleAnswer(NamedTuple):
    """An example `message`, a proof that one is `impossible`, or else the reason `why` the query is undecided."""

    message: FilteredMessage | None = None
    impossible: bool = False
    why: str = ""


@lru_cache(maxsize=10_000)
def _answer(passes: MessagePattern, fails: tuple[MessagePattern, ...], shape: MessageShape) -> ExampleAnswer:
    if any(set(pattern.filters) <= set(passes.filters) for pattern in fails):
        return ExampleAnswer(impossible=True)
    search = ExampleSearch(passes, fails, shape)
    with own_contexts():  # Later checks share the cached answer.
        return search.guess() or search.solve()


def forget_answers() -> None:
    """Empty the caches of `find_example`."""
    _answer.cache_clear()
    classes_of.cache_clear()


class ExampleSearch:
    """One query, with the possible values of its fields."""

    def __init__(self, passes: MessagePattern, fails: tuple[MessagePattern, ...], shape: MessageShape) -> None:
        self._stated, self._shape = (passes, fails), shape
        self._passes, self._fails = with_lists(passes), tuple(map(with_lists, fails))
        self._all = MessagePattern.all_of([self._passes, *self._fails])
        self._fields = fields_of(self._all.conditions, shape)

    def guess(self) -> ExampleAnswer | None:
        """Choose each field's value on its own, which answers most queries. Return None if the solver is needed."""
        avoided = _by_field(MessagePattern.all_of(self._fails).conditions)
        refuted = True  # Whether every combination so far is proved impossible.
        # Each combination takes one `$or` alternative from each filter.
        for count, groups in enumerate(itertools.product(*self._passes.filters)):
            if count == MAX_GUESSES:
                return None
            needed = _by_field(itertools.chain(*groups))
            choice, contradicted = {}, False
            for name, field in self._fields.items():
                options = field.simple_options()
                fitting = [option for option in options if all(holds(tests, option) for tests in needed[name])]
                if fitting:
                    # Prefer the value that breaks the most conditions of the patterns that must fail.
                    misses = [sum(holds(tests, option) is False for tests in avoided[name]) for option in fitting]
                    choice[name] = fitting[misses.index(max(misses))]
                elif field.complete and (field.single or not field.classes):
                    # The field cannot be an array, so the options are all its possible values.
                    contradicted |= all(False in [holds(tests, option) for tests in needed[name]] for option in options)
            if len(choice) == len(self._fields) and self._confirms(choice):
                return ExampleAnswer(message_of(choice, self._shape))
            refuted &= contradicted
        return ExampleAnswer(impossible=True) if refuted else None

    def solve(self) -> ExampleAnswer:
        """Answer the query with z3."""
        try:
            query = FilterQuery(self._fields, self._passes, self._fails)
            if (choice := query.certain()) is not None:
                if not self._confirms(choice):
                    raise InternalError("the matcher rejects the solver's example event; please report it")
                return ExampleAnswer(message_of(self._simplified(choice), self._shape))
            if not query.is_possible():
                return ExampleAnswer(impossible=True)
        except GaveUp as problem:
            return ExampleAnswer(why=str(problem))
        if unknowns := self._all.unknowns:
            return ExampleAnswer(why=unknowns[0].why)
        complete = all(field.complete for field in self._fields.values())
        return ExampleAnswer(why=phrase("filter-depends-on-unknown") if complete else phrase("filter-too-many-values"))

    def _confirms(self, choice: Choice) -> bool:
        """Return whether the matcher agrees that the chosen values answer the query."""
        message = message_of(choice, self._shape)
        passes, fails = self._stated
        return matches(passes, message) is True and all(matches(other, message) is False for other in fails)

    def _simplified(self, choice: Choice) -> Choice:
        """Give each field of a confirmed choice its simplest value, or else drop the values that it does not need."""
        for name, field in self._fields.items():
            for option in field.simple_options():
                if self._confirms({**choice, name: option}):
                    choice[name] = option
                    break
            else:
                for dropped in reversed(choice[name]):
                    fewer = tuple(kept for kept in choice[name] if kept is not dropped)
                    if self._confirms({**choice, name: fewer}):
                        choice[name] = fewer
        return choice


def _by_field(conditions: Iterable[FilterCondition]) -> dict[str, list[tuple[Test, ...]]]:
    tests_by_field = defaultdict(list)
    for field, tests in conditions:
        tests_by_field[field].append(tests)
    return tests_by_field


class FilterQuery:
    """One script of ``aws_filters.smt2.j2``. Its methods may raise `GaveUp`."""

    def __init__(
        self, fields: Mapping[str, MessageField], passes: MessagePattern, fails: Sequence[MessagePattern]
    ) -> None:
        self._fields = list(fields.values())
        atoms = {
            (field.name, test): f"{number}_{index}"
            for number, field in enumerate(self._fields)
            for index, test in enumerate(field.tests)
        }
        text = template("smt/aws_filters.smt2.j2").render(
            fields=self._fields,
            atoms=atoms,
            passes=passes,
            fails=fails,
            absent=FieldAbsent(),
            is_unknown=lambda test: isinstance(test, UnknownTest),
        )
        self._session = open_session(DEFAULT, text, _LIMITS)

    def certain(self) -> Choice | None:
        """Return values that answer the query however the unknowns turn out, or None if there are none."""
        if (model := self._session.find("certain")) is None:
            return None
        choice: Choice = {}
        for number, field in enumerate(self._fields):
            variables = [f"v{number}_{index}" for index in range(len(field.classes))]
            choice[field.name] = tuple(field.classes[index] for index in model.true(variables))
        return choice

    def is_possible(self) -> bool:
        """Return whether any values answer the query for some outcome of the unknowns."""
        return self._session.find() is not None
