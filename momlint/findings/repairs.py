"""Defines the edits that a check offers with a finding."""

from __future__ import annotations

from typing import Literal, NamedTuple

from momlint.findings.locations import Place


class RepairEdit(NamedTuple):
    """One edit to the link or filter at `place`. `text` describes it as an instruction.

    `outward` restricts a removal to one direction. `hops` is a new hop limit. `into` is the bridge that takes the
    address of a removed bridge as a standby.
    """

    act: Literal["disconnect", "remove_forwarding", "limit", "join"]
    place: Place
    text: str
    outward: bool | None = None
    hops: int | None = None
    into: Place | None = None
    #: The new hop counter to which `hops` applies, if any.
    counter: str = ""


class Repair(NamedTuple):
    """The verified edits that fix a finding in the topology with this index. It has none if no fix is safe."""

    topology: int
    edits: tuple[RepairEdit, ...]


class Fix(NamedTuple):
    """A change that may fix a problem in a broker's configuration. `momlint.tools.fixing` writes and verifies it.

    ``make_unique`` adds a number to one of `names` at a location of the finding, or without `names` to the name at the
    primary location. ``make_equal`` replaces one of `names` with another. ``fan_out`` makes an exchange a fanout.
    ``respell`` corrects a setting: `names` has the path of its parent, its written name, and each name that fits.
    """

    act: Literal["make_unique", "make_equal", "fan_out", "respell"]
    names: tuple[str, ...] = ()
