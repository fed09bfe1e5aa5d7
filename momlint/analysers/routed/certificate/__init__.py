"""Create and verify certificates: proofs of a passing check that a small independent program can confirm.

`make` builds the record for a topology, and `form` defines the file format. `accept` reads a certificate and the files
that it names. `verify` checks the claims and explains why they prove delivery. This module imports none of them, so the
checker can be loaded on its own.
"""

from __future__ import annotations

__all__: list[str] = []
