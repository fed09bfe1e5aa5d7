"""Traces message flow in bridged topologies, for ``trace``, ``why``, ``diff`` and ``inspect``.

Start with `momlint.tools.flow.message`, which follows one message. `momlint.tools.flow.spread` does the same for all
topics. `client_topics` and `receivers` extend these results to client applications.
"""
