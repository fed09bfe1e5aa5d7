"""Plans what must exist for a topology to work: the brokers' settings of a design, and the `recovery` tables.

Start with `design`. Each product has a package, whose docstring works through an example. A plan has three readers:

- ``check`` lists the parts that a user would not write from the design's keys and the defaults.
- `momlint.tools.compose` and `momlint.tools.strimzi` print all of it as the brokers' files.
- `momlint.deployments.designs` learns from it what to expect in a deployment.

`momlint.model.facts.settings` has the names and defaults of the settings.
"""
