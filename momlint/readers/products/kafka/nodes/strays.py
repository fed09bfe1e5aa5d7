"""Reports the topics and users that belong to no cluster, so that Strimzi ignores them (MOM808)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related, Severity
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.kafka.model.declared import STRAYS
from momlint.source.values import Table


def stray_problems(requests: Iterable[ApiRequest]) -> Iterator[Problem]:
    """Yield a warning for each request that describes such a resource."""
    for request in requests:
        if request.path[0].value != STRAYS or not isinstance(request.body, Table):
            continue
        name, kind = request.path[1], request.body.string("kind")
        label, meant = request.body.scalar("label"), request.body.scalar("cluster")
        related: tuple[Related, ...] = ()
        if label is None or meant is None:
            message = phrase("cluster-label-missing", kind=kind, name=name.value)
            advice = "add the label with the name of the `Kafka` resource"
        else:
            message = phrase("cluster-misspelt", kind=kind, name=name.value, written=label.value, meant=meant.value)
            advice = f"write `{meant.value}`"
            related = (Related(meant.source.file, meant.span, "the cluster is declared here"),)
        at, data = label or name, {"resource": f"{kind}/{name.value}"}
        yield Problem(
            code="MOM808",
            span=at.span,
            message=message,
            help=advice,
            related=related,
            file=at.source.file,
            label="ignored",
            data=data,
            severity=Severity.WARNING,
        )
