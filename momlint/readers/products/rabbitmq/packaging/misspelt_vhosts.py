"""Finds the Messaging Topology Operator objects that misspell the name of a virtual host (MOM808).

The operator creates no virtual host for an object, so the broker refuses the object.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.findings import Problem, Related
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar


def misspelt_vhosts(resources: Sequence[KubernetesObject]) -> dict[KubernetesObject, Problem]:
    """Return an error for each object of one broker whose virtual host name is probably a typing error.

    Such a name occurs only once, and closely resembles a name that several other objects use. A quite different name is
    accepted, because that virtual host may be declared elsewhere.
    """
    names = {resource: name for resource in resources if (name := _vhost_of(resource))}
    declared = {name.value: name for resource, name in names.items() if resource.kind == "Vhost"}
    if any(map(unknown_names, declared)):
        return {}
    uses = Counter(name.value for name in names.values())
    common = {name.value: name for name in names.values() if uses[name.value] > 1}
    undeclared = [name for text, name in common.items() if text not in declared]
    used = [name for text, name in declared.items() if text in common]
    problems = {}
    for resource, name in names.items():
        if uses[name.value] > 1 or unknown_names(name.value):
            continue
        # Either the declaration misspells a name that several objects use, or one object misspells a declared name.
        if resource.kind == "Vhost" and (meant := _meant(name, undeclared)):
            message = phrase("declared-vhost-misspelt", written=name.value, meant=meant.value)
            problems[resource] = _error(resource, name, message, meant)
        elif resource.kind != "Vhost" and (meant := _meant(name, used)):
            message = phrase(
                "vhost-misspelt", kind=resource.kind, name=resource.name.value, written=name.value, meant=meant.value
            )
            problems[resource] = _error(resource, name, message, meant)
    return problems


def _vhost_of(resource: KubernetesObject) -> Scalar | None:
    name = resource.spec.get("name" if resource.kind == "Vhost" else "vhost")
    return name if isinstance(name, Scalar) else None


def _meant(written: Scalar, names: Iterable[Scalar]) -> Scalar | None:
    return next((name for name in names if is_slip(written.value, name.value)), None)


def _error(resource: KubernetesObject, at: Scalar, message: str, meant: Scalar) -> Problem:
    return Problem(
        "MOM808",
        at.span,
        message,
        help=f"write `{meant.value}`, or declare both virtual hosts",
        related=(Related(meant.source.file, meant.span, "a similar name"),),
        file=at.source.file,
        label="no other object has this name",
        data={"resource": f"{resource.kind}/{resource.name.value}"},
    )
