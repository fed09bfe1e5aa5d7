"""Finds the changed line that causes a finding, by undoing changed lines. Start with `check`.

The search knows no format. Each trial reads and checks the topology file or deployment again, with other texts.

1. `subjects` finds the files that a faulty unit reads in either revision.
2. `suspects` ranks their hunks by what the findings say, and `forgotten` finds the lines that a rename has missed.
3. `search` tries those lines, then single hunks, and then a few pairs.
4. `wording` gives the findings that a trial removes one root cause. `quoting` keeps secrets out of it.

No finding changes its identity or its location.
"""
