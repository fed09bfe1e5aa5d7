"""Computes momlint's predictions for generated RabbitMQ clusters."""

from __future__ import annotations

from collections import Counter

from momlint.model.bridged.network import net_of
from momlint.model.network.export import topology_lines
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.source.quoting import yaml_name
from tests.readers.products.loading import join_brokers, load_files, read_files
from tests.readers.products.rabbitmq.model import Clusters

#: These findings are expected in random clusters and do not change the links.
OF_ONE = {"MOM805", "MOM811", "MOM816", "MOM818"}


class Judged:
    """The topology that momlint builds from definitions files."""

    def __init__(self, files: dict[str, str]) -> None:
        named = {f"{name}.json": text.encode() for name, text in files.items()}
        loaded = load_files(named, "rabbitmq")
        assert {problem.code for problem in loaded.problems} <= OF_ONE, loaded.problems
        assert loaded.topology is not None
        self.net = net_of(loaded.topology)
        self.classes = Classes(self.net)
        self.by_origin = [list(self.classes.of(origin)) for origin in range(len(self.net.names))]
        self.imported = "".join(topology_lines(join_brokers(read_files(named, "rabbitmq")), "amqp", yaml_name))

    def copies(self, publisher: str, topic: str) -> Counter[tuple[str, str]] | None:
        """Return the number of copies by broker and topic, or None for a loop."""
        language, sets = self.net.language, self.classes.sets
        tokens = language.tokens(topic)
        (scenario,) = [
            candidate
            for candidate in self.by_origin[self.net.names.index(publisher)]
            if all(sets.matches(inside, tokens) for inside in candidate.topics.inside)
            and not any(sets.matches(outside, tokens) for outside in candidate.topics.outside)
        ]
        result = compute_outcome(self.net, scenario)
        assert not result.growth
        if result.cycles:
            return None
        found: Counter[tuple[str, str]] = Counter()
        for (broker, called), count in result.arrivals.items():
            found[self.net.names[broker], language.text((*called.add, *tokens[called.cut :]))] += count
        return found


def name_of(clusters: Clusters, broker: str) -> str:
    """Return momlint's name for a broker."""
    file = clusters.brokers[broker].file
    return f"{file}/{broker}" if file == "c" else file
