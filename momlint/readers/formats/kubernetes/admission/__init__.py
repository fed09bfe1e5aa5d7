"""Decides whether the API server accepts the fields on which a proof relies.

Start with `review`. ``fields.toml`` lists those fields, `shapes` checks each on its own, and `relations` compares them.
`refusals` words a refusal, also for custom resources.
"""
