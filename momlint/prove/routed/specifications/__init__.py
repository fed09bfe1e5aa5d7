"""Checks the CTL and LTL specifications of a routed topology without a solver. Start with `checking`."""
