"""Finds the changed line that causes a finding, by undoing changed lines. Start with `check`.

The search knows no format. Each trial reads and checks the topology file or deployment again, with other texts.

1. `suspects` ranks the hunks of the change by what the findings say.
2. `forgotten` finds the lines that a rename has missed.
3. `search` tries those lines, then single hunks, and then a few pairs.
4. `wording` gives the findings that a trial removes one `momlint.findings.root_causes.RootCause`.

No finding changes its identity or its location.
"""
