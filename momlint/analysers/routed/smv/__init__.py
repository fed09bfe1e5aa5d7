"""Exports a broker network as NuSMV models and uses NuSMV, if installed, as an independent engine.

`render_overlay`, `render_addresses` and `render_takeover` return model text, with names from
`momlint.analysers.routed.specs.names_of`. `SmvEngine.decide` returns the verdict on a query.
"""

from __future__ import annotations

from momlint.analysers.routed.smv.engine import SmvEngine
from momlint.analysers.routed.smv.models import OwnSpec, render_addresses, render_overlay, render_takeover
from momlint.solving.limits import GaveUp
from momlint.solving.nusmv import Checked, Counterexample, find_nusmv, parse_answers, run

__all__ = [
    "Checked",
    "Counterexample",
    "GaveUp",
    "OwnSpec",
    "SmvEngine",
    "find_nusmv",
    "parse_answers",
    "render_addresses",
    "render_overlay",
    "render_takeover",
    "run",
]
