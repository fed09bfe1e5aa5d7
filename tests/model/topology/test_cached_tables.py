"""Tests that the tables of a parsed file are reused when it is loaded again."""

from __future__ import annotations

from momlint.base.access import Access
from momlint.model.topology.load import LoadedTopology, load_source
from momlint.source import Source, read_source

TEXT = """\
momlint: 1
brokers:
  a:
  b:
  c:
  file:
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [c, a]}
routing:
  protocol: tables
  tables:
    a: {b: [b, c]}
    b: {a: [a], c: [c]}
failures:
  colours:
    x: [a--b]
    y: [b--c]
  recovery:
    a:
      - {to: b, via: c, colours: [x]}
      - {to: c, via: b, except: [x, y]}
    b: &rows
      - {to: c, via: a, colours: [y]}
    c:
      - {to: a, via: b, colours: []}
    file:
      - {to: a, via: b, colours: [x]}
"""


def loaded(source: Source) -> LoadedTopology:
    (found,) = load_source(source, access=Access(None))
    return found


def test_unchanged_recovery_routes_are_reused() -> None:
    source = read_source(TEXT.replace("&rows", "").encode(), "a.yaml")
    first = loaded(source).topology
    second = loaded(source).topology
    assert first is not None
    assert second is not None
    assert first.recovery_rows
    assert second.recovery_rows
    same = [row is other for row, other in zip(first.recovery_rows, second.recovery_rows, strict=True)]
    # The table of the broker named `file` is never cached.
    assert same == [True, True, True, True, False]
