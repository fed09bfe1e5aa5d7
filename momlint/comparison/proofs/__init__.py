"""Fails a change that loses the proof of a topology file. Start with `check`.

1. `check` checks the same topology file in the base, with the settings of the base.
2. `verdicts` compares the two verdicts, and `routes` each required route.
3. `check` then makes errors of the findings that withhold the proof.
4. `suppressions` finds the faults that have grown under an old comment or ``ignore`` entry.
"""
