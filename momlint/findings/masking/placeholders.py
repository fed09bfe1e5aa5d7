"""Replace secrets with placeholders that can be restored, for text that the user edits and saves."""

from __future__ import annotations

import os
import re

from momlint.findings.masking.text import find_secrets, substitute


class Placeholders:
    """The secrets of one editing session. Each has a random placeholder that reveals nothing about its value."""

    def __init__(self) -> None:
        self._by_secret: dict[str, str] = {}
        self._by_placeholder: dict[str, str] = {}

    def hide(self, text: str) -> str:
        """Replace each secret in `text` with its placeholder. Line numbers do not change."""
        return substitute(text, find_secrets(text), self._placeholder)

    def restore(self, text: str) -> str:
        """Replace each placeholder in `text` with its secret."""
        return re.sub(r"\*\*\*[0-9a-f]{12}\*\*\*", lambda match: self._by_placeholder.get(match[0], match[0]), text)

    def _placeholder(self, secret: str) -> str:
        if secret not in self._by_secret:
            placeholder = self._by_secret[secret] = f"***{os.urandom(6).hex()}***"
            self._by_placeholder[placeholder] = secret
        return self._by_secret[secret]
