"""Decide routing queries with an SMT solver by searching for traps.

Start with `engine`, which builds the verdict. ``templates/smt/`` holds the encodings, and `encode` and `entries`
supply their data. `solve` enumerates the failed deliveries, `cutsets` answers fault-tolerance queries, and `witnessed`
confirms large queries. Importing this package does not import z3, pysmt or jinja2.
"""

from momlint.solvers.routed.engine import SmtEngine, expected_seconds, expected_survey_seconds
from momlint.solvers.routed.scripts import render

__all__ = [
    "SmtEngine",
    "expected_seconds",
    "expected_survey_seconds",
    "render",
]
