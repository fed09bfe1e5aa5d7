"""Reads the subscription filters that send log events to functions. Their patterns are not modelled."""

from __future__ import annotations

from momlint.readers.formats.resources import Resource
from momlint.readers.products.aws.arns import arn_of, kind_of
from momlint.readers.products.aws.model import Entity
from momlint.readers.products.aws.packaging.links import LinkReader

_FILTERS = "aws_cloudwatch_log_subscription_filter|AWS::Logs::SubscriptionFilter"
_GROUPS = "aws_cloudwatch_log_group|AWS::Logs::LogGroup"


def declare_log_groups(reader: LinkReader) -> None:
    """Declare the log groups, whose ARNs a permission may name, if the deployment has a subscription filter."""
    if not reader.of_type(_FILTERS):
        return
    is_terraform = reader.stack.language == "terraform"
    for resource in reader.of_type(_GROUPS):
        name = reader.field(resource, "name" if is_terraform else "LogGroupName").text
        group = reader.catalogue.declare("logs", resource, name)
        if not is_terraform:
            group.arn += ":*"  # Terraform's provider removes this suffix.


def add_log_filters(reader: LinkReader) -> None:
    """Add a link for each filter whose destination is a function. Only the other destinations take a role."""
    for resource in reader.of_type(_FILTERS):
        destination = reader.field(resource, "DestinationArn")
        if reader.catalogue.kind_in(destination.text, ("function",), resource):
            reader.notification(resource, _group_of(reader, resource), destination, "function")


def _group_of(reader: LinkReader, subscription: Resource) -> Entity:
    name = reader.field(subscription, "LogGroupName")
    group = reader.resolve(name, subscription, "logs")
    if not kind_of(group.arn, ("logs",)):
        place = reader.catalogue.places.of(subscription)
        group.arn = arn_of("logs", reader.catalogue.expand(name.text), place.account, place.region)
    return group
