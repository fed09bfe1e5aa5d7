"""Decides from the text of a chart and its values whether it can define a link between brokers.

This works without rendering. A *sign* of a link is a word or pattern that link definitions contain.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from momlint.readers.formats import unread
from momlint.readers.formats.helm.charts import Chart, without_comments
from momlint.readers.formats.helm.releases import HelmChartRelease
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.parsing.relevance import mentions_broker
from momlint.readers.formats.kubernetes.parsing.screening import may_concern_broker
from momlint.source.values import Scalar, Table

#: An action that fills a whole line or value of a template with text of any length.
_FREE_TEXT = re.compile(
    r"(?m)^[ \t]*\{\{-?(?! *(?:if|else|end|with|range|define|/\*|\$\w+ *:?=))|\b(?:n?indent|tpl|b64enc)\b"
)


def values_text(release: HelmChartRelease) -> str:
    """Return the values of a release as lines of keys and values."""
    lines = [without_comments(layer.value) for layer in release.values if isinstance(layer, Scalar)]
    lines += [line for layer in release.values if isinstance(layer, Table) for line in _lines(layer, "")]
    return "\n".join([*lines, *(assignment.value.replace("=", ": ", 1) for _, assignment in release.settings)])


def _lines(value: object, indent: str) -> Iterable[str]:
    if isinstance(value, Table):
        for key, entry in value.items():
            if isinstance(entry, Scalar):
                yield f"{indent}{key}: {entry.value}"
            else:
                yield f"{indent}{key}:"
                yield from _lines(entry, f"{indent}  ")
    elif isinstance(value, list):
        yield from (line for entry in value for line in _lines(entry, indent))
    elif isinstance(value, Scalar):
        yield f"{indent}- {value.value}"


def starts_broker(text: str, products: Products) -> bool:
    """Return whether values name a broker's image or settings."""
    return may_concern_broker(text.encode(errors="replace"), products) and mentions_broker(text, products)


def may_link(chart: Chart, releases: Sequence[HelmChartRelease]) -> bool:
    """Return whether a template, a file or a value of a broker's chart has a sign of a link, or may hide one."""
    if chart.error or chart.has_unread_broker():
        return True
    code = "\n".join(chart.texts.values())
    has_store = re.search(r"kind: *[\"']?(?:ConfigMap|Secret)\b", code)
    # Look for Base64 decoding, and for a chart with ports that mounts a ConfigMap or Secret but defines neither.
    if "b64dec" in code or (not has_store and re.search(r"\b(?:configMap|secretName):", code) and "ports:" in code):
        return True  # The configuration is encoded, or comes from elsewhere.
    if any(release.has_hidden_values for release in releases) and any(map(_FREE_TEXT.search, chart.broker_code)):
        return True
    return has_links(
        [*chart.texts.values(), *{values_text(release) for release in releases}], chart.products, chart.name.value
    )


def has_links(texts: Sequence[str], products: Products, names: str = "") -> bool:
    """Return whether the texts name a product and have a word of its links, or match any other sign of a link."""
    # The name of a value does not show what a template writes.
    text = re.sub(r"\.values[\w.]+", "", "\n".join(texts).lower())
    named = [links for product, links in products.kubernetes.links.items() if re.search(product, f"{names}\n{text}")]
    if any(re.search(links, text) for links in named):
        return True
    return any(unread.has_link(part, products) for part in texts)
