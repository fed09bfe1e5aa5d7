"""Compute momlint's predicted deliveries for comparison with real brokers."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import net_of
from momlint.model.bridged.topic_class import TopicClass
from momlint.model.opened import Opened
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from tests.readers.products.loading import load_files
from tests.tools.flow.traced import traced


class Predicted:
    """The predictions for configuration files, which are given by broker name.

    `everywhere` lists filters that a generated manifest subscribes to on every broker. `folder` holds the files
    that the configurations refer to, and `version` is the version of the brokers in a manifest.
    """

    def __init__(
        self, files: Mapping[str, str], everywhere: Sequence[str] = (), folder: Path | None = None, version: str = ""
    ) -> None:
        if folder is not None:
            (self.loaded,) = _in_folder(files, folder, version).topologies
        elif everywhere:
            (self.loaded,) = _by_manifest(files, everywhere, version).topologies
        else:
            self.loaded = load_files({f"{name}.conf": text.encode() for name, text in files.items()})
        assert self.loaded.topology is not None
        self.topology = self.loaded.topology
        self.net = net_of(self.topology)
        self.names = self.net.names
        classes = Classes(self.net)
        self.sets = classes.sets
        self.by_origin = [list(classes.of(origin)) for origin in range(len(self.names))]

    @property
    def problems(self) -> list[str]:
        """Return the codes of the problems found while reading."""
        return [problem.code for problem in self.loaded.problems]

    @property
    def grows(self) -> bool:
        """Return whether a topic grows or shrinks on each pass of a loop."""
        return any(topic_class.deep for found in self.by_origin for topic_class in found)

    def topics(self) -> list[str]:
        """Return one example topic for each topic class of each broker."""
        language = self.net.language
        return list(
            dict.fromkeys(language.text(topic_class.example) for found in self.by_origin for topic_class in found)
        )

    def copies(self, publisher: str, topic: str) -> dict[tuple[str, str], int] | None:
        """Return the copies by (broker, topic), including the original, or None if the message loops.

        Assert that ``trace`` gives the same result as ``check``, so that the real brokers verify both.
        """
        tokens = self.net.language.tokens(topic)
        (topic_class,) = [found for found in self.by_origin[self.names.index(publisher)] if self._holds(found, tokens)]
        result = compute_outcome(self.net, topic_class)
        by_trace = traced(self.net, publisher, topic)
        if result.cycles or result.growth:
            assert by_trace is None
            return None
        counted = {(publisher, topic): 1}
        for (broker, called), number in result.arrivals.items():
            key = self.names[broker], self.net.language.text((*called.add, *tokens[called.cut :]))
            counted[key] = counted.get(key, 0) + number
        assert by_trace is not None
        by_trace[publisher, topic] += 1
        assert by_trace == counted
        return counted

    def _holds(self, topic_class: TopicClass, topic: Tokens) -> bool:
        inside = all(self.sets.matches(topic_filter, topic) for topic_filter in topic_class.topics.inside)
        return inside and not any(self.sets.matches(topic_filter, topic) for topic_filter in topic_class.topics.outside)


def _by_manifest(files: Mapping[str, str], everywhere: Sequence[str], version: str) -> Opened:
    stated = f", version: {version}" if version else ""
    lines = ["momlint: 1", "brokers:"]
    lines += [f"  {name}: {{config: {name}.conf{stated}}}" for name in files]
    lines += ["subscriptions:"]
    lines += [f'  - {{at: {name}, filter: "{topic_filter}"}}' for name in files for topic_filter in everywhere]
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            (Path(folder) / f"{name}.conf").write_text(text, encoding="utf-8")
        manifest = str(Path(folder) / "manifest.yaml")
        return open_bytes("\n".join(lines).encode(), manifest, Access.of(manifest))


def _in_folder(files: Mapping[str, str], folder: Path, version: str) -> Opened:
    for name, text in files.items():
        (folder / f"{name}.conf").write_text(text, encoding="utf-8")
    manifest = str(folder / "manifest.yaml")
    brokers = "".join(f"  {name}: {{config: {name}.conf, version: {version}}}\n" for name in files)
    return open_bytes(f"momlint: 1\nbrokers:\n{brokers}".encode(), manifest, Access.of(manifest))
