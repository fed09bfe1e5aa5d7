"""Tests that sharing the values of paths with the same labels changes no result."""

from itertools import permutations

import pytest

from momlint.model.formulas.syntax import BooleanOperation, Not, TemporalOperation, VariableIn
from momlint.prove.routed.specifications.traces import Lasso, PathValues

AT_0 = VariableIn("loc", frozenset({0}))
AT_0_OR_1 = VariableIn("loc", frozenset({0, 1}))
FORMULAS = {
    "avoids": TemporalOperation("AG", Not(AT_0)),
    "second hop": TemporalOperation("AX", TemporalOperation("AX", AT_0_OR_1)),
    "returns": TemporalOperation("G", TemporalOperation("F", AT_0)),
    "until": TemporalOperation("U", AT_0, BooleanOperation("xor", AT_0, AT_0_OR_1)),
}


def all_paths():
    """Yield each path among five brokers that ends, and each that returns to one of its brokers."""
    for length in range(1, 5):
        for path in permutations(range(5), length):
            yield path
            for repeated in path[:-1]:
                yield (*path, repeated)


@pytest.mark.every_case
@pytest.mark.parametrize("name", FORMULAS)
def test_each_path_has_the_value_of_its_own_evaluation(name):
    formula = FORMULAS[name]
    values = PathValues(formula)
    for path in all_paths():
        expected = Lasso.of(path).holds(formula, 0)
        assert values.holds(path) == expected, path
        assert expected or not values.holds_on_all(path), path
