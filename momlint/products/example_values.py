"""Marks the addresses that come from a README. Such an address is no evidence of an external broker."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

from momlint.products.form import NativeFile
from momlint.source.template_variables import PLACEHOLDER

HELP: Final = "pass the real value with `--var NAME=VALUE`"


def mark_examples(native: NativeFile, values: Collection[str], aliases: Mapping[str, str]) -> None:
    """Record the hosts that contain a part of one of `values`. `aliases` maps host names to their targets."""
    texts = (re.sub(r"\w+://(?:[^/]*@)?|:\d+\b", " ", PLACEHOLDER.sub(" ", one[:10_000])).lower() for one in values)
    parts = {part for text in texts for part in re.findall(r"[\w.-]+", text)}

    def is_example(host: str) -> bool:
        return any(part in aliases.get(host, host) for part in parts)

    native.example_hosts = frozenset(one.host for one in native.addresses() if not one.unknown and is_example(one.host))
    for broker in native.brokers if native.shares_brokers else ():
        if any(map(is_example, broker.hosts)):
            native.incomplete(broker.at, "the address of this cluster comes from a README, and may be an example", HELP)
