"""Defines `Products`, which tells the format readers how to recognise each broker product.

The readers import no product. They receive this record, which merges the `Packaging` records of all products.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

from momlint.readers.formats.containers import Container
from momlint.readers.formats.distributions import Distributions, fewest_keywords
from momlint.readers.formats.packaging import Generator, Packaging
from momlint.source.files import Files

_QUERY_FLAGS: Final = frozenset(("-t", "--test-config", "-sl", "--signal", "-h", "--help", "--version"))


class BrokerSummary(NamedTuple):
    """The broker that a container runs."""

    kind: str
    has_problems: bool
    has_remote_addresses: bool


@dataclass(frozen=True, eq=False, kw_only=True)
class Products(Packaging):
    """The merged packaging of all products, and the functions that depend on all of them."""

    distributions: Distributions
    #: The products whose brokers can have links, in the order of detection.
    kinds: tuple[str, ...]
    #: The suffixes of config files.
    suffixes: tuple[str, ...]
    #: Words that many unrelated brokers have in their names.
    common_words: frozenset[str]
    #: Returns the product that a file with this name and content configures.
    kind_of: Callable[[str, bytes], str | None]
    #: Returns whether a file with this name could be a config file.
    may_be_config: Callable[[str], bool]
    #: Returns the name of the file that a template produces.
    without_template_suffix: Callable[[str], str]
    #: Returns the name that a broker takes from its file.
    stem_of: Callable[[str], str]
    #: Reads a container with its files. Returns None if it runs no broker.
    broker_in: Callable[[Container, Files], BrokerSummary | None]
    #: Returns whether a text may hold the address of a broker in the settings of a client.
    may_hold_address: Callable[[bytes], bool]

    @cached_property
    def client_ports(self) -> tuple[str, ...]:
        """Return the default ports for clients of the brokers that have a reader."""
        return tuple(sorted({str(port) for entry in self.distributions if entry.reader for port in entry.ports}))

    @cached_property
    def kind_pattern(self) -> str:
        """Return a pattern for the kind of any product."""
        return "|".join(self.kinds)

    @cached_property
    def name_pattern(self) -> str:
        """Return a pattern for the words in the images and charts of the servers that can have links."""
        patterns: list[str] = []
        for entry in self.distributions:
            if entry.reader in self.kinds and entry.programs:
                words = fewest_keywords((*entry.names, *(program.partition(" ")[0] for program in entry.programs)))
                patterns += [f"(?<![a-z]){re.escape(word)}" for word in entry.word_starts] or map(re.escape, words)
        return "|".join(patterns) or "(?!)"

    @cached_property
    def tool_pattern(self) -> str:
        """Return a pattern for the programs that configure a running broker."""
        return "|".join(map(re.escape, self.scripts.tools)) or "(?!)"

    @cached_property
    def _start(self) -> re.Pattern[str]:
        programs = (re.escape(program) + r"(?:\.sh)?" for entry in self.distributions for program in entry.programs)
        starts = "|".join((r"bitnami/scripts/\w+/run\.sh", self.scripts.starts, *programs))
        return re.compile(rf"(?:\S*/)?(?:{starts})(?!\S)")

    def mentions_tool(self, script: str) -> bool:
        """Return whether a script may call a program that configures a running broker."""
        return any(re.search(self.scripts.tool_mentions.get(tool, tool), script) for tool in self.scripts.tools)

    def starts_broker(self, words: Sequence[str]) -> bool:
        """Return whether a command starts a product."""
        return self._start.match(" ".join(words)) is not None and _QUERY_FLAGS.isdisjoint(words)

    def generator_of(self, text: str) -> Generator | None:
        """Return the generator, such as ``artemis create``, whose simulated config file has this text."""
        return next((generator for generator in self.scripts.generators if generator.marker in text), None)

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return ()
