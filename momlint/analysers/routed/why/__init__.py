"""Find the config lines that a delivery depends on, for `momlint why` and ``check --coverage``.

Start with `answers`, which answers the query that `question` defines. `graph` and `smt` are its two engines. `coverage`
covers all deliveries at once.
"""
