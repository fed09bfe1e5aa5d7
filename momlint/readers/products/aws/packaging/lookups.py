"""Lets the attributes of a Terraform data source stand for the resource, region or account that it looks up."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.readers.formats.resources import Resource
from momlint.readers.products.aws.arns import kind_of
from momlint.readers.products.aws.model import Kind
from momlint.readers.products.aws.packaging.aliases import qualified
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.packaging.values import text

#: The kind of each data source, and the argument with the name that it looks up.
_LOOKUPS: dict[str, tuple[Kind, str]] = {
    "data.aws_sns_topic": ("topic", "name"),
    "data.aws_sqs_queue": ("queue", "name"),
    "data.aws_cloudwatch_event_bus": ("bus", "name"),
    "data.aws_cloudwatch_log_group": ("logs", "name"),
    "data.aws_s3_bucket": ("bucket", "bucket"),
    "data.aws_iam_role": ("role", "name"),
    "data.aws_lambda_function": ("function", "function_name"),
    "data.aws_lambda_alias": ("function", "function_name"),
    "data.aws_kms_alias": ("key", "name"),
    "data.aws_kms_key": ("key", "key_id"),
}


def read_places(catalogue: EntityCatalogue, lookups: Sequence[Resource]) -> None:
    """Give each lookup of a region or account the value for its provider."""
    for lookup in lookups:
        place, address = catalogue.places.of(lookup), lookup.address
        if lookup.type == "data.aws_region":
            region = text(lookup.attributes, "name") or place.region
            catalogue.values.update({f"{address}.{name}": region for name in ("name", "id", "region")})
        elif lookup.type == "data.aws_caller_identity":
            catalogue.values.update({f"{address}.{name}": place.account for name in ("account_id", "id")})


def read_lookups(catalogue: EntityCatalogue, lookups: Sequence[Resource]) -> None:
    """Resolve the lookups of entities. The declared entities and their aliases must be in the catalogue."""
    for lookup in lookups:
        if lookup.type not in _LOOKUPS:
            continue
        kind, argument = _LOOKUPS[lookup.type]
        value = text(lookup.attributes, argument)
        if lookup.type == "data.aws_lambda_alias":
            value = qualified(catalogue, value, text(lookup.attributes, "name"), lookup)
        entity = catalogue.look_up(kind, lookup, value)
        # A plan holds what the lookup has returned.
        for name in ("arn", "url", "target_key_arn", *(("id", "target_key_id") if kind == "key" else ())):
            if returned := lookup.attributes.known(name):
                catalogue.by_value[returned] = entity
        if entity.is_external and kind_of(arn := lookup.attributes.known("arn"), (kind,)):
            entity.arn = arn


def managed_policies(
    catalogue: EntityCatalogue, policies: Sequence[Resource], lookups: Sequence[Resource]
) -> dict[str, Resource]:
    """Return the ``aws_iam_policy`` for each expanded value that names it."""
    by_reference: dict[str, Resource] = {}
    for policy in policies:
        by_reference.update({f"${{{policy.address}.{name}}}": policy for name in ("arn", "id")})
        if name := catalogue.expand(text(policy.attributes, "name")):
            by_reference[_policy_arn(catalogue, policy, name)] = policy
    for lookup in lookups:
        arn = catalogue.expand(text(lookup.attributes, "arn"))
        name = catalogue.expand(text(lookup.attributes, "name"))
        if declared := by_reference.get(arn or _policy_arn(catalogue, lookup, name)):
            by_reference.update({f"${{{lookup.address}.{name}}}": declared for name in ("arn", "id")})
    return by_reference


def _policy_arn(catalogue: EntityCatalogue, policy: Resource, name: str) -> str:
    path = text(policy.attributes, "path") or "/"
    return f"arn:aws:iam::{catalogue.places.of(policy).account}:policy{path}{name}"
