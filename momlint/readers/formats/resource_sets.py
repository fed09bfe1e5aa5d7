"""Passes the generic resources of one root module, template or set of manifests to the adapters."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.readers.formats.model import Project
from momlint.readers.formats.packaging import Adapter
from momlint.readers.formats.resources import Resource
from momlint.readers.formats.stack_outputs import ValueExchange


class ResourceSet(NamedTuple):
    """The `resources` that have an adapter's types. The adapter adds services, set-ups and problems to `project`."""

    resources: Sequence[Resource]
    project: Project
    access: Access
    #: Returns the names of the DNS records that point to a host.
    dns_names: Callable[[str], Collection[str]] = lambda _host: ()
    #: The values of ``--var``.
    variables: Mapping[str, str] = {}
    exchange: ValueExchange | None = None
    #: The adapter that is reading the set.
    adapter: Adapter | None = None
    #: Set if the adapter reads the set again to join it with others. It builds the adapter's index of the resources.
    joined: Callable[..., Any] | None = None
    #: What the format has assumed of all the resources, by the names that verdicts use.
    assumptions: tuple[str, ...] = ()

    def of_type(self, type_: str) -> list[Resource]:
        """Return the resources of one type."""
        return [resource for resource in self.resources if resource.type == type_]

    def find(self, reference: str) -> list[Resource]:
        """Return the resources that have the address in ``ADDRESS`` or ``ADDRESS.attribute``."""
        addresses = reference, reference.rpartition(".")[0]
        return [resource for resource in self.resources if resource.address in addresses]

    def pass_to(self, adapter: Adapter) -> None:
        """Let an adapter read the resources, if there are any."""
        if self.resources:
            load(adapter.read)(self._replace(adapter=adapter))
