"""Fills placeholders in the forms that Spring, Artemis and Kafka use."""

from __future__ import annotations

import re
from collections.abc import Mapping

from momlint.source.placeholders import expand

#: ``${env:NAME}``, ``${env.NAME}``, ``#{systemEnvironment['NAME']}`` and ``#{systemProperties['NAME']}``.
_LOOKUP = re.compile(r"""\$\{env(?:::?|\.)(\w+)\}|#\{\s*system(?:Environment|Properties)\[['"]([\w.-]+)['"]\]\s*\}""")
_SPRING_EXPRESSION = re.compile(r"#\{([^{}\n]{1,200})\}")
#: In Java, the default in ``${name:-1}`` is minus one.
_MINUS_ONE = re.compile(r"\$\{([\w.-]+):-1\}")
#: Limits on values that refer to other values.
_MAX_DEPTH, _MAX_LENGTH = 8, 4_000


def fill(text: str, variables: Mapping[str, str]) -> str:
    """Replace the placeholders that have values, recursively. Leave the others in a form that `unknown_names` finds."""
    for _ in range(_MAX_DEPTH):
        before = text
        text = _LOOKUP.sub(lambda match: "${" + (match[1] or match[2]) + "}", text)
        text = _MINUS_ONE.sub(lambda match: variables.get(match[1], "-1"), text)
        text = expand(_SPRING_EXPRESSION.sub(r"{{\1}}", text), variables)
        if text == before or len(text) > _MAX_LENGTH:
            break
    return text
