"""Finds what a new version of a topology no longer promises, for ``diff`` and ``check --base``.

Start with `weakening`. It compares resolved topologies, so the form of the files does not matter. `routes` compares
the requirements, and `failures` the failures that they must survive. The old brokers first get their new names. `check`
reports the result as MOM857, and `leaks` makes it an error if a topic now arrives where ``never`` forbade it.

``check`` puts the note at the edit that weakens the promise, such as a selector, a tag, a cell of a sheet or a host of
an inventory. It finds that edit by undoing changed lines, in at most 24 trials. If no trial restores the promise, the
note stays at the entry, as it does in ``diff``. A comment accepts the note at either place.

These changes give no note:

- You reorder, split, merge or move entries.
- You rename a broker everywhere, also in the topics that contain its name. A new broker counts as the old one if it has
  most of its links, with the same latencies.
- You rewrite a specification so that it implies the old one by its structure. For example, you reorder ``&`` or ``|``,
  require a further condition, or replace ``AF`` with ``AG``. Other equivalent formulas get the note.

momlint does not compare a section with an error, or ``message``.
"""
