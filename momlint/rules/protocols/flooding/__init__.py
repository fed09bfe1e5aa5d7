"""Checks that the recovery protocol makes brokers agree on a colour although messages are delayed or lost (MOM410).

The check is bounded in the numbers of brokers, failures and lost messages. Start with `model`. `explore` and `smt` are
the two engines, and `replay` validates their counterexamples. `rules` runs them, and builds the finding.
"""
