"""Decides whether a store accepts writes while members of its cluster have failed, and whether it survives a restart.

A store is a queue, stream or topic that a cluster replicates. This package knows nothing about routing. Start with
`outages`.

- Copies may be on any member that can hold them. Files seldom place them, and a rebalance moves them.
- A restart that empties a backlog acts like an outage of its link, so the check of ``durable`` serves both.
- A store without a requirement gets a warning only if the files contradict themselves. Few copies can be deliberate, so
  they get a note.
- Input that only describes stores cannot hide a loop, so a gap in it counts only if delivery is required.
"""
