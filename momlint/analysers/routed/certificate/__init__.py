"""Create and verify certificates: proofs of a passing check that a small independent program can confirm.

Start with `verify`, which checks the claims and explains why they prove delivery. `given` extracts its input from a
topology. `form` defines the file format, `make` builds the record for a topology, and `claims` checks a whole record.
This module imports none of them, so the checker can be loaded on its own.

A certificate proves delivery. It also claims that the paths are shortest, and that ties follow the order of
``brokers``, if that holds for every broker in every scenario. With ``after_failure: heal``, these two claims about
tables concern only normal operation. The checker refuses ambiguous rows.
"""

from __future__ import annotations

__all__: list[str] = []
