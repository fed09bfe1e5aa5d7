"""The stages of a bridged analysis. Start with `pipeline`, which lists them in order.

A stage takes the `BridgedContext` and the results of earlier stages, and returns a frozen result. It passes each search
to the context, which applies the time limit. A search that few topologies need is imported only for those.

Each stage's module opens with a topology and a call, which ``tests/analysers/bridged/test_stage_examples.py`` runs.
There, ``context`` holds that topology, and the other arguments are the results of the earlier stages.
"""
