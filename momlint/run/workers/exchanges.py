"""Define jobs whose data stays on the workers.

A `Work` carries all its data from the driver. A `Step` instead gets the *pieces* that the step before it has sent to
its *group*, and sends new pieces to the groups of the next step. The driver gets only a small answer from each group.

    tables --(read)--> blocks of rows --(group by stem)--> partitions --(cut)--> slices --(check)--> answers

An `Exchange` is a chain of steps that runs as one Spark job (see `spark_exchanges`). A step must give the same pieces
whenever it runs, because Spark repeats it if an executor is lost.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple, Protocol, runtime_checkable

from momlint.base.table_limit import Dependent
from momlint.run.workers.frames import packed, unpacked
from momlint.run.workers.work import UnitFault, Work
from momlint.source.collector import collecting_afterwards

#: The groups of the pieces for the driver. Every later step passes them on. A `STOP` also stays with kept pieces, so
#: the driver sees it even if only a repeated task has failed.
ANSWER: Final = -1
STOP: Final = -2


class Piece(NamedTuple):
    """The `data` that a `sender` has for a `group`. It is `packed`, unless the sender is a file that Spark has read."""

    group: int
    sender: str
    data: bytes


class Output(NamedTuple):
    """What a step makes of one group: an `answer` for the driver, and values that it `sends` to some groups."""

    answer: object = None
    sends: Iterable[tuple[int, object]] = ()


class Step(ABC):
    """A picklable function of the pieces of one group."""

    #: What a group is, as in "12 shards by stem".
    sharded_by: ClassVar[str]
    #: False if each group has a single piece, which is already where the step should run.
    regroups: ClassVar[bool] = True

    @abstractmethod
    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Process the pieces of a group, which are sorted by their sender. Raise `Dependent` to stop the exchange."""


class PackedStep(NamedTuple):
    """A step of the class `name` with a number of `groups`. Only the supervised child of a worker loads its `job`."""

    name: str
    sharded_by: str
    regroups: bool
    groups: int
    job: bytes

    @classmethod
    def of(cls, step: Step, groups: int) -> PackedStep:
        """Pack a step."""
        return cls(type(step).__name__, step.sharded_by, step.regroups, groups, packed(step))


class Stop(NamedTuple):
    """A `group` of the step of this name has given no output. The `cause` is a fault, or a clause that says why."""

    step: str
    group: int
    cause: UnitFault | str


class Exchange(NamedTuple):
    """A chain of `steps`. If it `is_kept`, the pieces of the last step stay on the workers for later exchanges.

    `source` is the number of some kept pieces, or has an item for each group of the first step. Each such group gets a
    piece without a sender. If its item is a URL, it also gets a piece for each file there.
    """

    source: int | Sequence[str | None]
    steps: Sequence[PackedStep]
    is_kept: bool = False


class Exchanged(NamedTuple):
    """The `packed` answer of each group of the last step, the `stops` of all steps, and the number of kept pieces."""

    answers: Mapping[int, bytes]
    stops: Sequence[Stop]
    kept: int = -1


@runtime_checkable
class Exchanging(Protocol):
    """A runner whose workers can keep data and send it to each other."""

    def exchange(self, request: Exchange) -> Exchanged:
        """Run a chain of steps."""
        ...

    def release(self) -> None:
        """Drop all kept pieces."""
        ...


@dataclass(frozen=True, slots=True)
class RunGroup(Work[list[Piece]]):
    """Runs a step on the `pieces` of one `group`. Its first new piece is the `ANSWER` or a `STOP`."""

    step: PackedStep
    group: int
    pieces: Sequence[Piece]

    @property
    def units(self) -> int:
        """Return 1, because the group is the unit."""
        return 1

    def run(self, unit: int) -> list[Piece]:
        """Run the step, with the collector paused as in a serial check."""
        with collecting_afterwards():
            step: Step = unpacked(self.step.job)
            try:
                output = step.run(self.group, sorted(self.pieces, key=lambda piece: piece.sender))
            except Dependent as error:
                return self._stopped(str(error))
            pieces = [self._piece(ANSWER, output.answer)]
            for group, value in output.sends:
                pieces.append(self._piece(group, value))
            return pieces

    def undecided(self, unit: int, fault: UnitFault) -> list[Piece]:
        """Return a `STOP` with the fault."""
        return self._stopped(fault)

    def _stopped(self, cause: UnitFault | str) -> list[Piece]:
        return [self._piece(STOP, Stop(self.step.name, self.group, cause))]

    def _piece(self, group: int, value: object) -> Piece:
        return Piece(group, f"{self.group:08}", packed(value))


def values_of(pieces: Iterable[Piece]) -> list[Any]:
    """Return the values that a step has sent."""
    return [unpacked(piece.data) for piece in pieces]
