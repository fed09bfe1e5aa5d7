"""Reads Amazon ECS task definitions.

`projects.read` reads JSON files. Terraform and CloudFormation convert their resources and call `tasks.add_tasks`.
"""

from __future__ import annotations

import re

from momlint.readers.formats.known_products import Products


def mentions_broker(data: bytes, products: Products) -> bool:
    """Return whether a text is worth searching for the containers of brokers."""
    return b"mq" in data.lower() or products.distributions.is_mentioned(data.decode("latin-1"))


def has_broker_image(text: str, products: Products) -> bool:
    """Return whether a file that could not be parsed names the image of a broker."""
    return mentions_broker(
        " ".join(re.findall(r'(?i)\bimage"? *[:=]([^,\n]*)', text)).encode(errors="replace"), products
    )


def detect(_name: str, data: bytes, products: Products) -> bool:
    """Return whether a JSON file is a task definition that may run a broker."""
    return b'"containerDefinitions"' in data and b'"image"' in data and mentions_broker(data, products)
