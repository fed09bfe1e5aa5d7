"""Classifies the commands of a container. `momlint.formats.scripts` has already evaluated its shell code."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from typing import Final

from momlint.formats.containers import Container
from momlint.source.origin import Sourced

_SERVER: Final = re.compile(
    r"(?:\S*/)?(?:mosquitto|nats-(?:streaming-)?server|gnatsd|rabbitmq-server|start_vernemq|artemis run"
    r"|artemis-service (?:re)?start"
    r"|(?:emqx|nanomq|vernemq|activemq) (?:start|foreground|console)|bitnami/scripts/\w+/run\.sh|confluent/docker/run"
    r"|kafka-mirror-maker(?:\.sh)?|(?:kafka-run-class(?:\.sh)?|java) (?:.* )?kafka\.tools\.MirrorMaker"
    r"|(?:qd|sk)routerd|connect-(?:mirror-maker|distributed|standalone)(?:\.sh)?|java .*activemq.* start)(?!\S)"
)
_QUERY_FLAGS: Final = frozenset(("-t", "--test-config", "-sl", "--signal", "-h", "--help", "--version"))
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


def starts_broker(words: Sequence[str]) -> bool:
    """Return whether a command starts a supported product."""
    return _SERVER.match(" ".join(words)) is not None and _QUERY_FLAGS.isdisjoint(words)


def artemis_instance(words: Sequence[str]) -> str | None:
    """Return the folder of the Artemis instance that a command starts, if its path shows it."""
    found = re.fullmatch(r"(.*)/artemis(?: run|-service (?:re)?start)", " ".join(words[:2]))
    return posixpath.normpath(f"{found[1]}/..") if found else None


def is_harmless(program: str) -> bool:
    """Return whether a program neither starts a broker nor changes a config, apart from output that is redirected."""
    return _HARMLESS.fullmatch(program) is not None
