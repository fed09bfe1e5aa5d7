"""Indexes the streams that an account has accepted, so that a new stream is not compared with each of them."""

from __future__ import annotations

from collections import Counter

from momlint.readers.products.nats.jetstream.placement import PlacedStream
from momlint.readers.products.nats.jetstream.quantities import bytes_of
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.streams import Stream
from momlint.source.values import Scalar


class AcceptedStreams:
    """The streams of one account. The totals and the subjects omit the streams that are not fully known."""

    def __init__(self) -> None:
        self.by_name: dict[str, PlacedStream] = {}
        self.count = 0
        #: The least number of bytes that the streams reserve, by kind of storage.
        self.reserved: Counter[str] = Counter()
        #: For each subject in `_subjects`: the position of its stream, the stream, and the subject as written.
        self._owners: list[tuple[int, PlacedStream, Scalar]] = []
        self._subjects = SubjectIndex()

    def add(self, placed: PlacedStream) -> None:
        """Record that the server creates a stream."""
        stream = placed.stream
        self.by_name[placed.name] = placed
        if stream.doubts:
            return
        self.count += 1
        self.reserved[storage_of(stream)] += reserved_bytes(stream)
        for subject in stream.subjects:
            self._subjects.add(subject.value)
            self._owners.append((self.count, placed, subject))

    def first_overlap(self, stream: Stream) -> tuple[Scalar, PlacedStream, Scalar] | None:
        """Return a subject of `stream`, the earliest stream that it overlaps, and the subject of that stream."""
        overlaps = []
        for subject in stream.subjects:
            if numbers := self._subjects.colliding(subject.value):
                rank, other, taken = self._owners[numbers[0]]
                overlaps.append((rank, (subject, other, taken)))
        return min(overlaps, key=lambda overlap: overlap[0])[1] if overlaps else None


def storage_of(stream: Stream) -> str:
    """Return a stream's kind of storage."""
    return stream.storage.value.lower() if stream.storage and stream.storage.value else "file"


def reserved_bytes(stream: Stream) -> int:
    """Return the least number of bytes that a stream reserves."""
    return (bytes_of(stream.max_bytes.value, 1000) or 0) if stream.max_bytes else 0
