"""Recognises the calls of the modules that terraform-aws-modules publishes."""

from __future__ import annotations

import re
from typing import NamedTuple

from momlint.readers.formats.resources import Resource

#: A registry source, such as ``terraform-aws-modules/s3-bucket/aws//modules/notification``.
_SOURCE = re.compile(
    r"(?:registry\.(?:terraform\.io|opentofu\.org)/)?terraform-aws-modules/(?P<name>[\w-]+)/aws(?P<folder>//[\w/-]+)?"
)
#: A Git source, such as ``git::https://github.com/terraform-aws-modules/terraform-aws-sqs.git?ref=v4.2.0``.
_GIT_SOURCE = re.compile(
    r"(?:git::)?(?:\w+://)?(?:git@)?github\.com[:/]terraform-aws-modules/terraform-aws-(?P<name>[\w-]+)(?:\.git)?"
    r"(?P<folder>//[\w/-]+)?/*(?:\?ref=(?P<ref>.+))?"
)
#: One version, constraint or tag, such as ``4.2.0``, ``~> 4.2`` or ``v4.2.0``.
_VERSION = re.compile(r"(?P<operator>~>|=|v)?\s*(?P<numbers>\d{1,4}(?:\.\d{1,4}){1,2})")
#: Stands for the highest minor or patch version.
_NEWEST = 9999
_NO_LIMIT = re.compile(r"(?:>=?\s*[\d.]+)?")


class RegistrySource(NamedTuple):
    """A module such as ``sqs`` or ``lambda//modules/alias``, and the stated version or Git reference."""

    name: str
    version: str

    def installed(self, latest: int) -> tuple[int, ...] | None:
        """Return the version that Terraform installs, or None if that is unknown. `latest` is a major version."""
        if _NO_LIMIT.fullmatch(self.version):
            return latest, _NEWEST
        match = _VERSION.fullmatch(self.version)
        if match is None:
            return None
        numbers = tuple(map(int, match["numbers"].split(".")))
        return (*numbers[:-1], _NEWEST) if match["operator"] == "~>" else numbers


def registry_source(call: Resource) -> RegistrySource | None:
    """Return the source of a module call, or None for any other module or resource."""
    source = call.attributes.known("source") if call.type == "module" else ""
    if match := _SOURCE.fullmatch(source):
        version = str(call.attributes.get("version") or "")
    elif match := _GIT_SOURCE.fullmatch(source):
        version = match["ref"] or ""
    else:
        return None
    return RegistrySource(match["name"] + (match["folder"] or "").rstrip("/"), version.strip())
