"""Chooses the cluster facts to pass to Helm, because ``helm template`` cannot ask a cluster."""

from __future__ import annotations

import base64
import json
import re
from typing import Final

from momlint.readers.formats.helm.actions import ACTION

#: Tried in this order if a template refuses the version that Helm assumes.
OLDER_VERSIONS: Final = ("1.33.0", "1.30.0", "1.27.0", "1.24.0")
LOOKUP: Final = re.compile(r"(?<![\w.$\"-])lookup(?=\s+[\"$(.])")
API_QUESTION: Final = re.compile(r"[$\w.]*\.Capabilities\.APIVersions\.Has\b")
#: One comparison of a constraint, such as ``<1.31.0-0``. The groups hold its operator and its second and third number.
_BOUND: Final = re.compile(r"([<>=~^]*)\s*v?1\.(\d{1,3})(?:\.(\d{1,3}))?")
_MAX_KEYS: Final = 200
_FOUND: Final = "${lookup}"


def allowed_versions(constraint: str) -> list[str]:
    """Return the versions at the bounds of a ``kubeVersion``, newest first. Helm decides which of them fit."""
    versions = set()
    for operator, minor_text, patch_text in _BOUND.findall(constraint):
        minor, patch = int(minor_text), int(patch_text or 0)
        if operator == "<":
            versions.add((minor, patch - 1) if patch else (minor - 1, 0))
        else:
            versions.add((minor + 1, 0) if operator == ">" else (minor, patch))
    return [f"1.{minor}.{patch}" for minor, patch in sorted(versions, reverse=True) if minor >= 0]


def deciding_versions(code: str) -> tuple[str, ...]:
    """Return a version on each side of the newest one that the templates compare with, and one below the oldest."""
    literals = re.findall(r'semverCompare\s+"([^"]*)"', code)
    minors = {int(minor) for literal in literals for _, minor, _ in _BOUND.findall(literal)}
    minors.update(map(int, re.findall(r"KubeVersion\.Minor[^{}\d]{0,40}(\d\d)\b", code)))
    if not minors:
        return ()
    return tuple(f"1.{minor}.0" for minor in sorted({max(minors) + 1, max(minors) - 1, min(minors) - 1}) if minor >= 0)


def with_api_answer(template: str, *, has_all: bool) -> str:
    """Return a template for a cluster that has every API, or none. The API becomes the operand of a comparison."""
    return API_QUESTION.sub('ne ""' if has_all else 'eq ""', template)


def with_lookups_answered(template: str) -> str:
    """Return a template in which ``lookup`` finds an object with unknown data.

    ``coalesce`` returns its first argument, and so ignores those of ``lookup``. The object has every key that the
    template may ask for.
    """
    words = re.findall(r'"([\w.-]+)"|\.(\w+)', " ".join(ACTION.findall(template)))
    keys = [*dict.fromkeys(quoted or field for quoted, field in words)][:_MAX_KEYS]

    def answered(call: re.Match[str]) -> str:
        is_secret = '"Secret"' in call.string[call.end() : call.end() + 40]
        fields = dict.fromkeys(keys, _FOUND)
        data = dict.fromkeys(keys, base64.b64encode(_FOUND.encode()).decode()) if is_secret else fields
        metadata = {"name": _FOUND, "namespace": _FOUND, "labels": fields, "annotations": fields}
        ports = [{"name": _FOUND, "port": _FOUND, "nodePort": _FOUND}]
        found = {"data": data, "metadata": metadata, "spec": fields | {"ports": ports}, "status": fields}
        return f"coalesce (fromJson `{json.dumps(found | {'items': [found]})}`)"

    return ACTION.sub(lambda action: LOOKUP.sub(answered, action[0]), template)
