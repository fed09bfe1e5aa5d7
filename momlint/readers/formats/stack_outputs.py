"""Records the values that one Terraform root module or CloudFormation template passes to another.

For example, one stack exports the ARN of a topic, and another subscribes a queue to it. `ValueExchange` lists a
project's imports and exports. `Joinable` tells the caller how to join such projects into one deployment.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, Protocol, TypeAlias, TypeVar

from momlint.base.loading import load
from momlint.readers.formats.resources import Attribute

T = TypeVar("T")

#: A CloudFormation export, an SSM parameter, or the outputs of a stack, of a Terraform state or of a folder.
KeyKind: TypeAlias = Literal["export", "parameter", "stack", "state", "folder"]


class ExchangeKey(NamedTuple):
    """The name under which a value is published. It may contain placeholders."""

    kind: KeyKind
    name: str


Provided: TypeAlias = tuple[ExchangeKey, Attribute]


@dataclass
class ValueExchange:
    """The values that a project imports and exports.

    `needs` maps each placeholder whose value comes from another project to its key. It grows as attributes are
    evaluated. A longer placeholder, such as ``${SYMBOL.topic.arn}``, stands for a part of the value.

    The functions in `finders` yield further needs, and those in `provides` yield the exported values. Both run only if
    they matter, and may raise `Invalid`.
    """

    needs: dict[str, ExchangeKey] = field(default_factory=dict)
    finders: list[Callable[[], Iterable[tuple[str, ExchangeKey]]]] = field(default_factory=list)
    provides: list[Callable[[], Iterable[Provided]]] = field(default_factory=list)
    #: Whether other environments of the same module are deployed beside this one, as Terragrunt units are.
    is_unit: bool = False


class ProjectGroup(NamedTuple):
    """Projects that form one deployment, by their indexes. The one at the position `first` gives it its variant.

    `plan` specifies how the product joins them. It must be picklable.
    """

    members: tuple[int, ...]
    first: int
    plan: Hashable


class Details(Protocol):
    """What a planner can learn about the projects beyond their summaries."""

    def ask(self, index: int, question: Callable[..., T], *arguments: object) -> T:
        """Call a function of a module with the `member` of a project and plain arguments. It must return plain data."""

    def text_of(self, file: str) -> str:
        """Return the text of a file. It is empty if the file cannot be read."""


class Dropped(NamedTuple):
    """Stands for a member that has left memory. `read_again` may raise `OSError` or the error of a time limit."""

    read_again: Callable[[], object]


class Joinable(NamedTuple):
    """What an adapter has read from a project, if other projects may hold the other ends of its links.

    The first three fields name functions:

    - `summarise` is ``(member) -> object``. Its result is plain data.
    - `plan` is ``(projects: Sequence[Project], details: Details) -> list[Group]``. Its projects have a `summary`, and
      may lack their `member`.
    - `join` is ``(projects: Sequence[Project], plan, first: int) -> Service | None``. It receives the complete
      projects of a group, and the project at `first` keeps its names. The result replaces each project's `service`.
    """

    summarise: str
    plan: str
    join: str
    member: object
    service: str = ""
    summary: object = None

    def whole_member(self) -> object:
        """Return the member, which is read again if it is `Dropped`."""
        return self.member.read_again() if isinstance(self.member, Dropped) else self.member

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return (self.service,)


def summarised(joinable: Joinable) -> Joinable:
    """Return a record that has its summary. Call this after the format has finished the project."""
    if joinable.summary is not None:
        return joinable
    return joinable._replace(summary=load(joinable.summarise)(joinable.member))
