"""Decides from a setting's name whether a comparison or an excerpt may quote its value.

A change often rotates a secret, and a secret can have any name and any form. A comparison therefore quotes a value only
if it is a switch, or if every word of its setting's name is listed here and the value is short and plain.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.findings.masking.text import mask

#: The last word of a harmless setting, which says what the value is: a quantity, a choice or the name of an object.
_SUBJECTS: Final = frozenset(
    """
    acks age bytes capacity count days delay expires factor hours interval length limit messages min minutes ms msgs
    partitions period port ports priority ratio replicas seconds seq size storage threads timeout ttl window
    class compression discard durable engine format image kind mode modes overflow policy retention role roles strategy
    type version
    app broker chart cluster destination exchange filter hostname mountpath name namespace pattern pools prefix queue
    routingkey source stream subject subjects topic vhost volumes zone clusterid nodeid brokerid subnetids folder
    connection consumers listener locator reference
    """.split()  # noqa: SIM905
)
#: The other words that such a name may have.
_QUALIFIERS: Final = frozenset(
    """
    access active alternate api auto cfg claim cleanup config consumer controller data dead default delayed delete
    delivery deployment dest dup duplicate first group history host in initial instance insync io isr kafka kraft leader
    letter log management master max message mirror msg network node num offsets per persist pod process
    quorum replication resource retry revision segment service src state target transaction visibility volume x
    """.split()  # noqa: SIM905
)
#: The further last words of the settings whose value an excerpt shows. A comparison quotes none of them.
_EXCERPT_SUBJECTS: Final = frozenset(
    """
    address addresses bind connections container dir file group groups hops host hosts keepalive listen listeners match
    max namespaces path payload protocol qos queues repository selector server servers service tag target topics voters
    """.split()  # noqa: SIM905
)
_SECRET_NAME: Final = re.compile(r"(?i)pass|secret|token|credential|cookie|login")
#: These pairs count as one word, because neither "key" nor "id" is harmless on its own.
_COMPOUNDS: Final = re.compile(r"\b(routing(?= key)|(?:cluster|node|broker|subnet)(?= ids?\b)|mount(?= path)) ")
#: Anything below a field with one of these words is secret, as in `secretKeyRef.name`.
SECRET_FIELD: Final = re.compile(r"(?i)pass|secret|token|credential|cookie|api.?key|\bur[il]\b")
SWITCH: Final = re.compile(r"(?i)true|false|yes|no|on|off|null|none")
#: A number, a name, a filter, a path, an image or a list of those. An assignment or a URL can carry a secret.
_PLAIN: Final = re.compile(r"""(?!.*://)[\w.:/@#*>+^$|\\(){}\[\]"', -]{0,200}""")


def is_harmless(setting: str, value: str) -> bool:
    """Return whether a value is known to be no secret. `setting` is a key, or a path of keys joined by dots."""
    if SECRET_FIELD.search(setting):
        return False
    if SWITCH.fullmatch(value):
        return True
    return _is_harmless_name(setting) and _PLAIN.fullmatch(value) is not None and mask(value) == value


def is_plain_setting(key: str, value: str) -> bool:
    """Return whether an excerpt may show the first value of a key, because the key's last word says what it is."""
    words = _words_of(key)
    if not words or _SECRET_NAME.search(key) or "@" in value:
        return False
    return words[-1] in _SUBJECTS or words[-1] in _EXCERPT_SUBJECTS


def _is_harmless_name(setting: str) -> bool:
    words = _words_of(setting.rpartition(".")[2])
    return bool(words) and words[-1] in _SUBJECTS and all(word in _SUBJECTS or word in _QUALIFIERS for word in words)


def _words_of(key: str) -> list[str]:
    spaced = " ".join(re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+|[^\W_]", key)).lower()
    return _COMPOUNDS.sub(r"\1", spaced).split()
