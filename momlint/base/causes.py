"""Identifies the findings that one line repeats for many hosts.

A check may state a finding's `wrong_value`, and `momlint.deployments.shared_causes` derives its `cause`.
The report keeps the first finding of each cause, with the others as its `repeats`.
"""

from __future__ import annotations

from typing import NamedTuple


class SharedCause(NamedTuple):
    """What a finding has in common with its repeats, which have the same `key`.

    `hosts` are the brokers whose own text has the fault. If the text is shared, `named` lists those in the message.
    """

    key: str
    hosts: tuple[str, ...]
    named: tuple[str, ...]
