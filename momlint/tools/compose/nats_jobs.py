"""Prints the two jobs of a NATS project. The first applies the streams, and the second waits for the links."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

from momlint.model.facts.images import NATS_BOX
from momlint.model.facts.nats_names import UniqueNames
from momlint.model.written_files import WAITING_SCRIPT
from momlint.plan.design import OPERATOR
from momlint.tools.compose.project import AUTHORITY_PATH, Certificate, Mount, Project, Service
from momlint.tools.compose.text import comment, rendered

_CREATION_SCRIPT, _STREAM_LIST, _LINK_LIST = "create-streams.sh", "streams.txt", "links.txt"


class StreamLine(NamedTuple):
    """A stream in the list of the first job. The job's program describes each `kind`."""

    kind: Literal["origin", "copy", "retired"]
    urls: Sequence[str]
    name: str
    purpose: str


class Awaited(NamedTuple):
    """What must work before the clients start."""

    #: Each host, with the numbers of the servers in its supercluster and of the leaf connections that those open.
    servers: list[tuple[str, int, int]]
    #: The URLs and the name of each stream whose sources must be active.
    sources: list[tuple[str, str]]
    #: The URLs and the name of each stream whose replicas must have its messages.
    replicated: list[tuple[str, str]]


def add_jobs(project: Project, streams: Sequence[StreamLine], awaited: Awaited) -> None:
    """Add the jobs and their files to a project that has all its servers."""
    names = UniqueNames()
    for service in project.services:
        names.take(service.name)
    operator = Certificate(OPERATOR)
    lines = [f"server {host} {servers} {leaves}\n" for host, servers, leaves in awaited.servers]
    lines += (f"source {urls} {stream}\n" for urls, stream in awaited.sources)
    lines += (f"replicas {urls} {stream}\n" for urls, stream in awaited.replicated)
    project.files[_LINK_LIST] = "".join(lines)
    project.files[WAITING_SCRIPT] = rendered("nats/wait-for-links.sh.j2", links=_LINK_LIST)
    waiting = Service(
        name=names.take("wait-for-links"),
        image=NATS_BOX.reference(),
        comment="Ends once the servers and their links have connected, and the sources copy.",
        working_dir="/setup",
        command=["sh", f"/setup/{WAITING_SCRIPT}"],
        environment={"NATS_CA": AUTHORITY_PATH, "NATS_CERT": operator.path, "NATS_KEY": operator.path},
        secrets=[operator],
        mounts=_mounts(WAITING_SCRIPT, _LINK_LIST),
        depends_on=dict.fromkeys((service.name for service in project.services), "service_started"),
        runs_once=True,
    )
    if streams:
        project.files[_CREATION_SCRIPT] = rendered("nats/create-streams.sh.j2")
        project.files[_STREAM_LIST] = "".join(
            f"# {comment(line.purpose)}.\n{line.kind} {','.join(line.urls)} {line.name}\n" for line in streams
        )
        definitions = ["streams"] if any(line.kind != "retired" for line in streams) else []
        creating = replace(
            waiting,
            name=names.take("create-streams"),
            comment="Brings the streams to their plan, and ends.",
            command=["sh", f"/setup/{_CREATION_SCRIPT}"],
            mounts=_mounts(_CREATION_SCRIPT, _STREAM_LIST, *definitions),
        )
        project.services.append(creating)
        waiting = replace(waiting, depends_on={creating.name: "service_completed_successfully"})
    project.services.append(waiting)


def _mounts(*paths: str) -> list[Mount]:
    return [Mount(path, f"/setup/{path}") for path in paths]
