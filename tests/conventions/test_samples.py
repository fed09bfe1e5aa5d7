"""CI runs a sample of a costly table, and the stage release runs the rest."""

from itertools import product

from tests.support.budget import sample_of

CASES = [f"{engine}-{form}" for engine, form in product(["graph", "smt", "smv"], ["text", "json", "sarif"])]


def test_a_sample_of_a_cross_product_has_each_variant():
    words = [word for case in sample_of(CASES, 3) for word in case.split("-")]
    assert sorted(words) == ["graph", "json", "sarif", "smt", "smv", "text"]


def test_a_sample_does_not_depend_on_the_order_of_the_cases():
    assert sample_of(CASES, 4) == sample_of(CASES[::-1], 4)


def test_a_short_table_runs_whole():
    assert sample_of(CASES, 20) == set(CASES)
