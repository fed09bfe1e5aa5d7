"""Linking leaves the brokers that were read unchanged, so a hypothesis can link them again."""

from __future__ import annotations

import dataclasses

import pytest

import momlint
from momlint.model.network.export import topology_lines
from momlint.model.network.linking import link
from momlint.model.network.lowering import lower
from momlint.readers.inputs import joining
from momlint.readers.products.registry import PRODUCTS
from momlint.source.decoding import Text
from tests.support.paths import CHECKOUT, EXAMPLE_FOLDERS

FOLDERS = sorted(EXAMPLE_FOLDERS.values()) + sorted(
    folder
    for parent in ("tests/readers/products/cases", "tests/readers/inputs/repositories")
    for folder in (CHECKOUT / parent).iterdir()
    if folder.is_dir()
)


def snapshot(value, seen=()):
    """Return everything that can be reached from a value, as nested lists."""
    if isinstance(value, Text):
        return value.text  # A text fills its own caches.
    if id(value) in seen or isinstance(value, str | bytes | int | float | type(None)) or callable(value):
        return "cycle" if id(value) in seen else value
    seen = (*seen, id(value))
    if dataclasses.is_dataclass(value):
        return [snapshot(getattr(value, field.name, None), seen) for field in dataclasses.fields(value)]
    if isinstance(value, dict):
        return [snapshot(item, seen) for item in value.items()]
    if isinstance(value, list | tuple | set | frozenset):
        return [snapshot(item, seen) for item in value]
    return id(value)


def exported(network):
    return "".join(topology_lines(lower(network, in_manifest=False), "network", repr))


@pytest.mark.slow
def test_linking_changes_no_input_and_is_repeatable(monkeypatch):
    families = set()

    def link_twice(brokers, *arguments):
        before = snapshot(brokers)
        first = link(brokers, *arguments)
        assert snapshot(brokers) == before
        assert exported(link(brokers, *arguments)) == exported(first)
        families.update(first.guards)
        return first

    monkeypatch.setattr(joining, "link", link_twice)
    for folder in FOLDERS:
        report = momlint.check(str(folder), engine="graph", jobs=1)
        # A failed assertion inside a check is reported as an internal error.
        assert [finding.message for finding in report.findings if finding.code == "MOM902"] == [], folder
    assert families >= {product.family.name for product in PRODUCTS.values()}
