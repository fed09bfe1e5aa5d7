"""Finds the required deliveries, loops and duplicates that a failure changes in a bridged topology.

Read `survival` first. It checks one scenario, and `exemptions` says which routes that scenario need not deliver.
`colours`, `tolerated_failures` and `single_failures` select the scenarios that need that search. `screening`,
`solver_goals` and `solver_graphs` build the solver's queries for them.
"""
