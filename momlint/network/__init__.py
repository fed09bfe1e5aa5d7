"""The message network: the one model between the readers and the checks. It knows protocols, but no product."""
