"""Plans recovery tables: next hops that are calculated in advance for each colour (failure scenario).

`tables` computes them, and `write` prints them. `momlint.model.recovery` reads them back.
"""
