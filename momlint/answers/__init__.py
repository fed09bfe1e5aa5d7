"""Answers what happens to a route or a message, for ``trace``, ``why``, ``diff``, ``view`` and the editors.

Start with `records`, which defines the questions and their answers. `routed` and `bridged` implement them with the
searches of ``check``. The commands only format an answer.

The two searches stay separate, because arrays suit routed topologies and bit sets suit bridged ones. ``check`` keeps
its reductions, and asks for no single route. ``tests/reference/test_answers.py`` compares it with the answers.
"""
