"""Checks three protocols. Each checker has its own model, searches and rules.

- `sites`: the order and delivery of events in a tree of sites, during failovers.
- `clients`: safety properties of any number of publish/subscribe clients of one broker.
- `flooding`: whether the brokers agree on a colour after a failure.

In each folder, start with `model`. `rules` words the findings, and `replay` validates each counterexample.
"""
