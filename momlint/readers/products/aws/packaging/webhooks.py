"""Keeps the keys in the URL of an HTTP subscription out of names and excerpts."""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.source.credentials import mark_value
from momlint.source.decoding import Text

#: Matches a URL after its scheme. In ``https://example.com/hook?key=1``, the groups are ``example.com`` and
#: ``hook?key=1``.
_AFTER_HOST = re.compile(r"(?<=://)([^/?\s]*+)[/?](\S*+)")
#: A part of a path or query that is too long for a word, or that mixes letters and digits.
_KEY = re.compile(r"[\w+%-]{16,}+|(?=[\w+%-]*?\d)(?=[\w+%-]*?[^\W\d])[\w+%-]{6,}+")


def mark_webhook(url: str, texts: Iterable[Text]) -> None:
    """Mark the path and query of a URL as a credential, and also each key in them, which a variable may supply."""
    match = _AFTER_HOST.search(url)
    if match is None:
        return
    texts = list(texts)
    known = re.sub(r"\$\{[^{}]*\}", " ", match[2])
    secrets = _KEY.findall(known)
    if re.search(r"[/?=]", match[2]):
        secrets.append(match[2])
    for secret in secrets:
        mark_value(secret, texts)


def without_paths(name: str) -> str:
    """Cut each URL in a name after its host. A URL is part of a name if it is a key of ``for_each``."""
    return _AFTER_HOST.sub(r"\1", name)
