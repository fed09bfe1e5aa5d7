"""Reads the ECS tasks and generic resources of CloudFormation templates.

Start with `projects.read`. `intrinsics` evaluates the values of a template.
"""

from __future__ import annotations

import re

from momlint.readers.formats.known_products import Products

TASK = "AWS::ECS::TaskDefinition"
CUSTOM = "AWS::CloudFormation::CustomResource"
#: The types of nested stacks, each with the property that locates its template.
NESTING = {"AWS::CloudFormation::Stack": "TemplateURL", "AWS::Serverless::Application": "Location"}
HAS_NESTED_STACK = rf"""\bType["']?\s*:\s*["']?(?:{"|".join(NESTING)})\b"""


def detect(_name: str, data: bytes, products: Products) -> bool:
    """Return whether a file is a template with an adapter's resource, a nested stack or a possible broker task."""
    if b"Resources" not in data:
        return False
    from momlint.readers.formats.ecs import mentions_broker

    if any(type_.encode() in data for type_ in NESTING) and re.search(HAS_NESTED_STACK.encode(), data):
        return True
    if b"AWS::" in data and any(adapter.is_shared(data) for adapter in products.aws.adapters):
        return True
    types = [type_.encode() for type_ in adapted_types(products, data)]
    is_relevant = any(map(data.__contains__, types)) or (TASK.encode() in data and mentions_broker(data, products))
    pattern = rb"""\bType["']?\s*:\s*["']?(?:%s)""" % b"|".join([TASK.encode(), *types])
    return is_relevant and re.search(pattern, data) is not None


def adapted_types(products: Products, data: bytes | None = None) -> list[str]:
    """Return the resource types that have an adapter. With `data`, omit those that do not matter in it."""
    adapters = (adapter for adapter in products.aws.adapters if data is None or re.search(adapter.context, data))
    return [type_ for adapter in adapters for type_ in adapter.types]
