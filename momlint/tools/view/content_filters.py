"""Describe the filter policies and event patterns of AWS for the labels of links."""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING

from momlint.findings.masking import mask
from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FieldAbsent,
    Keyword,
    OneOf,
    Present,
    Range,
    TextTest,
    UnknownTest,
)
from momlint.readers.products.aws.messages import field_name
from momlint.readers.products.aws.model import AwsLink

if TYPE_CHECKING:
    from momlint.model.network.model import Passage
    from momlint.readers.products.aws.filters.model import FilterCondition, Test

#: A field with several values has a line for each if they need more characters than this.
_ONE_LINE = 40


def filter_lines(passage: Passage) -> tuple[str, ...]:
    """Describe the messages that a link selects, with secrets masked. A link without a filter has no lines."""
    link = passage.selector
    if not isinstance(link, AwsLink) or link.selector is None:
        return ("unknown filter",) if passage.filter else ()
    lines: list[str] = []
    for alternatives in link.selector.pattern.filters:
        for position, conditions in enumerate(alternatives):
            alternative_lines = [line for condition in conditions for line in _lines(condition)]
            if position > 0 and alternative_lines:
                alternative_lines[0] = f"or {alternative_lines[0]}"
            lines += alternative_lines
    return tuple(map(mask, lines))


def _lines(condition: FilterCondition) -> list[str]:
    field, values = field_name(condition.field), [*map(_words, condition.tests)]
    line = f"{field}: {', '.join(values)}" if field else ", ".join(values)
    if len(line) <= _ONE_LINE or len(values) == 1:
        return [line]
    return [f"{field}: {values[0]}", *(f"or {value}" for value in values[1:])]


def _words(test: Test) -> str:
    match test:
        case TextTest():
            return "*".join(test.parts) + (" (any case)" if test.ignore_case else "")
        case Range():
            return _range(test)
        case Keyword():
            return json.dumps(test.value)
        case AnythingBut():
            return "not " + " or ".join(map(_words, test.tests))
        case OneOf():
            return ", ".join(map(_words, test.tests))
        case Present() | FieldAbsent():
            return "(present)" if isinstance(test, Present) else "(absent)"
    return "(unknown)" if isinstance(test, UnknownTest) else str(test)


def _range(test: Range) -> str:
    if test.low == test.high:
        return f"{test.low:.15g}"
    bounds = []
    if math.isfinite(test.low):
        bounds.append(f"{'≥' if test.includes_low else '>'} {test.low:.15g}")
    if math.isfinite(test.high):
        bounds.append(f"{'≤' if test.includes_high else '<'} {test.high:.15g}")
    return " and ".join(bounds) or "(any number)"
