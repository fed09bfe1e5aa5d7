"""Fails a change that loses the proof of a topology file. Start with `check`.

1. `former` checks the same topology file in the base, with the settings of the base.
2. `losses` compares the two verdicts.
3. `gaps` sets aside the gaps in parts that the change only adds, such as another chart.
4. `routes` compares each required route, and `route_findings` chooses the finding for each lost one.
5. `check` makes errors of the findings that withhold the proof.
6. `suppressions` finds the faults that have grown under an old comment or ``ignore`` entry.
"""
