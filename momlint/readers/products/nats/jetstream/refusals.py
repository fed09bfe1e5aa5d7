"""Finds the streams that a server refuses to create. The conditions follow ``checkStreamCfg`` in its source."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import permutations

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.readers.products.nats.jetstream.accepted import AcceptedStreams
from momlint.readers.products.nats.jetstream.placement import Homes, PlacedStream
from momlint.readers.products.nats.jetstream.provision import shortages
from momlint.readers.products.nats.jetstream.quantities import count_of, seconds_of
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import MAX_REPLICAS, Refusal, Stream, StreamSource, Transform
from momlint.readers.products.nats.subjects import collide, covers, is_valid, mapping_fault
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

#: The subjects that need ``no_ack`` since 2.10.17, and the parts of them that do not.
_RESERVED = ("$JS.>", "$JSC.>", "$NRG.>", "$SYS.>")
_EVENTS = ("$JS.EVENT.>", "$SYS.ACCOUNT.>")
#: In seconds.
_SHORTEST_WINDOW = 0.1


def is_refused(placed: PlacedStream, earlier: AcceptedStreams, homes: Homes) -> bool:
    """Report the first reason why the server refuses a stream. The `earlier` streams of its account exist."""
    stream, version = placed.stream, server_of(placed.broker).version
    old_refusals = () if version.at_least(2, 10) or stream.doubts else _before_2_10(stream, earlier)
    for at, reason, help_ in (*_refusals(stream, version), *old_refusals, *shortages(placed, earlier, homes)):
        placed.report("MOM813", at, phrase("stream-refused", stream=placed.name, why=reason), help_)
        return True
    overlap = None if stream.doubts else earlier.first_overlap(stream)
    if overlap is None:
        return False
    subject, other, taken = overlap
    message = phrase("streams-overlap", stream=placed.name, subject=subject.value, other=other.name, taken=taken.value)
    help_ = "give each subject to one stream, and let the other stream copy it with a source"
    placed.report("MOM813", subject, message, help_, taken)
    return True


def republishing(stream: Stream, version: Version) -> Transform | None:
    """Return what a stream republishes. Newer servers narrow ``>`` to the result of the stream's own transform."""
    republish, transform = stream.republish, stream.transform
    narrows = version.at_least(2, 12, 2) or (version.at_least(2, 11, 11) and not version.at_least(2, 12))
    if not (narrows and republish and transform and transform.target):
        return republish
    is_whole = [subject.value for subject in stream.subjects] == [transform.pattern.value]
    narrowed = republish.pattern.with_value(transform.target.value)
    is_wide = all(text and text.value == ">" for text in republish)
    return Transform(narrowed, narrowed) if is_whole and is_wide else republish


def _refusals(stream: Stream, version: Version) -> Iterator[Refusal]:
    """Yield the faults in a stream's own settings, subjects, sources, republishing and transforms."""
    yield from _settings(stream)
    yield from _subjects(stream, version)
    mirror = next((source for source in stream.sources if source.is_mirror), None)
    if mirror and (stream.subjects or stream.sources[1:]):
        yield mirror.name, phrase("mirror-with-input"), "use a source instead of the mirror"
    for source in stream.sources:
        yield from _source(stream, source, version)
    republish = republishing(stream, version)
    if republish and republish.target:
        target = republish.target
        for subject in stream.subjects:
            if not collide(subject.value, target.value):
                continue
            reason = phrase("republish-cycle", target=target.value, subject=subject.value)
            yield target, reason, "republish under a prefix that the stream does not store"
    transforms = [stream.transform, *(transform for source in stream.sources for transform in source.transforms)]
    for pattern, renamed in filter(None, [republish, *(transforms if version.at_least(2, 10) else ())]):
        if renamed and renamed.value != pattern.value and (help_ := mapping_fault(pattern.value, renamed.value)):
            yield renamed, phrase("invalid-transform", pattern=pattern.value, target=renamed.value), help_


def _settings(stream: Stream) -> Iterator[Refusal]:
    """Yield a refusal for an invalid name, too many replicas, or a duplicate window out of its range."""
    if re.search(r"[\s.*>/\\]", stream.name.value) and not unknown_names(stream.name.value):
        yield stream.name, phrase("stream-name-invalid"), "use letters, digits, `-` and `_`"
    if stream.replicas and (count_of(stream.replicas.value) or 0) > MAX_REPLICAS:
        yield stream.replicas, phrase("too-many-replicas", limit=MAX_REPLICAS), "use 1, 3 or 5 replicas"
    if stream.duplicate_window and (window := seconds_of(stream.duplicate_window.value)):
        age = seconds_of(stream.max_age.value) if stream.max_age else None
        if window < _SHORTEST_WINDOW:
            yield stream.duplicate_window, phrase("window-too-short"), "lengthen it; a number counts nanoseconds"
        elif age and window > age:
            yield stream.duplicate_window, phrase("window-exceeds-age"), "shorten the window, or raise the maximum age"


def _before_2_10(stream: Stream, earlier: AcceptedStreams) -> Iterator[Refusal]:
    """Compare filters with the subjects that streams listen on, which older servers do."""
    checks = [(stream.republish.pattern, stream.subjects)] if stream.republish else []
    subjects: list[Scalar] = []
    for source in stream.sources:
        if placed := earlier.by_name.get(source.name.value):
            origin = placed.stream
            subjects = subjects + origin.subjects
            if source.filter and subjects and not origin.doubts:
                checks.append((source.filter, subjects))
    for pattern, listened in checks:
        if not any(collide(pattern.value, subject.value) for subject in listened):
            yield pattern, phrase("filter-outside-subjects", filter=pattern.value), "correct it, or upgrade the server"


def _subjects(stream: Stream, version: Version) -> Iterator[Refusal]:
    for subject in stream.subjects:
        text = subject.value
        if not is_valid(text):
            help_ = "write subjects without spaces or empty tokens, with `>` only at the end"
            yield subject, phrase("stream-subject-invalid", subject=text), help_
        if _is_reserved(text, stream, version):
            yield subject, phrase("stream-subject-reserved", subject=text), "start the subject with a token of your own"
    index = SubjectIndex(subject.value for subject in stream.subjects)
    for position, first in enumerate(stream.subjects):
        for number in index.colliding(first.value):
            if number <= position:
                continue
            second = stream.subjects[number]
            reason = phrase("stream-subjects-overlap", subject=second.value, other=first.value)
            yield second, reason, "keep only subjects that do not overlap"


def _is_reserved(subject: str, stream: Stream, version: Version) -> bool:
    """Return whether the server refuses a subject of a stream because it uses that subject itself."""
    if not version.at_least(2, 10, 17):
        return covers("$JS.API.>", subject)
    is_event = any(covers(events, subject) for events in _EVENTS)
    return stream.acknowledges and not is_event and any(collide(subject, reserved) for reserved in _RESERVED)


def _source(stream: Stream, source: StreamSource, version: Version) -> Iterator[Refusal]:
    """Yield the faults of one source or mirror of a stream. Its transforms are checked only from 2.10."""
    # Without an external API, the stream's own name means the stream itself. Only a source with a filter may use it.
    if source.api is None and source.name.value == stream.name.value and (source.is_mirror or not source.filter):
        yield source.name, phrase("source-is-itself"), "name the origin's domain in `external`, such as `$JS.hub.API`"
    if source.api and source.api.value == "$JS.API":
        yield source.api, phrase("source-api-is-local"), "remove `external`, or use a domain's or an import's prefix"
    if not version.at_least(2, 10):
        return
    if source.filter and source.transforms:
        yield source.filter, phrase("filter-and-transforms"), "remove the filter; the transforms select the subjects"
    conflicts = collide if source.is_mirror else covers
    for (narrow, _), (wide, _) in permutations(source.transforms, 2):
        if conflicts(wide.value, narrow.value):
            reason = phrase("stream-subjects-overlap", subject=narrow.value, other=wide.value)
            yield narrow, reason, "select each subject in one transform only"
