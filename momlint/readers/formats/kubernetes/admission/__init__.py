"""Decides whether the API server accepts the fields on which a proof relies.

Start with `review`, which checks the fields that ``fields.toml`` lists. `brokers` records the result for each broker.
`refusals` words a refusal, also for custom resources.
"""
