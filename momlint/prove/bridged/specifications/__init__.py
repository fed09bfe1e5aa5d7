"""Checks CTL and LTL specifications on a bridged topology.

Read `checking` first. `paths` builds the transition systems, and `export` writes them for NuSMV or an SMT solver.
"""
