"""Marks the values of a Kubernetes Secret as credentials, whatever their keys."""

from __future__ import annotations

import re

from momlint.source.credentials import mark, mark_written
from momlint.source.values import Scalar, Table

#: A broker's configuration and a URL stay visible, because findings point into them. Patterns mask their secrets.
_CONFIG_KEY = re.compile(r".*\.(?:conf|config|cfg|hocon|json|properties|sh|toml|xml|ya?ml)")
_URL = re.compile(r"\w{1,20}://\S*")


def mark_secret(body: Table) -> None:
    """Mark the values of ``stringData``. Skip a block or a whole file, which shares no line with other text."""
    values = body.get("stringData")
    if not isinstance(values, Table):
        return
    for key, scalar in values.items():
        if not isinstance(scalar, Scalar) or _CONFIG_KEY.fullmatch(key) or _URL.fullmatch(scalar.value):
            continue
        text = scalar.source.text
        is_document = text.text.startswith(("|", ">"), scalar.start) or scalar.value == text.text
        if not (is_document or scalar.unset or mark_written(scalar.value, text, scalar.start, scalar.end)):
            mark(text, scalar.start, scalar.end)
