"""Rules out from its bytes that a file describes an application, so that discovery need not parse it."""

from __future__ import annotations

import string
from collections.abc import Collection, Iterable
from functools import cache
from typing import Final, NamedTuple

from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.containers import Container
from momlint.readers.products.applications.keys import key_table
from momlint.source.files import File

#: Each character that can follow a key becomes a colon. Searching for plain words is then enough, and much faster.
_AFTER_KEY: Final = b"=,}#\r\n"
_SIMPLIFIED: Final = bytes.maketrans(
    string.ascii_uppercase.encode() + _AFTER_KEY, string.ascii_lowercase.encode() + b":" * len(_AFTER_KEY)
)
#: Keys are compared without separators and quotes. Removing zero bytes turns UTF-16 into ASCII.
_IGNORED: Final = b"._- \t\"'\\\0"


class _Screen(NamedTuple):
    #: Each of these is enough.
    certain: tuple[bytes, ...]
    #: A marker needs one of `signs`: the end of a key, a scheme or a Service. In YAML they may be on different lines.
    markers: tuple[bytes, ...]
    signs: tuple[bytes, ...]


def may_describe_application(data: bytes) -> bool:
    """Return whether a file may hold the address of a broker in the settings of a client."""
    screen = _screen()
    text = data.translate(_SIMPLIFIED, _IGNORED) + b":"
    if any(word in text for word in screen.certain):
        return True
    return any(marker in text for marker in screen.markers) and any(sign in text for sign in screen.signs)


def may_name_broker(container: Container, files: Iterable[File], surroundings: Surroundings) -> bool:
    """Return whether a container or its files may hold an address, by a key or by the host or port of a broker."""
    stated = [f"{name}={value.value}" for name, value in container.environment.items()]
    stated += (f"{word.value}=" for word in (*container.entrypoint, *container.command))
    texts = ["\n".join(stated).encode(errors="replace"), *(file.data for file in files)]
    if any(map(may_describe_application, texts)):
        return True
    words = {host for broker in surroundings.brokers for host in broker.hosts}
    words.update(str(port) for broker in surroundings.brokers for port, _ in broker.ports)
    content = b"\n".join(texts).replace(b"\0", b"").decode("latin-1").lower()
    return any(word in content for word in (*words, *key_table().markers))


@cache
def _screen() -> _Screen:
    table = key_table()
    certain = [ending for ending, role in table.endings.items() if role == "bootstrap"]
    # A Kafka client with names may take its address from a Secret.
    roles = ("host", "address", *table.names["kafka"])
    signs = [f"{ending}:" for ending, role in table.endings.items() if role in roles]
    # Each scheme and each name of a Service contains a marker.
    signs += [f"{scheme}://" for scheme in table.schemes]
    signs += [service.replace("-", "") for service in table.kafka_services]
    return _Screen(_shortest(certain), _shortest(table.markers), _shortest(signs))


def _shortest(words: Collection[str]) -> tuple[bytes, ...]:
    """Return the words that contain no other one."""
    return tuple(word.encode() for word in words if not any(other in word for other in words if other != word))
