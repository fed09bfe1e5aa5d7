"""Reads Amazon ECS task definitions.

`projects.read` reads JSON files. Terraform and CloudFormation convert their resources and call `tasks.add_tasks`.
"""

import re

_BROKER = rb"(?i)mq|nats|mosquitto|artemis|kafka|mm2|qdrouter|skupper"


def mentions_broker(data: bytes) -> bool:
    """Return whether a text is worth searching for the containers of brokers."""
    return re.search(_BROKER, data) is not None


def has_broker_image(text: str) -> bool:
    """Return whether a file that could not be parsed names the image of a broker."""
    return mentions_broker(" ".join(re.findall(r'(?i)\bimage"? *[:=]([^,\n]*)', text)).encode(errors="replace"))


def detect(_name: str, data: bytes) -> bool:
    """Return whether a JSON file is a task definition that may run a broker."""
    return b'"containerDefinitions"' in data and b'"image"' in data and mentions_broker(data)
