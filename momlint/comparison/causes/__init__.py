"""Finds the changed line that causes a finding, by undoing changed lines. Start with `check`.

The search knows no format. Each trial reads and checks the topology file or deployment again, with other texts.

1. `units` finds the files that a faulty unit reads in either revision.
2. `search` ranks their hunks, and tries them.
3. `check` gives the findings that a trial removes one root cause. `undoing` words its advice without secrets.

No finding changes its identity or its location.

If undoing one line removes the findings, their block is there and advises undoing it. If a missed rename removes them,
it is at the missed line. A line that adds required routes or a service is only shown, and the block keeps its own
advice. If only a pair of lines works, or nothing does, the block stays at the finding and shows any such pair.

A deployment or topology file gets up to 24 trials, or 8 if Helm or Kustomize renders it. A run searches five of them,
and its trials read about 1 MB in all. Each search gets at least 3 trials. No trial restores a deleted file, the
settings file or a ``--var-file``.
"""
