"""The AWS resources that run ECS tasks and name them, independent of the format that declares them."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass, field

from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists, not_read
from momlint.readers.formats.model import Project
from momlint.readers.formats.resources import REFERENCE
from momlint.readers.formats.strings import LocatedString
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar, Table, Value, walk

#: The properties that are read, as `property_name` spells them.
_PROPERTIES = """
family networkmode containerdefinitions name image entrypoint command workingdirectory hostname environment value
environmentfiles mountpoints sourcevolume containerpath volumesfrom dependson containername condition links extrahosts
secrets ipaddress portmappings containerport taskdefinition desiredcount serviceregistries registryarn loadbalancers
targetgrouparn serviceconnectconfiguration enabled namespace services portname discoveryname clientaliases dnsname port
dnsconfig namespaceid loadbalancerarn defaultactions forward targetgroups arn alias records zoneid recordsets
volumes readonly
"""
_SYNONYMS = {
    "loadbalancer": "loadbalancers",
    "service": "services",
    "volume": "volumes",
    "clientalias": "clientaliases",
    "defaultaction": "defaultactions",
    "forwardconfig": "forward",
    "targetgroup": "targetgroups",
    "aliastarget": "alias",
    "resourcerecords": "records",
    "repositoryname": "name",
}
_NAMES = {name: name for name in _PROPERTIES.split()} | _SYNONYMS


def property_name(key: str) -> str:
    """Return the name that all formats share for a property, or an empty string if it is not read."""
    return _NAMES.get(key.replace("_", "").lower(), "")


def keep_unread(table: Table, key: Scalar) -> None:
    """Record a key that is not read, without its value, so that `unlisted` can check it."""
    name = key.value.replace("_", "").lower()
    table[name], table.at[name] = [], key


def unlisted(table: Table, section: str, known_gaps: Container[str] = ()) -> Iterator[Problem]:
    """Report the keys of a task or container that its allow-list does not accept, except the `known_gaps`."""
    names = (name for name in allow_lists("ecs")[section].gaps(table) if name not in known_gaps)
    return (not_read(table.at[name], table.at[name].value) for name in names)


def normalised(value: Value, convert: Callable[[Scalar], Scalar]) -> Value:
    """Keep the properties that are read, under their shared names. Apply `convert` to each key and string."""
    if isinstance(value, list):
        return [normalised(entry, convert) for entry in value]
    if not isinstance(value, Table):
        return None if value is None else convert(value)
    table = Table()
    for key in filter(property_name, value):
        table.put(convert(value.at[key]).with_value(property_name(key)), normalised(value[key], convert))
    for key in (key for key in value if value[key] and not property_name(key)):
        keep_unread(table, convert(value.at[key]))
    return table


def scalar_of(text: LocatedString, project: Project) -> Scalar:
    """Convert a non-empty string. One with several pieces becomes an embedded text, so that each keeps its location."""
    if len(text.pieces) == 1 and not text.pieces[0].edits:
        return text.pieces[0]
    name = f"{project.file}#{len(project.origins)}"
    project.origins[name] = text.origin(name)
    return PackagingFile(name, Text(str(text)), text.pieces[0].source.folder).whole()


@dataclass(eq=False)
class AwsResource:
    """A resource to which others refer as ``${ADDRESS}`` or ``${ADDRESS.attribute}``.

    `kind` is task, service, registry, namespace, balancer, listener, group, record, zone or repository. `problems`
    is not empty if the resource may not exist.
    """

    kind: str
    address: str
    name: Scalar
    properties: Table
    problems: list[Problem] = field(default_factory=list)
    #: The gaps in the format's own settings of the resource.
    unlisted: list[Problem] = field(default_factory=list)


class EcsResources:
    """Follows the references between resources in both directions."""

    def __init__(self, resources: Iterable[AwsResource]) -> None:
        self._by_address = {resource.address: resource for resource in resources}
        self._referrers: dict[tuple[AwsResource, str], list[AwsResource]] = defaultdict(list)
        for resource in self._by_address.values():
            for target in self.referenced(resource.properties):
                self._referrers[target, resource.kind].append(resource)

    def all(self, kind: str) -> list[AwsResource]:
        """Return the resources of one kind."""
        return [resource for resource in self._by_address.values() if resource.kind == kind]

    def find(self, reference: str) -> AwsResource | None:
        """Return the resource for the name in a placeholder."""
        return self._by_address.get(reference) or self._by_address.get(reference.rpartition(".")[0])

    def referenced(self, value: Value) -> list[AwsResource]:
        """Return the resources that a value refers to."""
        found = (self.find(name) for _, scalar in walk(value) for name in REFERENCE.findall(scalar.value))
        return list(dict.fromkeys(filter(None, found)))

    def referrers(self, target: AwsResource, kind: str) -> list[AwsResource]:
        """Return the resources of one kind that refer to `target`."""
        return self._referrers[target, kind]


def tables(parent: Table, key: str) -> list[Table]:
    """Return the known mappings under a key."""
    return [entry for entry in parent.entries(key) if isinstance(entry, Table)]


def known(parent: Table, key: str) -> str:
    """Return a string without a placeholder, or else an empty string."""
    return "" if "${" in parent.string(key) else parent.string(key)


def integer(parent: Table, key: str) -> int | None:
    """Return a port or a count, or None if it is absent or unknown."""
    return int(parent.string(key)) if re.fullmatch("[0-9]{1,9}", parent.string(key)) else None
