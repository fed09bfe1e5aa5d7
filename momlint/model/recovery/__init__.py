"""Reads recovery tables: next hops that are calculated in advance for each colour (failure scenario).

Start with `read`, which reads `csv` or `parquet` and adds the rows to a topology. `defaults` condenses and expands
tables, and `momlint.plan.recovery` computes them.

No module expands the tables to colours × brokers² entries. This module imports nothing, so a check loads numpy and
pyarrow only if it needs them.
"""
