"""Parses the arguments of ``artemis create``."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from momlint.source.template_variables import PLACEHOLDER

#: The options that add a cluster connection.
CLUSTERED: Final = re.compile(r"--(?:clustered|static-?[cC]luster|replicated|shared-store)\b")
#: The options without a value.
_SWITCH: Final = re.compile(
    r"no-.*|clustered|replicated|shared-store|backup|failover-on-shutdown|force|silent|verbose|help|allow-anonymous"
    r"|require-login|relax-jolokia|use-client-auth|paging|blocking|auto(?:create|delete)|[an]io|mapped|jdbc|windows"
    r"|cygwin|linux|disable-persistence|purge-page-folders|support-advisory|suppress-internal-management-objects"
)
_ALIASES: Final = {"staticCluster": "static-cluster", "slave": "backup"}


class CreateOptions:
    """The words after ``create``, in which an unknown value is ``${NAME}``. Option names have no leading dashes."""

    def __init__(self, words: Sequence[str]) -> None:
        #: The last value of each option, and the index of its word. The value of a switch is empty.
        self.values: dict[str, str] = {}
        self.positions: dict[str, int] = {}
        #: The indices of the words that are neither options nor their values.
        self.operands: list[int] = []
        waiting = ""
        for index, word in enumerate(words):
            if word.startswith("--"):
                name, equals, value = word[2:].partition("=")
                name = _ALIASES.get(name, name)
                self.values[name], self.positions[name] = value, index
                waiting = "" if equals or _SWITCH.fullmatch(name) else name
            elif waiting:
                self.values[waiting], self.positions[waiting], waiting = word, index, ""
            else:
                self.operands.append(index)
        #: Whether an option has an unknown name, or makes the broker read other settings.
        self.is_unsupported = (
            any(map(PLACEHOLDER.search, self.values))
            or any(word.startswith("@") for word in (words[index] for index in self.operands))
            or self.values.get("etc", "etc") != "etc"
        )

    @property
    def cluster_option(self) -> str:
        """Return the first option that adds a cluster connection, or an empty string."""
        return next((name for name in self.values if CLUSTERED.fullmatch(f"--{name}")), "")

    def items(self, name: str) -> list[str]:
        """Return the items of a comma-separated value."""
        return [part.strip() for part in self.values.get(name, "").split(",") if part.strip()]

    def port(self, base: str) -> str:
        """Return a port with ``--port-offset`` added, or a placeholder if either number is unknown."""
        numbers = (base, self.values.get("port-offset", "0"))
        if all(re.fullmatch(r"-?[0-9]{1,9}", number) for number in numbers):
            return str(sum(map(int, numbers)))
        placeholder = PLACEHOLDER.search(" ".join(numbers))
        return placeholder[0] if placeholder else "${PORT}"
