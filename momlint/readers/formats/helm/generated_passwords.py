"""Replaces the passwords that a chart generates. Each run of Helm gives others, so the deployed ones are unknown."""

from __future__ import annotations

import base64
import re
from collections.abc import Collection
from typing import Final

#: An entry in the ``data`` of a Secret. Group 2 is valid Base64.
_ENTRY: Final = re.compile(
    rb'(?im)^( +[\w.-]{0,100}passwords?: *"?)((?:[a-z0-9+/]{4})+(?:[a-z0-9+/]{2}==|[a-z0-9+/]{3}=)?)(?="?$)'
)
_RANDOM: Final = re.compile(rb"[A-Za-z0-9]{10,}")
#: The products treat this as an unknown password. Unlike ``${NAME}``, it lets a script that copies it be evaluated.
_STAND_IN: Final = b"generated-placeholder"


def without_generated_passwords(output: bytes, inputs: Collection[bytes]) -> bytes:
    """Return Helm's output with a stand-in for each random-looking password that none of its `inputs` has."""

    def is_stated(text: bytes) -> bool:
        return any(text in data for data in inputs)

    def replaced(entry: re.Match[bytes]) -> bytes:
        passwords = base64.b64decode(entry[2]).split(b",")
        if not all(map(_RANDOM.fullmatch, passwords)) or any(map(is_stated, (entry[2], *passwords))):
            return entry[0]
        return entry[1] + base64.b64encode(b",".join([_STAND_IN] * len(passwords)))

    return _ENTRY.sub(replaced, output)
