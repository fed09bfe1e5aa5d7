"""Adds an old doubt to a version of an estate: an unread broker, or a duplicate.

A deployment gets two further Mosquitto brokers, and a requirement that makes them a part of it. A topology file without
a deployment gets a further document, which can only have the duplicate. No line of the estate moves.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping

UNREAD, DUPLICATE = "unread", "duplicate"
_TOPOLOGY = "topology.yaml"
_LISTENER = "listener 1883\nallow_anonymous true\n"
_REQUIREMENT = "momlint: 1\ntopics:\n  zinc: {publishers: [zinc-in], subscribers: [zinc-out], tolerate: none}\n"
_DOCUMENT = f"""\
---
{_REQUIREMENT}name: zinc
routing: {{product: mosquitto}}
brokers: [zinc-in, zinc-via, zinc-out]
links: [{{from: zinc-in, to: zinc-out}}, {{from: zinc-in, to: zinc-via}}, {{from: zinc-via, to: zinc-out}}]
"""


def can_have(files: Mapping[str, str], doubt: str) -> bool:
    """Tell whether an estate can have a doubt. A further broker would differ from a design."""
    return "design: true" not in files[_TOPOLOGY] and (doubt == DUPLICATE or _deployment_of(files) is not None)


def with_doubt(files: Mapping[str, str], doubt: str) -> dict[str, str]:
    """Return the files with a doubt that concerns none of their routes."""
    path = _deployment_of(files)
    if path is None:
        return {**files, _TOPOLOGY: files[_TOPOLOGY] + _DOCUMENT}
    services = _service("zinc-in", ".") + _service("zinc-out", ".")
    bridges = _bridge("first")
    if doubt == UNREAD:
        services += _service("zinc-unread", "/srv")
    else:
        bridges += _bridge("second")
    folder = posixpath.normpath(f"{path}/zinc")
    # An entry for each broker must leave the further ones out.
    topology = files[_TOPOLOGY].replace("except: [", 'except: ["zinc-*", ')
    return {
        **files,
        _TOPOLOGY: topology + "include: [zinc.yaml]\n",
        "zinc.yaml": _REQUIREMENT,
        f"{folder}/compose.yaml": f"services:\n{services}",
        f"{folder}/zinc-in.conf": _LISTENER + bridges,
        f"{folder}/zinc-out.conf": _LISTENER,
    }


def _deployment_of(files: Mapping[str, str]) -> str | None:
    key = re.search(r"^deployment: (\S+)$", files[_TOPOLOGY], re.MULTILINE)
    return key[1] if key else None


def _service(name: str, folder: str) -> str:
    volume = f"{folder}/{name}.conf:/mosquitto/config/mosquitto.conf"
    return f"  {name}:\n    image: eclipse-mosquitto:2\n    volumes: [{volume}]\n"


def _bridge(name: str) -> str:
    return f"connection {name}\naddress zinc-out:1883\ntopic zinc out 1\n"
