"""Tests the cache of parsed files."""

from momlint.source.reader import Readings

DATA = b"momlint: 1\nbrokers: [a, b]\n"


def test_an_unchanged_file_is_reused_until_others_displace_it():
    readings = Readings(most=3 * len(DATA))
    first = readings(DATA, "a.yaml")
    assert readings(DATA, "a.yaml") is first
    assert [problem.code for problem in readings(DATA + b"x: [", "b.yaml").problems] == ["MOM101"]
    assert not readings(DATA, "b.yaml").problems
    for name in ("c.yaml", "d.yaml"):
        readings(DATA, name)
    assert readings(DATA, "d.yaml") is readings(DATA, "d.yaml")
    assert readings(DATA, "a.yaml") is not first
