"""Reads the destinations, dead-letter targets and execution roles of functions."""

from __future__ import annotations

from collections import defaultdict

from momlint.readers.formats.resources import Resource
from momlint.readers.products.aws.admission import is_poll
from momlint.readers.products.aws.model import Entity
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.nested_fields import fields_at
from momlint.readers.products.aws.packaging.reader import NODES

_FUNCTIONS = "aws_lambda_function|AWS::(?:Lambda|Serverless)::Function"
_INVOKE_CONFIGS = "aws_lambda_function_event_invoke_config|AWS::Lambda::EventInvokeConfig"


def add_function_links(reader: LinkReader) -> None:
    """Add destinations, dead-letter targets and execution roles. The links to the functions must have been added."""
    for config in reader.of_type(_INVOKE_CONFIGS):
        _add_destinations(reader, config)
    links = reader.stack.links
    invoked = {link.target for link in links}
    role_users = {link.target for link in links if is_poll(link)} | {link.sender for link in links}
    aliases = defaultdict(list)
    for entity in reader.stack.entities:
        if entity.function:
            aliases[entity.function].append(entity)
    for resource in reader.of_type(_FUNCTIONS):
        function = reader.entity(resource)
        versions = [function, *aliases[function]]
        sources = [version for version in versions if version in invoked] or [function]
        has_dead_letters = _add_dead_letters(reader, resource, sources)
        if has_dead_letters or not role_users.isdisjoint(versions):
            _set_role(reader, resource, versions)


def _add_destinations(reader: LinkReader, config: Resource) -> None:
    function = reader.resolve(reader.field(config, "FunctionName"), config, "function")
    if qualifier := reader.field(config, "Qualifier").text:
        function = reader.catalogue.find(f"{function.arn}:{qualifier}", ("function",), config) or function
    for outcome in ("OnSuccess", "OnFailure"):
        for owner, destination in fields_at(reader, config, f"DestinationConfig.{outcome}.Destination"):
            link = reader.notification(owner, function, destination, *NODES)
            link.keeps_body, link.is_dead_letter = False, outcome == "OnFailure"


def _add_dead_letters(reader: LinkReader, resource: Resource, sources: list[Entity]) -> bool:
    """Add a link from each invoked alias to the function's dead-letter target. Return whether it has such a target."""
    targets = [*fields_at(reader, resource, "DeadLetterConfig.TargetArn")]
    for owner, target in targets:
        for source in sources:
            link = reader.notification(owner, source, target, "queue", "topic")
            link.sender, link.is_dead_letter = reader.entity(resource), True
    return bool(targets)


def _set_role(reader: LinkReader, resource: Resource, versions: list[Entity]) -> None:
    if (stated := reader.field(resource, "Role")).text:
        role = reader.resolve(stated, resource, "role")
        for version in versions:
            version.role = role
