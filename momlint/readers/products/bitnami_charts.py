"""The names, labels and options that Bitnami's charts share."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.readers.formats.kubernetes.charts.values import ChartValues
from momlint.readers.formats.kubernetes.charts.workloads import CHART_LABELS
from momlint.readers.formats.kubernetes.model.mappings import build, pick
from momlint.readers.formats.kubernetes.model.objects import labels, tables
from momlint.readers.formats.storage import FixedValues
from momlint.source.credentials import mark_written
from momlint.source.values import Scalar, Table, rewritten, text_at

_MAX_NAME: Final = 63
#: The kinds in ``extraDeploy`` that neither lead to a broker nor configure it by themselves.
_HARMLESS_KINDS: Final = re.compile(
    r"\w*(?:Secret|Monitor|Issuer)|ConfigMap|Certificate|PrometheusRule|PersistentVolume\w*"
)


def shortened(name: str) -> str:
    """Cut a name to the length of a DNS label."""
    return name[:_MAX_NAME].removesuffix("-")


def full_name(values: ChartValues) -> str:
    """Return the name of the main Service, with which the names of the other objects start."""
    name = _chart_name(values)
    default = values.release if name in values.release else f"{values.release}-{name}"
    return shortened(values.text("fullnameOverride") or default)


def selector_labels(values: ChartValues) -> dict[str, str]:
    """Return the labels by which the Services of a release select its pods."""
    return {"app.kubernetes.io/name": _chart_name(values), "app.kubernetes.io/instance": values.release}


def pod_labels(values: ChartValues, path: str) -> dict[str, str]:
    """Return the labels of the pods whose own labels are at `path`."""
    return CHART_LABELS | labels(values.table("commonLabels")) | labels(values.table(path)) | selector_labels(values)


def fixed_values(values: ChartValues, prefix: str = "") -> FixedValues:
    """Return what cannot be updated in the StatefulSet whose values start with `prefix`."""
    policy = values.scalar(f"{prefix}podManagementPolicy")
    if not values.is_on(f"{prefix}persistence.enabled") or values.scalar(f"{prefix}persistence.existingClaim").value:
        return FixedValues(pod_policy=policy)
    # The precedence of the global values differs between versions.
    has_global = any(values.scalar(f"global.{key}").value for key in ("storageClass", "defaultStorageClass"))
    storage_class = None if has_global else values.scalar(f"{prefix}persistence.storageClass")
    return FixedValues(values.scalar(f"{prefix}persistence.size"), storage_class, policy)


def broker_version(values: ChartValues) -> str:
    """Return the version in the image's tag, or else that of the chart's own image."""
    tag = values.scalar("image.tag").value
    return tag.partition("-")[0] if tag else values.broker_version


def service_port(values: ChartValues, key: str, target: str) -> Table:
    """Return the entry of the main Service for the key of ``service.ports``."""
    is_published = values.scalar("service.type").value in ("NodePort", "LoadBalancer")
    node_port = values.scalar(f"service.nodePorts.{key}") if is_published else None
    return build(values.chart, port=values.scalar(f"service.ports.{key}"), targetPort=target, nodePort=node_port)


def network_policies(values: ChartValues, ports: Iterable[int], since: tuple[int, ...]) -> dict[str, Table]:
    """Return the policy that admits any client on these ports. The chart has it by default from the version `since`."""
    at, options = values.chart, values.table("networkPolicy")
    if not values.is_at_least(since) or ("enabled" in options and not values.is_on("networkPolicy.enabled")):
        return {}
    if options.string("allowExternalEgress") == "false":
        return {}  # Its rules for egress are not derived, so the pods' policies stay unknown.
    if isinstance(options.get("extraIngress"), Scalar):
        values.reject("networkPolicy.extraIngress")  # The text is a template.
    extra = rewritten(pick(options, "extraIngress"), lambda _, text: values.filled(text))
    spec = build(
        at,
        podSelector=build(at, matchLabels=build(at, **selector_labels(values))),
        ingress=[build(at, ports=[build(at, port=str(port)) for port in ports]), *tables(extra, "extraIngress")],
        egress=[Table()],
    )
    return {full_name(values): spec}


def password_or_unknown(password: Scalar) -> Scalar:
    """Mark a stated password as a credential. The chart generates one that is not stated."""
    if not password.value or password.unset or password.value.startswith("ENC["):
        return password.with_value("${password}")
    mark_written(password.value, password.source.text, password.start, password.end)
    return password


def reject_unread(values: ChartValues) -> None:
    """Raise `Invalid` for a value that may replace the broker, add a way to it, or block one."""
    values.reject("diagnosticMode.enabled")
    repository = values.scalar("image.repository").value
    if repository and not repository.endswith(values.chart.value):
        raise values.unread("image.repository")
    is_closed = values.scalar("networkPolicy.allowExternal").value == "false"
    if is_closed and values.scalar("networkPolicy.enabled").value != "false":
        raise values.unread("networkPolicy.allowExternal")
    for entry in values.stated.entries("extraDeploy"):
        kinds = [text_at(entry, "kind")] if isinstance(entry, Table) else re.findall(r"(?m)^kind: *(\w+)", entry.value)
        if not kinds or not all(map(_HARMLESS_KINDS.fullmatch, kinds)):
            raise values.unread("extraDeploy")


def _chart_name(values: ChartValues) -> str:
    return values.text("nameOverride") or values.chart.value
