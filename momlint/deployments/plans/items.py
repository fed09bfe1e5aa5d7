"""Defines the items of a plan, and the facts about changing them. `comparison` applies those facts.

A product states each kind once:

    STREAM = Kind("stream", "topics", added=JOB, removed=NOTHING, fields={"replicas": JOB, "max_age": _limit_rule})

A change of a field that its kind does not list is refused.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import Enum, auto
from typing import Final, NamedTuple, TypeAlias

from momlint.findings import Place
from momlint.model.recorded_plan import Values


class Effect(Enum):
    """How a difference reaches the running brokers."""

    NOTHING = auto()
    JOB = auto()
    RESTART = auto()
    #: A job or a restart applies it, and that can discard messages. It needs ``--allow-loss``.
    LOSS = auto()
    REFUSED = auto()


class StoreName(NamedTuple):
    """A topic, queue, stream or broker, under the name that ``changes.discard`` lists."""

    noun: str
    name: str


class Outcome(NamedTuple):
    """The effect of a difference.

    A loss or a refusal has a `reason`, which is a clause such as "`hub` holds replicas, so it cannot be removed". A
    refusal's `advice` names a way. With any other effect, a `reason` is a sentence that ``render`` prints.

    It names a `store` if no way of deploying avoids it. ``check --base`` reports only those.
    """

    effect: Effect
    reason: str = ""
    advice: str = ""
    store: StoreName | None = None


NOTHING: Final = Outcome(Effect.NOTHING)
JOB: Final = Outcome(Effect.JOB)
RESTART: Final = Outcome(Effect.RESTART)
#: The way that is open after every refusal.
NEW_FOLDER: Final = "write the design to a new folder with `-o`, whose brokers start empty"


class Difference(NamedTuple):
    """An item before and after. `old` is empty for a new item, and `new` for a removed one."""

    name: str
    old: Values
    new: Values


#: An outcome, or a function that chooses it.
Rule: TypeAlias = Outcome | Callable[[Difference], Outcome]


class Kind(NamedTuple):
    """A kind of item. Its `noun` is its key in the list, so it can never change.

    A refusal to remove an item points at the `section` of the design. A retired item that returns follows the rule
    `added`, and then the rules of its changed `fields`.
    """

    noun: str
    section: str
    added: Rule
    removed: Rule
    fields: Mapping[str, Rule] = {}


class Item(NamedTuple):
    """One thing on the running brokers. Its `name` is unique in its kind, and a refusal points at `place`."""

    kind: Kind
    name: str
    values: Values
    place: Place
