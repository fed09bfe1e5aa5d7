"""Check ``uplinks: one``, under which a route must hold over each working uplink of its two ends.

The overlay holds the path over one choice of uplinks, and the other rules check that. This package adds the others.
Start with `network`. `search` finds the faults in all scenarios for ``check``, and `routes` and `faults` serve the
other commands. `walks` also follows ties and failover, for specifications and custom rules.
"""
