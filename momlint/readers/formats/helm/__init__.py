"""Reads Helm charts and their releases.

This module recognises charts and helmfiles. Start with `projects`: it finds the releases with `finders`, and renders
them with `rendering`. `unrendered` names the workloads of the others.
"""

from __future__ import annotations

import os
import re
from typing import Final

from momlint.readers.formats.known_products import Products

CHART: Final = "Chart.yaml"


def detect(name: str, data: bytes, products: Products) -> bool:
    """Return whether a file is the main file of a chart, or a helmfile that may install a broker."""
    return is_chart(name) or (is_helmfile(name, data) and products.distributions.is_mentioned(data.decode("latin-1")))


def detect_command(_name: str, data: bytes, products: Products) -> bool:
    """Return whether a script or a CI job may install a stated version of a chart that has an adapter."""
    if b"--version" not in data or b"helm" not in data:
        return False
    charts = products.kubernetes.derived_charts
    return any(chart.publisher.encode() in data and chart.name.encode() in data for chart in charts)


def is_chart(file: str) -> bool:
    """Return whether a file is the main file of a chart."""
    return file.endswith(CHART) and os.path.basename(file) == CHART


def is_helmfile(file: str, data: bytes) -> bool:
    """Return whether a file declares releases for Helmfile."""
    has_releases = b"releases:" in data and re.search(rb"(?m)^releases:", data) is not None
    return has_releases and file.endswith((".yaml", ".yml", ".gotmpl")) and (b"chart:" in data or "helmfile" in file)
