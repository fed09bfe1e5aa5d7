"""Turns the violations that `momlint.prove` finds into findings, with help and repairs.

Start with `analysers`, which selects the rules for a topology. `routed` and `bridged` have those of the two routing
models, and `protocols` the bounded checkers of sites, clients and flooding. The other modules serve both models.
"""
