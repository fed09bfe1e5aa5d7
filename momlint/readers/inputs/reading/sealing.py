"""Reduces a project without a broker of its own, such as an AWS root module, to the facts that grouping needs.

Such a project joins others only through its `Joinable`. Grouping can therefore use a *seal*: a small record without any
text, which the cache may keep. *Unsealing* returns the whole project, and may read its files again.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.model.network.broker import Broker
from momlint.model.units import Package
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.readers.inputs.reading.brokers import BROKERS, PROJECTS, read_service
from momlint.readers.inputs.reading.outlines import BrokerOutline, outline_of
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.registry import MANAGED_SERVICES
from momlint.source.decoding import Text
from momlint.source.workspace import Workspace, attempt

if TYPE_CHECKING:
    from momlint.readers.formats.exchange import Joinable


_NO_TEXT = Text("")


class Whole(NamedTuple):
    """A project, and the broker that stands for its managed service."""

    project: Project
    broker: Broker | None


class Seal(NamedTuple):
    """The plain facts about a project. The fields without a comment are those of `Project`."""

    file: str
    variant: str
    texts: tuple[str, ...]
    covers: frozenset[str]
    environment_file: str
    has_problems: bool
    has_clients: bool
    unread: tuple[UnreadWorkload, ...]
    #: The project's `Joinable`, with `member` set to None.
    joinable: Joinable | None
    #: The name and the outline of the managed service, if the project has one.
    service: str = ""
    outline: BrokerOutline | None = None


@dataclass(slots=True, kw_only=True)
class SealedProject(Project):
    """Stands for a project during grouping. It has no services, and its texts are empty."""

    seal: Seal
    #: Returns the real project, and may read it again for that. Raises `OSError` if it no longer exists.
    unseal: Callable[[], Whole]

    def without_service(self) -> SealedProject:
        """Return what remains of the project when its service moves to a joined project."""
        return replace(self, seal=self.seal._replace(service="", outline=None, has_problems=False))


def with_broker(project: Project, workspace: Workspace) -> Whole | None:
    """Read the managed service of a project. Return None if grouping needs more of the project than a `Seal`."""
    # A `Seal` has no fields for these parts of a project, and describes at most one service.
    is_linked = project.setups or project.claims or project.policies or project.omitted_from
    if is_linked or project.origins or project.stopped or project.scalers or len(project.broker_services) > 1:
        return None
    if any(DISTRIBUTIONS.of_image(service.container.image) for service in project.services):
        return None  # The census needs the service.
    if not project.broker_services:
        return Whole(project, None)
    (service,) = project.broker_services
    if service.container.product not in MANAGED_SERVICES:
        return None
    broker = attempt(lambda: read_service(project, service, workspace))
    return None if broker is None else Whole(project, broker)


def seal_of(whole: Whole) -> Seal:
    """Return the facts about a result of `with_broker`."""
    project, broker = whole
    seal = Seal(
        file=project.file,
        variant=project.variant,
        texts=tuple(project.texts),
        covers=frozenset(project.covers),
        environment_file=project.environment_file,
        has_problems=bool(project.link_problems),
        has_clients=any(service.is_application for service in project.services),
        unread=tuple(project.unread),
        joinable=project.joinable and project.joinable._replace(member=None),
    )
    if broker is None:
        return seal
    # The ids of routes can hold the address of a subscriber, and no other broker shares a route.
    return seal._replace(service=project.broker_services[0].name, outline=replace(outline_of(broker), route_ids=()))


def stand_in(seal: Seal, unseal: Callable[[], Whole]) -> SealedProject:
    """Return the project that grouping uses."""
    return SealedProject(
        seal.file,
        seal.variant,
        texts=dict.fromkeys(seal.texts, _NO_TEXT),
        covers=set(seal.covers),
        environment_file=seal.environment_file,
        unread=[*seal.unread],
        joinable=seal.joinable,
        seal=seal,
        unseal=unseal,
    )


def unsealed(project: Project) -> Project:
    """Return the real project behind a project of grouping. May raise `OSError`."""
    return project.unseal().project if isinstance(project, SealedProject) else project


def with_clients_unsealed(project: Project) -> Project:
    """Return a project with its containers that may be clients. Its own check reports a failure to read it again."""
    if not (isinstance(project, SealedProject) and project.seal.has_clients):
        return project
    whole = attempt(lambda: unsealed(project))
    if whole is None:
        return project
    return replace(whole, services=[service for service in whole.services if service.is_application])


def keep_for_check(package: Package, project: Project, workspace: Workspace) -> None:
    """Let the check of the same run use a project."""
    if not isinstance(project, SealedProject):
        PROJECTS.put(package, workspace, project)
        return
    unseal = project.unseal
    PROJECTS.defer(package, workspace, lambda: unseal().project)
    if project.seal.outline is not None:
        BROKERS.defer((package, project.seal.service), workspace, lambda: unseal().broker)
