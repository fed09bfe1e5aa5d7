"""Finds the form in which a setting names a resource: its ARN, its URL or its name."""

from __future__ import annotations

import re

from momlint.readers.formats.resources import REFERENCE
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.model import Entity
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.packaging.fields import Field
from momlint.readers.products.aws.settings import Form, Reference


def references_to(entity: Entity, field: Field, wanted: Form, catalogue: EntityCatalogue) -> list[Reference]:
    """Return the reference to an entity in a field, or nothing if its form is unknown."""
    given = _form_of(entity, field, catalogue)
    return [Reference(field.at, entity.kind, given, wanted)] if given else []


def _form_of(entity: Entity, field: Field, catalogue: EntityCatalogue) -> Form | None:
    """Return the form in which a field names an entity, or None if the form is unknown.

    ``invoke`` is the ARN with which API Gateway calls a function, such as ``aws_lambda_function.api.invoke_arn``.
    """
    value = field.text
    if not value or isinstance(value, Derived):
        return None
    if re.fullmatch(r"\$\{(?:[\w.-]+\.)?aws_lambda_(?:function|alias)\.[\w.-]+\.(?:qualified_)?invoke_arn\}", value):
        return "invoke"
    text = catalogue.expand(value)
    if text.startswith("arn:"):
        return "arn"
    if text.startswith("https://sqs."):
        return "url"
    # Other text may be a stand-in that a script replaces before the deployment.
    is_definite = "${" not in value or entity.address in "".join(REFERENCE.findall(value))
    if not entity.is_external and is_definite and text == entity.name != entity.arn:
        return "name"
    return None
