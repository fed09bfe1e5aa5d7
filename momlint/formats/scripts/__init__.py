"""Recognises shell scripts that set up or start brokers. `momlint.formats.scripts.projects` reads them."""

from __future__ import annotations

import os
import re

SUFFIXES = (".sh", ".bash", ".zsh", ".ksh")

#: Pairs of a literal and the pattern that must follow it. Testing the literal first keeps unrelated scripts cheap.
_RELEVANT = (
    (b"rabbitmq", rb"ctl|admin"),
    (b"nats", rb"-(?:streaming-)?server|d\b"),
    (b"mosquitto", rb"\b.{0,200} --?c"),
    (b"connect", rb"-mirror-maker|ors\b(?<=/connectors)"),
    (b"kafka", rb"(?:-mirror-maker|\.tools\.MirrorMaker)(?s:.{0,1000}?)-consumer\.config"),
    (b"artemis", rb"[\"']?[\s\\]+create\b"),
    (b"1567", rb"[1-9]\b"),
    (b"/api/", rb"parameters|policies|definitions|bindings|exchanges|queues"),
    (b"federation-upstream", b""),
    (b"/shovel", b""),
    (b"service create ", rb"(?s:.{0,1000}?)(?:rabbitmq|nats|mosquitto|emqx|(?:nano|verne|active)mq)"),
    (b" run ", rb"(?<=(?:docker|podman) run )(?s:.{0,1000}?)(?:rabbitmq|nats|mosquitto|emqx|(?:nano|verne|active)mq)"),
)
_COMMAND = rb"(?m)^[ \t]*+(?:[\w./]*/)?(?:sudo|docker|kubectl|curl|exec|rabbitmq\w+|nats-server|gnatsd|mosquitto) "
#: Names without a suffix that are build files or documents.
_OTHER_NAME = r"file$|^(?:readme|install|licen[cs]e|change(?:s|log)|history|news|todo|notes|contributing|howto)$"


def concerns_brokers(data: bytes) -> bool:
    """Return whether shell code may set up or start a broker."""
    return any(re.search(b"%s(?:%s)" % pair, data) for pair in _RELEVANT if pair[0] in data)


def detect(name: str, data: bytes) -> bool:
    """Return whether a file is a shell script that may set up or start a broker."""
    name = os.path.basename(name).lower()
    if ("." in name and not name.endswith(SUFFIXES)) or not concerns_brokers(data) or b"\0" in data:
        return False
    if data.startswith(b"#!"):
        return re.match(rb"#!.*\b(?:ba|a|da|k|z)?sh\b", data) is not None
    return "." in name or (not re.search(_OTHER_NAME, name) and re.search(_COMMAND, data) is not None)
