"""Defines `Distribution`, the data that identifies a product, and the look-ups in a table of such records.

The table is in `momlint.readers.products.distributions`. A format receives it as ``products.distributions``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Final, NamedTuple

from momlint.source.placeholders import PLACEHOLDER

#: A registry host, and the namespaces under which registries mirror Docker's official images.
_MIRROR: Final = re.compile(r"(?:[^/]*[.:][^/]*/|localhost/|/)?(?:(?:docker/)?library/|amd64/|arm\d+v\d/)?")
#: What a private build adds to the name of a product, as in ``my-rabbitmq-cluster``.
_BUILD_WORDS: Final = re.compile(
    r"^(?:my|custom|docker)[-_]|(?:[-_](?:broker|server|cluster|ha|tls|ssl|docker|alpine|management|custom|rhel\d+))+$"
)
#: The scripts with which many images start their own server.
_START_SCRIPT: Final = re.compile(r"(?:\S*/)?(?:docker-)?(?:entrypoint|run)(?:\.sh)?(?: -.*)?")
#: The start of a command, a folder, or a wrapper such as ``exec`` or ``sh -c``.
_BEFORE_PROGRAM: Final = r"(?:^|[/;&] ?|\bexec |sh (?:-\w*c )?)"
_QUERY_FLAGS: Final = frozenset(("-h", "--help", "--version"))
#: The value in the ``images`` setting for an image that holds no broker.
APPLICATION: Final = "application"


class Distribution(NamedTuple):
    """One way in which a product ships. All strings are literal. Images, programs and charts are lower-case."""

    title: str
    #: The kind of the product that reads it. Without a reader, its workloads are reported as unread.
    reader: str = ""
    #: The published ("stock") images, without a registry.
    images: tuple[str, ...] = ()
    #: The names that identify an image in any namespace, as in ``acme/rabbitmq``.
    names: tuple[str, ...] = ()
    #: Set if other words contain its `names`. A longer name then mentions it only if a word starts with one of these.
    word_starts: tuple[str, ...] = ()
    #: The commands that start its server, without a folder or the suffix ``.sh``.
    programs: tuple[str, ...] = ()
    #: The flags with which those programs only use another server.
    client_flags: tuple[str, ...] = ()
    #: The commands that need a running server, in the same form.
    tools: tuple[str, ...] = ()
    #: The names of the Helm charts that start its server.
    charts: tuple[str, ...] = ()
    #: The custom resources from which a Kubernetes operator starts its server, as ``GROUP/Kind``.
    resources: tuple[str, ...] = ()
    #: The protocol of each default port for clients. A program that only links brokers has none.
    ports: Mapping[int, str] = {}
    #: Further words that suggest the product. They are too common to identify it.
    words: tuple[str, ...] = ()
    #: Parts of the paths, and prefixes of the variables, that its reader recognises in an image of any name.
    paths: tuple[str, ...] = ()
    variables: tuple[str, ...] = ()
    #: The folder, with a final slash, whose mount shows that an image of any name on one of its `ports` runs it.
    data_folder: str = ""

    @property
    def protocols(self) -> frozenset[str]:
        """Return the protocols that it serves by default."""
        return frozenset(self.ports.values())

    @property
    def keywords(self) -> tuple[str, ...]:
        """Return the words of which each of its images, names, programs and charts contains one."""
        programs = (program.partition(" ")[0] for program in self.programs)
        return fewest_keywords((*self.words, *self.images, *self.names, *self.charts, *programs))

    def images_advice(self, image: str, otherwise: str) -> str:
        """Return the advice to state that a private image works like this distribution, and then `otherwise`."""
        pattern = f"*{repository_of(image)}" if image.startswith("$") else repository_of(image)
        entry = f'images."{pattern}" = "{self.images[0]}"'
        return f"if it works like the stock image, add `{entry}` to momlint.toml; or {otherwise}"

    def is_shown_by(self, ports: Iterable[str], mounts: Iterable[str]) -> bool:
        """Return whether a container has one of its ports, and a mount at or below its `data_folder`."""
        has_data = bool(self.data_folder) and any(f"{path}/".startswith(self.data_folder) for path in mounts)
        return has_data and not set(ports).isdisjoint(map(str, self.ports))

    def is_started_by(self, command: Sequence[str]) -> bool:
        """Return whether its image starts a server with this entrypoint and command, as opposed to a tool."""
        text = " ".join(" ".join(command).lower().split())
        if not _QUERY_FLAGS.isdisjoint(command) or any(word in self.client_flags for word in re.split("[ =]", text)):
            return False
        if not text or text.startswith("-") or _START_SCRIPT.fullmatch(text):
            return True
        if any(program.split()[1:] == text.split()[:1] for program in self.programs):
            return True  # The entrypoint of the image is the program.
        programs = "|".join(map(re.escape, self.programs)) or "(?!)"
        return re.search(rf"{_BEFORE_PROGRAM}(?:{programs})(?:\.sh)?(?![^\s;&])", text) is not None


class Distributions:
    """A table of distributions. The look-ups return only brokers.

    `images` is the setting of that name. Each entry has a pattern, and the stock image that it stands for or
    `APPLICATION`.
    """

    def __init__(self, entries: Iterable[Distribution], images: Sequence[tuple[str, str]] = ()) -> None:
        # An exact name wins over a pattern, and a longer pattern over a shorter one.
        self._stated = sorted(images, key=lambda entry: ("*" in entry[0], -len(entry[0])))
        self._entries = tuple(entries)
        brokers = [entry for entry in self._entries if entry.ports]
        self._stock = {image for entry in self._entries for image in entry.images}
        self._by_image = {image: entry for entry in brokers for image in entry.images}
        self._by_name = {name: entry for entry in brokers for name in entry.names}
        self._by_chart = {chart: entry for entry in brokers for chart in entry.charts}

    def __iter__(self) -> Iterator[Distribution]:
        return iter(self._entries)

    def stated_as(self, image: str) -> str:
        """Return what the ``images`` setting says that an image is, or an empty string."""
        if not self._stated or not image:
            return ""
        spellings = [image.lower(), repository_of(image)]
        spellings += [_MIRROR.sub("", name, count=1) for name in spellings]
        for pattern, meant in self._stated:
            if any(fnmatchcase(name, pattern.lower()) for name in spellings):
                return meant
        return ""

    def of_image(self, image: str) -> Distribution | None:
        """Return the broker that an image holds, on any registry. An exporter, a console or an operator holds none."""
        parts = repository_of(self.stated_as(image) or image).split("/")
        by_name = self._by_name.get(parts[-1]) or self._by_name.get(_BUILD_WORDS.sub("", parts[-1]))
        return self._by_image.get("/".join(parts[-2:])) or by_name

    def of_container(self, image: str, command: Sequence[str]) -> Distribution | None:
        """Return the broker that an image starts with this entrypoint and command."""
        distribution = self.of_image(image)
        return distribution if distribution and distribution.is_started_by(command) else None

    def of_chart(self, chart: str) -> Distribution | None:
        """Return the broker that a chart starts. `chart` is a name, ``REPOSITORY/NAME``, a URL or an archive."""
        name = repository_of(chart.rstrip("/")).rpartition("/")[2]
        return self._by_chart.get(re.sub(r"-v?\d[\w.+-]*\.tgz$", "", name))

    def of_resource(self, group: str, kind: str) -> Distribution | None:
        """Return the broker that a Kubernetes operator starts for a custom resource."""
        return next((entry for entry in self._entries if f"{group}/{kind}" in entry.resources), None)

    def is_stock(self, image: str) -> bool:
        """Return whether an image is a published one, or a mirror of it under the same path."""
        return _MIRROR.sub("", repository_of(image), count=1) in self._stock

    @cached_property
    def keywords(self) -> tuple[str, ...]:
        """Return the keywords of all distributions."""
        stated = (
            max(re.split(r"[*?]", pattern.lower()), key=len) for pattern, meant in self._stated if meant != APPLICATION
        )
        return fewest_keywords((*stated, *(word for entry in self._entries for word in entry.keywords)))

    @cached_property
    def readable(self) -> list[tuple[Distribution, tuple[str, ...]]]:
        """Return the distributions that have a reader, each with its keywords."""
        return [(entry, entry.keywords) for entry in self._entries if entry.reader]

    @cached_property
    def publishers(self) -> frozenset[str]:
        """Return the namespaces of the stock images."""
        return frozenset(image.partition("/")[0] for image in self._stock if "/" in image)

    @cached_property
    def pattern(self) -> str:
        """Return a regular expression for any of the `keywords`."""
        return "|".join(map(re.escape, self.keywords)) or "(?!)"

    @cached_property
    def address(self) -> re.Pattern[str]:
        """Return a pattern for an address with a broker's scheme or default port, or in a setting for its protocol."""
        protocols = "|".join(sorted({protocol for entry in self._entries for protocol in entry.protocols}))
        ports = "|".join(sorted({str(port) for entry in self._entries for port in entry.ports}))
        setting = rf"(?:{protocols}|{self.pattern})_(?:bootstrap_)?(?:servers?|brokers?|host|ur[il])\b"
        return re.compile(rf"(?i)\b(?:{protocols})s?://|[a-z][\d-]{{0,3}}:(?:{ports})\b|{setting}")

    @cached_property
    def client_keywords(self) -> tuple[str, ...]:
        """Return the `keywords`, and the words of which each `address` contains one."""
        pairs = ((f":{port}", protocol) for entry in self._entries for port, protocol in entry.ports.items())
        return fewest_keywords((*self.keywords, *(word for pair in pairs for word in pair)))

    def may_concern(self, text: str) -> bool:
        """Return whether a text may name a distribution or hold an `address`. This filter only saves time."""
        return any(map(text.lower().__contains__, self.client_keywords))

    def is_mentioned(self, text: str) -> bool:
        """Return whether a text may name one of the distributions."""
        return any(map(text.lower().__contains__, self.keywords))


def repository_of(image: str) -> str:
    """Return an image in lower case, without its tag, digest and placeholders."""
    return re.sub(r":[^/]*$", "", PLACEHOLDER.sub("", image).partition("@")[0]).lower()


def fewest_keywords(words: Iterable[str]) -> tuple[str, ...]:
    """Remove the words that contain another one, because a search for the shorter word finds them too."""
    kept: list[str] = []
    for word in sorted(set(words), key=lambda word: (len(word), word)):
        if not any(part in word for part in kept):
            kept.append(word)
    return tuple(kept)
