"""Derives broker names from file names."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final, Protocol

from momlint.base.labels import VARIANT_WORDS, folders_of, reserve, with_folders
from momlint.readers.products.registry import LINKING_KINDS, SUFFIXES, without_template_suffix

#: Parts of a file name that describe the file and not its broker.
_FILE_WORDS: Final = frozenset(
    (
        *LINKING_KINDS,
        "nats-server",
        "qdrouterd",
        "skrouterd",
        "definitions",
        "server",
        "broker",
        "bridge",
        "bridges",
        "default",
        "conf",
        "config",
        "advanced",
    )
)
_FOLDER_WORDS: Final = frozenset(
    ("conf.d", "conf", "config", "etc", "qpid-dispatch", "skupper-router", "", ".", "..", *LINKING_KINDS)
) - {"mm2", "nanomq"}
#: Words that many unrelated brokers have in their names.
COMMON_WORDS: Final = _FILE_WORDS | VARIANT_WORDS | {"mqtt", "amqp", "rabbit", "mq", "amq", "kafka", "iot"}
#: Folders that lie between a broker's own folder and its configuration.
_LAYOUT_WORDS: Final = _FOLDER_WORDS | COMMON_WORDS | {"configs", "configuration", "cfg", "files", "templates", "data"}
_WITH_VARIANT: Final = (
    re.compile(r"(?P<rest>.+)[._-](?P<variant>[^._-]+)"),
    re.compile(r"(?P<variant>[^._-]+)[._-](?P<rest>.+)"),
)


class NamedBroker(Protocol):
    """A broker or its outline; see `momlint.model.network.broker.Broker`."""

    @property
    def id(self) -> str:
        """Return the broker's id."""

    @property
    def file(self) -> str:
        """Return the name of the main file."""

    @property
    def called(self) -> str | None:
        """Return the name that the configuration gives the broker."""


@lru_cache(maxsize=1 << 15)
def stem_of(file: str) -> str:
    """Return the distinctive part of a file's name, or else the nearest distinctive folder name."""
    *folders, name = file.replace("\\", "/").split("/")
    name = "emqx" if name == "base.hocon" else _without_suffix(without_template_suffix(name))
    words = [word for word in name.split(".") if word.lower() not in _FILE_WORDS]
    if words:
        return ".".join(words)
    return next((folder for folder in reversed(folders) if folder.lower() not in _FOLDER_WORDS), name)


@lru_cache(maxsize=1 << 15)
def host_names_of(file: str) -> frozenset[str]:
    """Return the host names that a path suggests: ``north/mqtt/mosquitto.conf`` gives ``mqtt`` and ``north``."""
    file = file.replace("/gnatsd.conf", "/nats.conf")  # `stem_of` keeps this name, because baselines record it.
    stem, folders = stem_of(file).lower(), file.lower().replace("\\", "/").split("/")[:-1]
    if stem in _LAYOUT_WORDS and stem in folders:
        distinctive = next((folder for folder in reversed(folders) if folder not in _LAYOUT_WORDS), stem)
        return frozenset({stem, distinctive})
    return frozenset({stem})


def split_variant(file: str, addressed: Container[str] = ()) -> tuple[str, str]:
    """Split ``a/mosquitto.dev.conf`` into ``a/mosquitto.conf`` and ``dev``. Other files have an empty variant.

    An unusual word, such as ``eu``, could also name a broker. It counts as a variant if the host names in `addressed`
    include the folder's name and not the word.
    """
    if (rendered := without_template_suffix(file)) != file:
        base, variant = split_variant(rendered, addressed)
        return base, variant or "template"
    folder, slash, name = file.rpartition("/")
    stem = _without_suffix(name)
    for pattern in _WITH_VARIANT:
        match = pattern.fullmatch(stem)
        if match is None:
            continue
        base, word = f"{folder}{slash}{match['rest']}{name[len(stem) :]}", match["variant"].lower()
        is_addressed = word in addressed or stem.lower() in addressed
        names_folder = match["rest"] in _FILE_WORDS and stem_of(base).lower() in addressed and not is_addressed
        is_release_slot = word in ("blue", "green", "canary") and match["rest"] in _FILE_WORDS and not is_addressed
        if word in VARIANT_WORDS or names_folder or is_release_slot:
            return base, word
    product, _, qualifier = stem.lower().partition(".")
    if product in _FILE_WORDS and qualifier.partition("-")[0] in VARIANT_WORDS and qualifier not in addressed:
        return f"{folder}{slash}{product}{name[len(stem) :]}", qualifier  # as in mosquitto.prod-eu.conf
    if stem.lower() in VARIANT_WORDS:
        return f"{folder}{slash}config{name[len(stem) :]}", stem.lower()
    return file, ""


def unique_names(
    brokers: Sequence[NamedBroker], preferred: Mapping[str, str], used: Iterable[str] = ()
) -> dict[str, str]:
    """Return a name for each broker id that is unique and not yet `used`.

    `preferred` has the names from a manifest or a packaging file.
    """
    names: dict[str, str] = {}
    taken = set(used)
    for broker in sorted(brokers, key=lambda candidate: candidate.id not in preferred):
        name = _own_name(broker, preferred)
        folders = _folders(broker) if name in taken else []
        while name in taken and folders:
            name = f"{folders.pop()}/{name}"
        names[broker.id] = reserve(name, taken)
    return names


def folder_names(brokers: Sequence[NamedBroker], preferred: Mapping[str, str]) -> dict[str, str]:
    """Return a name such as ``eu/rabbit`` for each broker that shares its own name with others, by id.

    The prefix is the shortest run of folders that distinguishes them. Brokers that no folder distinguishes are omitted.
    """
    namesakes: dict[str, list[NamedBroker]] = defaultdict(list)
    for broker in brokers:
        namesakes[_own_name(broker, preferred)].append(broker)
    names: dict[str, str] = {}
    for name, group in namesakes.items():
        if len(group) == 1:
            continue
        # Overlays share the file of their base. An id starts with the file of the broker's own project.
        projects = [folders_of(broker.id.partition("#")[0]) for broker in group]
        if prefixed := with_folders(name, [*map(_folders, group)]) or with_folders(name, projects):
            names.update(zip((broker.id for broker in group), prefixed, strict=True))
    return names


def _own_name(broker: NamedBroker, preferred: Mapping[str, str]) -> str:
    return preferred.get(broker.id) or broker.called or stem_of(broker.file)


def _folders(broker: NamedBroker) -> list[str]:
    # The name of an embedded text continues after "#" with a path that the repository does not have.
    return folders_of(broker.file.partition("#")[0] if broker.id != broker.file else broker.file)


def _without_suffix(name: str) -> str:
    stem = name.rpartition(".")[0]
    return stem if stem and name.lower().endswith((*SUFFIXES, ".yaml", ".cfg", ".hocon")) else name
