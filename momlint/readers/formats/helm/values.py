"""Passes values files to the products that read a chart's values without rendering it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.readers.formats.known_products import Products

if TYPE_CHECKING:
    from momlint.readers.formats.model import Project


def detect(name: str, data: bytes, products: Products) -> bool:
    """Return whether a file may hold the values of such a chart."""
    return any(chart.detect(name, data) for chart in products.kubernetes.values_charts)


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return the projects of all such charts. The reader of a chart skips the values of the others."""
    charts = products.kubernetes.values_charts
    return [project for chart in charts for project in load(chart.read)(files, access, variables, products)]
