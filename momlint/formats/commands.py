"""Classifies the commands of a container. `momlint.formats.scripts` has already evaluated its shell code."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from typing import Final

from momlint.formats.containers import Container
from momlint.source.origin import Sourced

_HARMLESS: Final = re.compile(
    r":|ch(?:own|mod|grp)|mkdir|touch|sleep|wait|kill|ls|stat|nc|ping|umask|ulimit|apk|apt(?:-get)?|openssl|keytool|id"
    r"|date|hostname|whoami|uname|env|printenv|getent|nslookup|dig|ip|which|command|type|[ep]?grep|pidof|ps|cat|head"
    r"|tail|cut|tr|awk|jq|wc|sort|seq|expr|base64|basename|dirname|envsubst|logger|curl|add(?:user|group)"
    r"|(?:user|group)(?:add|mod)|update-ca-certificates|mosquitto_(?:passwd|pub|sub|ctrl)|vmq-passwd"
)


def commands_of(container: Container) -> list[list[Sourced]]:
    """Return the commands that a container runs. Its main command comes last."""
    return [[*words] for words in (*container.steps, [*container.entrypoint, *container.command]) if words]


def program_of(command: Sequence[Sourced]) -> str:
    """Return the name of a command's program, without its folder."""
    return posixpath.basename(command[0].value)


def is_harmless(program: str) -> bool:
    """Return whether a program neither starts a broker nor changes a config, apart from output that is redirected."""
    return _HARMLESS.fullmatch(program) is not None
