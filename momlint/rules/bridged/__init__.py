"""Runs the searches of a bridged topology, and words their violations as findings.

Start with `stages`, which lists the stages in order. A stage takes the `BridgedContext` and the results of earlier
stages, and returns a frozen result. It passes each search to the context, which applies the time limit. A search that
few topologies need is imported only for those. `proof` adds up the conclusions of all stages.

Each stage's module opens with a topology and a call, which ``tests/prove/bridged/test_stage_examples.py`` runs. There,
``context`` holds that topology, and the other arguments are the results of the earlier stages.
"""
