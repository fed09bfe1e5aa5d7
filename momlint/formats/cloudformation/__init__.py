"""Reads the Amazon MQ brokers and ECS tasks of CloudFormation templates. `projects.read` is the entry point."""

import re

from momlint.formats.ecs import mentions_broker

_RESOURCE = rb"""\bType["']?\s*:\s*["']?AWS::(?:AmazonMQ::(?:Broker|Configuration)|ECS::TaskDefinition)"""


def detect(_name: str, data: bytes) -> bool:
    """Return whether a file is a template with an Amazon MQ broker or configuration, or a task that may run one."""
    is_relevant = b"AWS::AmazonMQ::" in data or (b"AWS::ECS::TaskDefinition" in data and mentions_broker(data))
    return is_relevant and b"Resources" in data and re.search(_RESOURCE, data) is not None
