"""The parts of the comparison that only one product has. Each module is named after its ``routing.product``.

A module has three functions:

- ``differences(sides)`` yields the differences that the shared comparison cannot find.
- ``unconfirmed(sides, settings)`` gets what the design alone lists under ``You must set``. It yields the settings that
  the files do not show, without the names for which they do. It omits a setting only if the files have it, or if a
  check reports every line that contradicts it.
- ``other_values(sides)`` returns a function that finds the lines which give such a setting another value.
"""
