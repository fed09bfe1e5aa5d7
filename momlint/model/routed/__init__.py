"""Holds a routed topology as numbers, in the form that the graph engine and the solvers both read.

Start with `overlay`, which has the links and next hops as arrays. `queries` defines what an engine is asked and what it
answers. `budgets` has a second model, without next hops, for the engines that derive the paths themselves.
"""
