"""Searches a routed topology for violations. In a routed network, each broker has a next hop for each destination.

Start with `confirm`, which sends each query to the graph engine and has a solver confirm the answer. `context` starts
the searches as the rules need them.

    next_hops/                builds the routing tables
    graph/, deliveries        whether each message arrives
    tolerance, cases          whether a tolerated failure disconnects a route
    budgets/, timing          latency and hop budgets
    ties, uplinks/            the other paths that a router may choose
    recovery/                 colours and recovery tables
    specifications/           CTL and LTL formulas
"""
