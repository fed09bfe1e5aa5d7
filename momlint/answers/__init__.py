"""Answers what happens to a route or a message, for ``trace``, ``why``, ``diff``, ``view`` and the editors.

Start with `records`, which defines the questions and their answers. `routed` and `bridged` implement them with the
searches of ``check``. The commands only format an answer.
"""
