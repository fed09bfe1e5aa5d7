"""Classifies why a link could not be fully checked, so that reports can count the unchecked links by reason."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from momlint.base.faults import fault_of
from momlint.base.phrasing import fields_of
from momlint.findings import Problem
from momlint.findings.verdict import Omission
from momlint.readers.products.aws.judging import Judgement
from momlint.readers.products.aws.model import Entity

#: Matches a destination of unknown type: a value that is not an attribute of a resource, or that comes from a lookup.
#: In a template, only its name distinguishes a parameter from a resource.
_OUTSIDE_VALUE: Final = re.compile(
    r"\$\{(?:(?![^}]*(?:\baws_\w+\.|\.Arn\}))[a-z]|[^}]*(?:ssm_parameter|cloudformation_|Import)|[\w-]+(?:Arn|ARN)\})"
)


def omission_of(judgement: Judgement, problems: Sequence[Problem], *, is_filter_unknown: bool) -> Omission | None:
    """Return why a link with these findings is not covered. Return None if it was found sound or faulty."""
    link = judgement.link
    if any(problem.code != "MOM816" for problem in problems):
        return None
    if link.unknown:
        return Omission.UNKNOWN_VALUE
    if not judgement.is_judged:
        is_other_type = link.target.kind == "endpoint" and not _OUTSIDE_VALUE.match(link.target.arn)
        return Omission.UNCHECKED_TARGET_TYPE if is_other_type else Omission.EXTERNAL_DESTINATION
    if not problems:
        return None
    for problem in problems:
        why = fields_of(problem.message).get("why", "")
        if omission := fault_of(why).omission:
            return Omission(omission)
    if judgement.is_admission_unknown:
        return Omission.UNKNOWN_POLICY
    return Omission.UNKNOWN_FILTER if is_filter_unknown else Omission.UNKNOWN_VALUE


def is_declared(entity: Entity) -> bool:
    """Return whether the deployment declares an entity. Every account has a default bus, which no file declares."""
    return not entity.is_external or entity.title == "bus/default"
