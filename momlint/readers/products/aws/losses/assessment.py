"""The result of checking one condition of a link."""

from __future__ import annotations

from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.findings.verdict import Condition
from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.existence import entails
from momlint.source.values import Scalar


class Assessment(NamedTuple):
    """Whether a link meets a condition. `why` is a clause, and `at` locates the deciding setting.

    A broken condition always has a `fault`. An unknown condition has one if a mistake causes it, such as two
    declarations of which AWS keeps only one.
    """

    condition: Condition
    verdict: Verdict
    at: Scalar
    why: str
    fault: Problem | None = None


def go_together(doubt: str, other: str) -> bool:
    """Return whether one of two conditional resources exists only if the other does, so that a clash is certain."""
    return entails(doubt, [other]) or entails(other, [doubt])


def fault_at(at: Scalar, code: str, message: str, advice: str, *related: tuple[Scalar, str]) -> Problem:
    """Return a finding. `related` holds its other source locations, each with a label."""
    places = tuple(Related(place.source.file, place.span, label) for place, label in related)
    return Problem(code, at.span, message, help=advice, related=places, file=at.source.file)


def refusal(at: Scalar, what: str, why: str, advice: str, *related: tuple[Scalar, str]) -> Assessment:
    """Return the assessment of a link that never starts, because AWS refuses to deploy `what`."""
    message = phrase("aws-deployment-refused", what=what, why=why)
    return Assessment(
        Condition.START, verdict=False, at=at, why=why, fault=fault_at(at, "MOM808", message, advice, *related)
    )
