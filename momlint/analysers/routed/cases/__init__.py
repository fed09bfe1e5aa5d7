"""Decide the tolerated failures of a route by cases, without listing the failures.

Start with `search`, which turns paths into a case. `paths` finds those paths. `cuts` decides many routes.
`momlint.analysers.routed.failover` selects the failures that break ``takeover``, and
`momlint.analysers.routed.budgets.length_cases` bounds latency and hops.
`momlint.analysers.routed.smt.cases` lets a solver check each proof.
"""
