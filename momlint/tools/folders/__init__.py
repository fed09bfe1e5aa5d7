"""Keeps the written folder of a design, for every target of ``render``.

Start with `target`. `momlint.tools.compose` and `momlint.tools.strimzi` each print a plan as a `Printout`. `changes`
compares its items with the earlier plan of the folder. `confirming` checks the files against the design, together with
those that `owner` finds, and `folder` writes them without losing an edit. `kafka` has what both targets need of a Kafka
plan.
"""
