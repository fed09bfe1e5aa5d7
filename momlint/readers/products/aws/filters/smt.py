"""Asks z3 for the values of a message that passes some patterns and fails others.

A *class* is a set of values that a field's tests treat alike. The Boolean ``vN_I`` means that field N has a value of
its class I. `atoms` gives test I of field N the suffix ``N_I``. An *unknown* is a test that momlint cannot evaluate.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from momlint.base.rendering import template
from momlint.readers.products.aws.filters.fields import Choice, MessageField
from momlint.readers.products.aws.filters.model import FieldAbsent, MessagePattern, UnknownTest
from momlint.solvers.choose import DEFAULT, open_session
from momlint.solvers.sessions import SolverLimits

#: A limit on steps, unlike one on time, gives the same answer on every machine.
_LIMITS = SolverLimits(rlimit=20_000_000)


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
