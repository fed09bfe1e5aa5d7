"""Defines the record that ``momlint plan`` leaves in a topology."""

from __future__ import annotations

from dataclasses import dataclass

from momlint.findings import Place


@dataclass(frozen=True, slots=True)
class PlanRecord:
    """The content of ``failures.planned``, and the location of the recovery `tables` that it describes."""

    network: str
    scenarios: frozenset[str]
    tables: Place
