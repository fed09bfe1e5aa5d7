"""Parses Terraform addresses, and follows ``moved`` blocks.

An address is a series of *steps*. ``module.team["a"].kafka_topic.orders`` has two, and only the first has a key.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import NamedTuple, TypeAlias

from momlint.deployments.changes.effects.records import Move

_STEP = re.compile(r'([\w-]+\.[\w-]+)(?:\s*\[\s*(\d+|"(?:[^"\\]|\\.)*")\s*\])?')


class AddressStep(NamedTuple):
    """A module call or a resource. `key` is a number, a quoted string, or empty."""

    block: str
    key: str = ""


Steps: TypeAlias = tuple[AddressStep, ...]


def steps_of(address: str) -> Steps:
    """Split an address into its steps."""
    return tuple(AddressStep(block, key) for block, key in _STEP.findall(address))


def address_of(steps: Steps) -> str:
    """Write steps as an address."""
    return ".".join(f"{block}[{key}]" if key else block for block, key in steps)


def without_keys(address: str) -> str:
    """Return the address of the block that declares an instance."""
    return ".".join(step.block for step in steps_of(address))


def is_within(inner: Steps, outer: Steps) -> bool:
    """Return whether `inner` is at or below `outer`, in which a step without a key stands for all instances."""
    return len(outer) <= len(inner) and all(
        step.block == block and key in ("", step.key) for step, (block, key) in zip(inner, outer, strict=False)
    )


class ParsedMove(NamedTuple):
    """A ``moved`` block, which applies in every instance of its `module`."""

    module: Steps
    source: Steps
    target: Steps

    @classmethod
    def of(cls, move: Move) -> ParsedMove:
        """Parse the addresses of a block."""
        return cls(steps_of(move.module), steps_of(move.source), steps_of(move.target))

    def applied(self, steps: Steps) -> Steps | None:
        """Return where the block moves an instance, or None if it does not select it."""
        start, end = len(self.module), len(self.module) + len(self.source)
        if not is_within(steps, self.module + self.source) or steps[start : end - 1] != self.source[:-1]:
            return None
        last = self.target[-1]
        if not self.source[-1].key and not last.key:
            last = last._replace(key=steps[end - 1].key)  # All instances move, and keep their keys.
        elif steps[end - 1] != self.source[-1]:
            return None
        return (*steps[:start], *self.target[:-1], last, *steps[end:])

    def mentions(self, steps: Steps) -> bool:
        """Return whether either end is an instance's resource, with any key."""
        ends = ((*self.module, *end[:-1], AddressStep(end[-1].block)) for end in (self.source, self.target))
        return any(len(end) == len(steps) and is_within(steps, end) for end in ends)


def destinations(old: Collection[str], new: Collection[str], moves: Sequence[Move]) -> dict[str, str]:
    """Return the address that each `old` instance has after the moves. `new` holds the declared addresses."""
    # A move out of a module runs before the move of that module.
    parsed = sorted(map(ParsedMove.of, moves), key=lambda move: -len(move.module + move.source))
    trails = {address: _trail(steps_of(address), parsed, old) for address in old if address not in new}
    result = {address: address for address in old}
    taken: set[Steps] = set()
    # If two instances lead to one address, the one with fewer moves is there first.
    for address, trail in sorted(trails.items(), key=lambda entry: (len(entry[1]), entry[0])):
        steps = next((stop for stop in reversed(trail) if stop not in taken), trail[0])
        taken.add(steps)
        result[address] = address_of(steps)
        # Adding or removing `count` implies a move to or from the index 0, but only for a block that stays in place.
        stays = without_keys(address) == without_keys(result[address])
        if stays and steps[-1].key in ("", "0") and not any(move.mentions(steps) for move in parsed):
            implied = address_of((*steps[:-1], steps[-1]._replace(key="" if steps[-1].key else "0")))
            if implied in new:
                result[address] = implied
    return result


def _trail(start: Steps, moves: Sequence[ParsedMove], occupied: Collection[str]) -> list[Steps]:
    """Return the addresses along a chain of moves. Terraform skips a move to an address that already has an object."""
    trail, remaining = [start], list(moves)
    while True:
        for move in remaining:
            target = move.applied(trail[-1])
            if target is not None and address_of(target) not in occupied:
                trail.append(target)
                remaining.remove(move)
                break
        else:
            return trail
