"""Reads the streams that the requests of `momlint.readers.products.nats.packaging.api` leave behind."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.containers import ApiRequest, ClientCall
from momlint.readers.formats.strings import unknown_value
from momlint.readers.products.nats.packaging.api import tables_of, unlisted
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Table, Value, overlaid, walk

#: The most copies that a stream can have.
MAX_REPLICAS: Final = 5
#: Why a server refuses a stream: the location, the reason and the advice.
Refusal: TypeAlias = tuple[Scalar, str, str]


class Transform(NamedTuple):
    """Selects the subjects that match `pattern`, and renames them to `target` if that is given."""

    pattern: Scalar
    target: Scalar | None = None


class StreamSource(NamedTuple):
    """A source or a mirror. `api` is None unless it is external. `filter` and `transforms` exclude each other."""

    name: Scalar
    is_mirror: bool
    api: Scalar | None
    deliver: str
    filter: Scalar | None
    transforms: tuple[Transform, ...]


@dataclass(slots=True, eq=False)
class Stream:
    """A stream that a client with `login` creates in `domain`, or else at its own server.

    `doubts` are the gaps that matter only if another stream or a requirement depends on this one.
    """

    name: Scalar
    login: str
    domain: str
    subjects: list[Scalar] = field(default_factory=list)
    sources: list[StreamSource] = field(default_factory=list)
    transform: Transform | None = None
    republish: Transform | None = None
    retention: Scalar | None = None
    acknowledges: bool = True
    no_ack: Scalar | None = None
    max_age: Scalar | None = None
    max_messages: Scalar | None = None
    max_per_subject: Scalar | None = None
    #: Whether a full stream refuses further messages, instead of removing old ones.
    discards_new: bool = False
    #: These two are empty if the client decides them at run time.
    replicas: Scalar | None = None
    storage: Scalar | None = None
    persist_mode: Scalar | None = None
    #: The cluster that must hold it, and the tags that its servers must have.
    cluster: Scalar | None = None
    tags: list[Scalar] = field(default_factory=list)
    #: Whether the settings that are None certainly have their defaults.
    has_defaults: bool = True
    #: The settings that only decide whether the server accepts the stream.
    max_bytes: Scalar | None = None
    duplicate_window: Scalar | None = None
    doubts: list[Problem] = field(default_factory=list)
    #: The command that creates it, and how that connects, if the files show it.
    creation: tuple[Scalar, ClientCall] | None = None


def read_streams(
    requests: Sequence[ApiRequest], problems: list[Problem], with_login: Callable[[ApiRequest], ApiRequest]
) -> list[Stream]:
    """Apply the requests in order. Add the gaps that always matter to `problems`. `with_login` completes a request."""
    current: dict[tuple[str, ...], ApiRequest] = {}
    for request in requests:
        key = tuple(part.value for part in request.path)
        if request.method == "DELETE":
            current.pop(key, None)
        elif request.method == "PUT":
            current[key] = request
        else:
            earlier = current.get(key, request._replace(is_certain=False))
            body = _edited(earlier.body, request.body)
            current[key] = earlier._replace(body=body, is_certain=earlier.is_certain and request.is_certain)
    streams = []
    for request in current.values():
        try:
            streams.append(_stream(with_login(request), problems))
        except Invalid as error:
            problems.append(replace(error.problem, message=phrase("stream-not-read", why=error)))
    return streams


def _edited(*bodies: Value) -> Table:
    """Return a configuration after an edit, which keeps the parts of the placement that it does not state."""
    tables = [body for body in bodies if isinstance(body, Table)]
    edited = overlaid(*tables)
    placements = [placement for table in tables if isinstance(placement := table.get("placement"), Table)]
    if placements:
        edited["placement"] = overlaid(*placements)
    return edited


def _stream(request: ApiRequest, problems: list[Problem]) -> Stream:
    """Build a stream from the request that creates it. The body has the JSON format of the JetStream API."""
    (login, domain, name), body = request.path, request.body
    assert isinstance(body, Table)
    problems += unlisted(body, "stream")
    stream = Stream(
        name, login.value, domain.value, retention=body.scalar("retention"), has_defaults=request.is_certain
    )
    if request.client is not None and request.is_certain:
        stream.creation = request.at, request.client
    stream.no_ack = body.scalar("no_ack")
    stream.acknowledges = body.string("no_ack") in ("", "false")
    stream.replicas, stream.storage = body.scalar("num_replicas"), body.scalar("storage")
    stream.max_bytes, stream.max_age = body.scalar("max_bytes"), body.scalar("max_age")
    stream.max_messages, stream.max_per_subject = body.scalar("max_msgs"), body.scalar("max_msgs_per_subject")
    stream.discards_new = body.string("discard").lower() == "new"
    stream.duplicate_window, stream.persist_mode = body.scalar("duplicate_window"), body.scalar("persist_mode")
    stream.cluster, stream.tags = _placement(body.get("placement"))

    def check_known(*values: Value, gaps: list[Problem] = problems) -> bool:
        """Add the first placeholder in the values to `gaps`. Return whether they have none."""
        unknowns = [*_unknowns(values)]
        gaps += unknowns[:1]
        return not unknowns

    def transform(table: Table) -> Transform | None:
        problems.extend(unlisted(table, "stream.transform"))
        pattern, target = (table.scalar(key) if table.string(key) else None for key in ("src", "dest"))
        return Transform(pattern or (target or name).with_value(">"), target) if table else None

    def source(table: Table, *, is_mirror: bool) -> Iterator[StreamSource]:
        external, origin = table.table("external"), table.scalar("name")
        problems.extend([*unlisted(table, "stream.source"), *unlisted(external, "stream.external")])
        if origin is None:
            raise Invalid(name, phrase("source-without-name"))
        parts = [table.get(key) for key in ("filter_subject", "subject_transforms")]
        if check_known(origin, external, *parts, gaps=stream.doubts):
            api = (external.scalar("api") or origin.with_value("")) if external else None
            selected = table.scalar("filter_subject") if table.string("filter_subject") else None
            transforms = tuple(filter(None, map(transform, tables_of(table, "subject_transforms"))))
            yield StreamSource(
                name=origin,
                is_mirror=is_mirror,
                api=api,
                deliver=external.string("deliver"),
                filter=selected,
                transforms=transforms,
            )
        else:
            problems.append(stream.doubts[-1])

    if not request.is_certain:
        help_ = "create the stream without a condition, and with all its settings"
        stream.doubts.append(request.at.problem(phrase("stream-uncertain", stream=name.value), help_))
    check_known(name, domain, stream.retention, gaps=stream.doubts)
    stream.subjects = [subject for subject in body.scalars("subjects") if check_known(subject, gaps=stream.doubts)]
    mirrors = [body.table("mirror")] if body.table("mirror") else []
    stream.sources += (parsed for table in mirrors for parsed in source(table, is_mirror=True))
    stream.sources += (parsed for table in tables_of(body, "sources") for parsed in source(table, is_mirror=False))
    if not (stream.doubts or stream.subjects or stream.sources):
        stream.subjects = [name]
    if check_known(body.table("subject_transform"), gaps=stream.doubts):
        stream.transform = transform(body.table("subject_transform"))
    if check_known(body.table("republish")) and body.table("republish").string("dest"):
        stream.republish = transform(body.table("republish"))
    return stream


def _placement(placement: Value) -> tuple[Scalar | None, list[Scalar]]:
    """Return the cluster and the tags of a placement. One that is a placeholder may name any cluster."""
    if isinstance(placement, Scalar):
        return placement if unknown_names(placement.value) else None, []
    if not isinstance(placement, Table):
        return None, []
    cluster = placement.scalar("cluster") if placement.string("cluster") else None
    return cluster, [tag for tag in placement.scalars("tags") if tag.value]


def _unknowns(values: Sequence[Value]) -> Iterator[Problem]:
    for _, text in walk([*values]):
        for name in unknown_names(text.value):
            yield unknown_value(text, phrase("this-stream"), name)
