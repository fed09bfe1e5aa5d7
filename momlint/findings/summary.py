"""Defines the counts of a report."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True)
class Summary:
    """The ``summary`` of the JSON report.

    `properties` counts the checked properties of publish/subscribe clients. The JSON omits it if it is 0.
    """

    files: int = 0
    brokers: int = 0
    links: int = 0
    colours: int = 0
    topics: int = 0
    pairs: int = 0
    errors: int = 0
    warnings: int = 0
    notes: int = 0
    undecided: int = 0
    properties: int = 0
    deployments: int = 0
    #: Whether all input that could affect routing was read.
    complete: bool = True
