"""The built-in rules for routed topologies, and the optional report sections.

Each ``find_*`` module implements one rule as ``find(context) -> Iterator[Draft]``. Start with `find_black_hole`.
`explain_transients` and `report_availability` build report sections.

A check is a pure function that uses no files, output or solver objects. `CheckContext` computes shared results lazily
and caches them, so an unselected check costs nothing.
"""
