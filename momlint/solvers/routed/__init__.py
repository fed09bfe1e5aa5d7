"""Decides the queries about a routed topology with an SMT solver or NuSMV.

Start with `scripts`, which explains the main encoding. `engine` runs the scripts and builds the verdict, `traps` lists
the failed deliveries, and `witnesses` confirms large queries. `smv` is the separate engine for NuSMV. Importing this
package does not import z3, pysmt or jinja2.
"""

from momlint.solvers.routed.engine import SmtEngine, expected_seconds, expected_survey_seconds
from momlint.solvers.routed.scripts import render

__all__ = [
    "SmtEngine",
    "expected_seconds",
    "expected_survey_seconds",
    "render",
]
