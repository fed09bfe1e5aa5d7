"""Words the findings about a routed topology.

Start with `stages`, which runs the rules. `checks` names the function of each rule, and `deliveries` has the main ones.
"""
