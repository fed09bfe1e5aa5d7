"""Answer what happens to a route of a routed topology, for the commands. Start with `routes`.

`table` holds the next hops of the routes that a command asks about, and `walks` follows one message through them.
`tallies` counts many routes at once. `scenarios` lists the failures, and `distribution` covers competing subscribers.
"""
