"""Finds the subjects that overlap a subject, without comparing it with each of them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from momlint.readers.products.nats.subjects import collide


@dataclass(slots=True)
class _Node:
    """The numbers of the subjects that end at a token, and the tokens that follow it."""

    ends: list[int] = field(default_factory=list)
    children: dict[str, _Node] = field(default_factory=dict)


class SubjectIndex:
    """A trie of subjects, which are numbered from 0 in the order of their addition. They may have wildcards."""

    def __init__(self, subjects: Iterable[str] = ()) -> None:
        self._subjects: list[str] = []
        self._root = _Node()
        for subject in subjects:
            self.add(subject)

    def add(self, subject: str) -> None:
        """Store a subject under the next number."""
        node = self._root
        for token in subject.split("."):
            node = node.children.setdefault(token, _Node())
        node.ends.append(len(self._subjects))
        self._subjects.append(subject)

    def colliding(self, subject: str) -> list[int]:
        """Return the sorted numbers of the subjects that overlap `subject`."""
        nodes = [self._root]
        # A `>` on either side ends the comparison, so every subject below these nodes is a candidate.
        subtrees: list[_Node] = []
        for token in subject.split("."):
            if token == ">":
                subtrees += nodes
                nodes = []
                break
            subtrees += (node.children[">"] for node in nodes if ">" in node.children)
            if token == "*":
                nodes = [child for node in nodes for child in node.children.values()]
            else:
                nodes = [node.children[key] for node in nodes for key in (token, "*") if key in node.children]
        for node in subtrees:
            subtrees += node.children.values()
        candidates = {number for node in (*nodes, *subtrees) for number in node.ends}
        return sorted(number for number in candidates if collide(subject, self._subjects[number]))
