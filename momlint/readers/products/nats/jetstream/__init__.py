"""Models JetStream. A stream is a node inside its server, and sources, mirrors and republishing are routes.

Start with `routes`, which adds the nodes and routes. It uses `placement` to find the account of each stream, and
`refusals` to drop the streams that a server refuses. `clusters` describes the replication of streams.
"""
