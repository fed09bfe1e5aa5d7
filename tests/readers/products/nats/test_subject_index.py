"""Tests the index of NATS subjects against a comparison of every pair."""

from __future__ import annotations

from itertools import product

from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.subjects import collide


def test_the_index_finds_exactly_the_overlapping_subjects() -> None:
    tokens = ("a", "b", "*", ">", "")
    subjects = [".".join(parts) for length in (1, 2, 3) for parts in product(tokens, repeat=length)]
    index = SubjectIndex(subjects)
    for subject in subjects:
        assert index.colliding(subject) == [number for number, other in enumerate(subjects) if collide(subject, other)]
