"""The records that a chart's adapter returns."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.filesystem import FixedValues
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.pod_sets import UNKNOWN_VALUE, PodSet
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Scalar, Table

#: The labels that charts give a pod besides those that select it.
CHART_LABELS: Final = {
    "helm.sh/chart": UNKNOWN_VALUE,
    "app.kubernetes.io/version": UNKNOWN_VALUE,
    "app.kubernetes.io/managed-by": "Helm",
}


class ChartWorkload(NamedTuple):
    """A StatefulSet with one container, and the headless Service `subdomain`. The last fields are those of `Pod`."""

    name: str
    subdomain: str
    replicas: int
    labels: Mapping[str, str]
    image: str
    #: The container's ports by name.
    ports: Mapping[str, int]
    #: The mount path of its data volume, located at the value that decides whether the volume lasts.
    data_folder: Scalar
    is_persistent: bool
    #: Describes the placement of the derived StatefulSet.
    pod_sets: Callable[[KubernetesObject], Sequence[PodSet]]
    #: Further fields of the container, and the volumes that they mount, in Kubernetes' own schema.
    container: Table | None = None
    volumes: Sequence[Table] = ()
    files: Mapping[str, Scalar | TextBuilder] = {}
    declared: object = None
    requests: Sequence[ApiRequest] = ()
    fixed_values: FixedValues | None = None


class ChartService(NamedTuple):
    """A Service. `options` are values that have the names of its fields, such as ``type`` and ``annotations``."""

    name: str
    selector: Mapping[str, str]
    ports: Sequence[Table]
    options: Table


class ChartOutput(NamedTuple):
    """What one release starts. An empty `namespace` is that of the release."""

    namespace: str
    workloads: Sequence[ChartWorkload]
    services: Sequence[ChartService]
    secrets: Mapping[str, Mapping[str, Scalar]] = {}
    #: The spec of each NetworkPolicy by its name.
    policies: Mapping[str, Table] = {}
