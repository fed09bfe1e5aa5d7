"""Defines what the analysers add to `momlint.analysers.answers` when a command asks about one message."""

from __future__ import annotations

from typing import Literal, NamedTuple


class Sharing(NamedTuple):
    """How some `routers` distribute the messages of a `filter` among its subscribers, under the setting `rule`.

    The kinds ``wildcard`` and ``multicast`` are assumptions, because the input does not show the setting.
    """

    kind: Literal["wildcard", "multicast", "may-compete", "compete"]
    filter: str = ""
    routers: tuple[int, ...] = ()
    rule: str = ""
