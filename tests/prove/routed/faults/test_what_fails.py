"""Test the errors reported for static routes, budgets and non-transit brokers under failures."""

from __future__ import annotations

import re

import pytest

from momlint.checking import Options, lint_bytes, merge
from tests.support.verdicts import verdict_text

SQUARE = """
momlint: 1
brokers: {leaf: , border: , other: , ext: }
links:
  - {between: [leaf, border]}
  - {between: [border, ext]}
  - {between: [leaf, other]}
  - {between: [other, ext]}
topics: {egress: {publishers: [leaf], subscribers: [ext]}}
routing:
  tables: {leaf: {border: [ext]}}
"""
TRIANGLE = """
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b], latency_ms: 1}
  - {between: [b, c], latency_ms: 100}
  - {between: [a, c], latency_ms: 100}
"""
STUB = """
momlint: 1
brokers: {hub-1: , hub-2: , edge: {transit: false}}
links:
  - {between: [hub-1, hub-2]}
  - {between: [edge, hub-1]}
  - {between: [edge, hub-2]}
"""
TABLES = "routing: {protocol: tables, tables: {a: {b: [b]}}}\n"
# A static route sends from a to b via c. Two parallel links join c and b.
WITHDRAWN = """
momlint: 1
brokers: {a: , b: , c: }
links:
  - {between: [a, b]}
  - {id: up, between: [b, c]}
  - {id: down, between: [b, c]}
  - {between: [a, c]}
topics: {t: {publishers: [a], subscribers: [b]}}
routing:
  after_failure: keep
  static_rows: withdraw
  tables: {a: {c: [b]}}
"""
# Two parallel links. If the fast one fails, latency rises from 1 ms to 20 ms.
TWO_CABLES = """
momlint: 1
brokers: {a: , b: }
links:
  - {id: quick, between: [a, b], cost: 1, latency_ms: 1}
  - {id: slow, between: [a, b], cost: 2, latency_ms: 20}
topics: {t: {publishers: [a], subscribers: [b], max_latency_ms: 10}}
"""
A_TO_B = "topics: {t: {publishers: [a], subscribers: [b]}}\n"


def errors(text: str, engine: str = "auto") -> list[str]:
    """Return the sorted error codes, including duplicates."""
    report = merge([lint_bytes(text.encode(), "estate.yaml", Options(engine=engine))], Options())  # type: ignore[arg-type]
    return sorted(finding.code for finding in report.findings if finding.severity.value == "error")


@pytest.mark.parametrize("engine", ["auto", "graph"])
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        # A static route loops when a downstream link fails.
        (SQUARE + "failures: {colours: {well: [], up: [border--ext]}}", ["MOM302"]),
        # A static route keeps using its failed link unless it is withdrawn.
        (SQUARE + "failures: {colours: {well: [], down: [leaf--border]}}", ["MOM303"]),
        (SQUARE + "  static_rows: withdraw\nfailures: {colours: {well: [], down: [leaf--border]}}", []),
        # Static tables give one MOM502, whether `tolerate` or a colour declares the failure.
        (TRIANGLE + A_TO_B + TABLES + "failures: {tolerate: {links: 1}}", ["MOM502"]),
        (TRIANGLE + A_TO_B + TABLES + "failures: {colours: {well: [], x: [a--b]}}", ["MOM502"]),
        (
            TRIANGLE + A_TO_B + TABLES + "failures: {tolerate: {links: 1}, colours: {w: [], x: [a--b]}}",
            ["MOM402", "MOM502"],
        ),
        # The route is withdrawn while its link is down, so a sends directly to b.
        (WITHDRAWN + "failures: {tolerate: {links: 1}}", []),
        (WITHDRAWN + "failures: {colours: {well: [], x: [a--c]}}", []),
        # The route is also withdrawn while its next hop is down.
        (WITHDRAWN + "failures: {tolerate: {brokers: 1}}", []),
        # Losing both links of a isolates it. Losing both b–c links leaves the route active but useless.
        (WITHDRAWN + "failures: {tolerate: {links: 2}}", ["MOM502", "MOM502"]),
        # `after_failure: heal` recomputes the tables.
        (
            TRIANGLE + A_TO_B + "routing: {protocol: tables, after_failure: heal, tables: {a: {b: [b]}}}\n"
            "failures: {colours: {well: [], x: [a--b]}}",
            [],
        ),
        # An unchanged next hop uses the slower parallel link.
        (TWO_CABLES + TABLES + "failures: {tolerate: {links: 1}}", ["MOM601"]),
        (TWO_CABLES + "routing: {after_failure: keep}\nfailures: {tolerate: {links: 1}}", ["MOM601"]),
        (TWO_CABLES + "failures: {tolerate: {links: 1}}", ["MOM601"]),
        (TWO_CABLES + TABLES + "failures: {colours: {well: [], x: [quick]}}", ["MOM601"]),
        (TWO_CABLES + TABLES + "failures: {colours: {well: [], x: [slow]}}", []),
        (
            TWO_CABLES + "groups: {duct: [quick]}\n" + TABLES + "failures: {tolerate: {groups: 1}}",
            ["MOM601"],
        ),
        # Budgets apply under tolerated failures: a → c → b takes two hops and 200 ms.
        (
            TRIANGLE + "topics: {t: {publishers: [a], subscribers: [b], max_hops: 1, max_latency_ms: 50}}\n"
            "failures: {tolerate: {links: 1}}",
            ["MOM601", "MOM602"],
        ),
        # The edge broker has two uplinks but does not forward.
        (
            STUB + "topics: {t: {publishers: [hub-1], subscribers: [hub-2]}}\nfailures: {tolerate: {links: 1}}",
            ["MOM502"],
        ),
        (
            STUB + "topics: {t: {publishers: [edge], subscribers: [hub-2]}}\nfailures: {tolerate: {links: 1}}",
            [],
        ),
    ],
)
def test_failures_give_the_expected_errors(text: str, expected: list[str], engine: str) -> None:
    """The expected errors follow from the documented failure semantics."""
    assert errors(text, engine) == expected


RECOVERY = """
  recovery:
    a: [{to: b, via: b, colours: [w]}, {to: b, via: c, colours: [x]}]
    c: [{to: b, via: b, colours: [x]}]
"""


@pytest.mark.parametrize(
    ("text", "assumed"),
    [
        # By default, static tables are kept and computed next hops are recomputed.
        (TABLES + "failures: {tolerate: {links: 1}}", "keep"),
        (TABLES + "failures: {colours: {well: [], x: [b--c]}}", "keep"),
        ("failures: {tolerate: {links: 1}}", "heal"),
        ("routing: {after_failure: keep}\nfailures: {tolerate: {links: 1}}", "keep"),
        (
            "routing: {protocol: tables, after_failure: heal, tables: {a: {b: [b]}}}\nfailures: {tolerate: {links: 1}}",
            "heal",
        ),
        # No mode is assumed without failures or with recovery tables.
        (TABLES, None),
        (TABLES + "failures: {tolerate: none}", None),
        ("failures: {colours: {well: []}}", None),
        ("failures:\n  colours: {w: [], x: [a--b]}" + RECOVERY, None),
    ],
)
def test_summary_states_the_assumed_after_failure_mode(text: str, assumed: str | None) -> None:
    options = Options(engine="graph")
    report = merge([lint_bytes((TRIANGLE + A_TO_B + text).encode(), "estate.yaml", options)], options)
    said = re.findall(r"\n  Brokers (compute new|keep) ", verdict_text(report))
    assert said == ([] if assumed is None else [assumed.replace("heal", "compute new")])


def test_route_through_a_non_transit_broker_is_reported() -> None:
    """A route to the non-transit broker is valid, but a route through it is MOM304."""
    text = STUB + "topics: {t: {publishers: [hub-1], subscribers: [hub-2, edge]}}\n"
    assert errors(text + "routing: {protocol: tables, tables: {hub-1: {edge: [edge], hub-2: [hub-2]}}}") == []
    assert errors(
        text + "routing: {protocol: tables, tables: {hub-1: {edge: [edge, hub-2]}, edge: {hub-2: [hub-2]}}}"
    ) == ["MOM304"]
