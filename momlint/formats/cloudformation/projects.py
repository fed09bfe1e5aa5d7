"""Builds a project for each CloudFormation template with ActiveMQ brokers or ECS tasks."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.formats.amazon_mq import Broker, add_brokers
from momlint.formats.cloudformation.ecs import add_ecs
from momlint.formats.cloudformation.intrinsics import BROKER, CONFIGURATION, Stack, long_form
from momlint.formats.config_services import symbolic_host
from momlint.formats.ecs import has_broker_image
from momlint.formats.filesystem import open_source
from momlint.formats.leftovers import leftovers
from momlint.formats.model import Project
from momlint.formats.strings import Located, inserted, placeholder, unknown_value
from momlint.source import value_parsing
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Source, Table, walk

_ASSOCIATION = "AWS::AmazonMQ::ConfigurationAssociation"


class _Resource(NamedTuple):
    name: Scalar
    properties: Table


def read(files: Sequence[str], access: Access, variables: Mapping[str, str]) -> list[Project]:
    """Return a project for each template."""
    projects = []
    for file in files:
        source = open_source(file, access)
        project = Project(file, texts={file: source.text}, covers={file})
        try:
            _Reader(project, _parse(source), variables).read(access)
        except Invalid as error:
            is_broker = "AWS::AmazonMQ::" in source.text.text or has_broker_image(source.text.text)
            project.problems += [error.problem] if is_broker else leftovers(file, source.text, [])
        projects.append(project)
    return projects


def _parse(source: Source) -> Table:
    text = source.text.text
    is_json = text.lstrip().startswith("{") and not source.file.endswith((".yaml", ".yml"))
    documents = [parse_json(source.whole())] if is_json else value_parsing.parse_tagged(source, long_form)
    template = next((one for one in documents if isinstance(one, Table)), Table())
    # The Serverless Framework keeps a template under `resources`.
    return template.table("resources") if isinstance(template.get("resources"), Table) else template


class _Reader:
    def __init__(self, project: Project, template: Table, variables: Mapping[str, str]) -> None:
        self.project, self.stack = project, Stack(template, variables)
        self.resources = template.table("Resources")
        self.used: list[tuple[int, int]] = []

    def read(self, access: Access) -> None:
        project = self.project
        brokers, configs = self._all(BROKER), self._all(CONFIGURATION)
        chosen = {host: self._configuration_id(one) for host, one in brokers.items()}
        referenced = {*chosen.values(), *map(self._configuration_id, self._all(_ASSOCIATION, created=False).values())}
        declared = set(map(symbolic_host, self.resources))
        for one in self._all(_ASSOCIATION).values():
            host = str(self._property(one, "Broker"))
            if host in declared and host not in brokers:
                continue  # The broker runs RabbitMQ, or its condition is false.
            brokers.setdefault(host, one)
            chosen[host] = self._configuration_id(one)
        data = {host: self._data(one) for host, one in configs.items()}
        running = []
        for host, one in brokers.items():
            missing = placeholder(chosen[host].unknown or "a resource outside this template", one.name)
            running.append(Broker(one.name, [host], data.get(chosen[host], missing) if chosen[host] else None))
        unused = [Broker(one.name, [], data[host]) for host, one in configs.items() if host not in referenced]
        add_brokers(project, running, unused, access)
        self.used += [(piece.start, piece.end) for config in data.values() for piece in config.pieces]
        if "AWS::ECS::TaskDefinition" in project.texts[project.file].text:
            self.used += add_ecs(project, self.resources, self.stack, access)
        project.problems += leftovers(project.file, project.texts[project.file], self.used)

    def _all(self, kind: str, *, created: bool = True) -> dict[str, _Resource]:
        """Return the ActiveMQ resources of one type, by reference. `created` applies their conditions."""
        found = {}
        for name, entry in self.resources.items():
            if (
                not isinstance(entry, Table)
                or not isinstance(entry.get("Type"), Scalar)
                or entry.string("Type") != kind
            ):
                continue
            self.used += [(one.start, one.end) for _, one in walk(entry)]
            resource = _Resource(self.resources.at[name], entry.table("Properties"))
            if self._property(resource, "EngineType").lower() != "rabbitmq" and (
                not created or self._exists(entry, kind)
            ):
                found[symbolic_host(name)] = resource
        return found

    def _exists(self, entry: Table, kind: str) -> bool:
        name = entry.scalar("Condition")
        if name is None:
            return True
        truth = self.stack.condition(name)
        if truth.unknown and kind == _ASSOCIATION:
            self.project.problems.append(unknown_value(name, "this condition", truth.unknown))
            return False
        return truth != "false"

    def _property(self, resource: _Resource, name: str) -> Located:
        return self.stack.string(resource.properties.get(name), resource.properties.at.get(name, resource.name))

    def _configuration_id(self, resource: _Resource) -> Located:
        written = resource.properties.get("Configuration")
        value = self.stack.evaluate(written)
        return self.stack.string(value.get("Id") if isinstance(value, Table) else written, resource.name)

    def _data(self, resource: _Resource) -> Located:
        data = self._property(resource, "Data")
        if "<" in data or data.unknown or not data:
            return data
        # Findings point at the resource's name, so that no excerpt shows the encoded text.
        try:
            return inserted(base64.b64decode("".join(data.split()), validate=True).decode(), resource.name)
        except ValueError:
            return placeholder("text that is not valid Base64", resource.name)
