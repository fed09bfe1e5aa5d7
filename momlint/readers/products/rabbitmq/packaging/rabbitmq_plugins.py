"""Translates ``rabbitmq-plugins`` commands. The API cannot change plugins, so the path ``plugins/NAME`` stands in."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.readers.formats.setups import Setup
from momlint.readers.products.rabbitmq.packaging.tool_calls import RabbitToolCall, Read
from momlint.source.values import Scalar

_SHORT: Final = {"n": "node", "t": "timeout", "?": "help"}
_SWITCHES: Final = ("q", "quiet", "s", "silent", "l", "longnames", "help", "offline", "online", "all")
_ANY_PLUGIN: Final = "${plugin}"


def translate(words: Sequence[Scalar], read: Read) -> Setup | None:
    """Return the calls that a command stands for, or None if it changes no plugin."""
    call = RabbitToolCall(words, _SHORT, _SWITCHES)
    call.address_node()
    return call.result(lambda: _translate(call))


def _translate(call: RabbitToolCall) -> None:
    verb, *plugins = call.arguments
    if "all" in call.options:
        plugins = [verb.with_value(_ANY_PLUGIN)]
    if verb.value == "set":
        call.request("DELETE", ["plugins", _ANY_PLUGIN])
    if verb.value not in ("enable", "disable", "set"):
        return
    for plugin in plugins:
        call.request("DELETE" if verb.value == "disable" else "PUT", ["plugins", plugin])
