"""Lists the settings that the proof of a bridged topology needs. `checks.needed_settings` calls them.

`momlint.model.facts.product_settings` has their names and defaults. These modules find the value that a design needs,
and the brokers, links and topics that need it.
"""
