"""Records and checks the invariants that prove client properties.

The checker shares no code with the search. `violation` returns the proof obligation that an invariant fails, or None if
the invariant is a valid proof.
"""

from __future__ import annotations

from momlint.analysers.clients.certificate.check import violation
from momlint.analysers.clients.certificate.invariant import Excluded, Invariant

__all__ = ["Excluded", "Invariant", "violation"]
