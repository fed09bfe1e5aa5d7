"""Find the longest path that a budgeted route may take, if brokers may break ties between equal paths in any way.

Start with `model`, which states the links, routes and budgets in exact integers. If brokers compute shortest paths
after each failure, `search` measures each route by itself. Otherwise `paths` searches the colours of an overlay.
`momlint.analysers.routed.smt.budgets` gives the same model to a solver.
"""
