"""Reads the services of the Serverless Framework as CloudFormation templates. Start with `projects.read`."""

from __future__ import annotations

import os
import re

from momlint.readers.formats import cloudformation
from momlint.readers.formats.known_products import Products

#: The names of a service that is a program.
PROGRAMS = ("serverless.ts", "serverless.js", "serverless.cjs", "serverless.mjs")
#: The events that declare a link.
EVENT_NAMES = "sns|sqs|s3|eventBridge|cloudwatchEvent|cloudwatchLog|schedule"
#: The keys, types and plugin names without which a service has no link.
LINK_WORDS = rf"""\b(?:{EVENT_NAMES}|onError|destinations|constructs)["']?\s*:|AWS::(?:SNS|SQS|Events|Pipes)::"""
#: The words in the name of a plugin that adds links or grants.
PLUGIN_WORDS = r"sns|sqs|event-?bridge|dead-?letter|dlq|alarm|alert|subscription|existing-s3|s3-event|log-forwarding"

_KEY = rb"""(?m)(?:^|\r|[{,]\s*(?=["']))["']?%s["']?[ \t]*:"""
#: A key such as ``sns:``, an included file such as ``${file(a.yml)}``, or a plugin such as ``serverless-sqs-alarms``.
_MAY_HAVE_LINKS = re.compile(rf"{LINK_WORDS}|\$\{{+file\(|serverless-[\w-]*(?:{PLUGIN_WORDS})".encode())


def detect(name: str, data: bytes, products: Products) -> bool:
    """Return whether a file is a service that may have links, or that includes another file."""
    if b"service" not in data:
        return False
    base = os.path.basename(name).lower()
    if base.endswith(PROGRAMS):
        return base in PROGRAMS and (b"provider" in data or b"functions" in data)
    if b"provider" not in data or (base.endswith(".json") and "serverless" not in base):
        return False
    data = data.removeprefix(b"\xef\xbb\xbf")
    keys = [b"service", b"provider"]
    if "serverless" not in base:
        keys.append(rb"(?:functions|frameworkVersion|resources(?=:\s+Resources:))")
    if not all(re.search(_KEY % key, data) for key in keys):
        return False
    return _MAY_HAVE_LINKS.search(data) is not None or cloudformation.detect(name, data, products)
