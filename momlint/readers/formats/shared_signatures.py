"""Defines the signatures that belong to no single product: edits of config files and the packaging of brokers.

A *signature* is a text pattern by which `momlint.readers.formats.unread` recognises link definitions that no reader
handles.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from momlint.readers.formats.known_products import Products
from momlint.readers.formats.packaging import Unread
from momlint.readers.formats.signatures import KIND, MANIFESTS, RENDER, LinkSignature


@cache
def all_signatures(products: Products) -> tuple[LinkSignature, ...]:
    """Return the signatures of the products and the shared ones, in the order in which they are tried."""
    signatures = *products.unread.signatures, *_configs(products.unread), *_charts(products)
    return tuple(sorted(signatures, key=lambda signature: signature.is_fallback))


def _configs(unread: Unread) -> Iterator[LinkSignature]:
    # After such a command, the broker runs something other than the checked text.
    yield LinkSignature(
        "the edit of a broker config",
        RENDER,
        ("script", "compose", "yaml"),
        (*unread.keywords, *unread.edited_keywords),
        rf"\b(?:sed +(?:-\w+ +)?-(?:\w*i|-in-place)|cat +[^\s<>]+ *>>).{{0,400}}?"
        rf"(?:{unread.configs}|{unread.edited_files})",
        is_command=True,
    )
    yield LinkSignature(
        what="the Terraform broker resource",
        help="write this file in HCL",
        kinds=("json",),
        keywords=(b'"resource"',),
        pattern=rf'"(?:{unread.terraform_types})"\s*:',
        context=r"\A.*\.(?:tf|tofu)\.json$",
    )
    yield LinkSignature(
        what="the broker or router resource",
        help=RENDER,
        kinds=MANIFESTS,
        keywords=unread.group_keywords,
        pattern=rf"{KIND}(?:{unread.kinds})\b",
        context=rf"""apiVersion"? *: *["']?(?:{unread.groups})/""",
    )
    yield LinkSignature(
        what="the broker config",
        help=RENDER,
        kinds=("yaml", "json", "template"),
        keywords=unread.keywords,
        pattern=rf"""(?<![\w/.-])(?:{unread.configs})["']? *:\s""",
        context=rf"{KIND}(?:ConfigMap|Secret|SealedSecret)\b|\A.*values",
    )
    context = rf"\A(?:{unread.configs})\."
    yield LinkSignature(
        what="the broker config",
        help=RENDER,
        kinds=("template",),
        keywords=unread.keywords,
        pattern=r"\S",
        context=context,
        is_fallback=True,
    )


def _charts(products: Products) -> Iterator[LinkSignature]:
    def signature(key: str, charts: str, context: str) -> LinkSignature:
        pattern = rf"""{key}: *["']?(?:[\w-]+/)?(?:{charts})["' ]*$"""
        return LinkSignature(
            what="the broker chart",
            help=RENDER,
            kinds=("yaml",),
            keywords=keywords,
            pattern=pattern,
            context=context,
            is_fallback=True,
        )

    keywords = tuple(chart.encode() for distribution in products.distributions for chart in distribution.charts)
    rendered = products.kubernetes.charts
    with_values = "|".join(chart.name for chart in products.kubernetes.values_charts) or "(?!)"
    yield signature(r"\b(?:name|chart)", rendered, r"\AChart\.yaml$|^helmCharts:")
    yield signature(r"\b(?:name|chart)", with_values, r"^helmCharts:")
    yield signature(r"\bchart", f"{rendered}|{with_values}", r"\Ahelmfile")
    # A client's release also names the broker, in `dependsOn` and in references to Secrets.
    # The release's own name counts only if its document names no chart.
    release_name = r"(?:(?<=^  )|(?<=^    ))(?!(?:.*\n(?!---)){1,40}? +chart: *[\w\"'.])"
    key = rf"(?:(?:{release_name}|\bchartRef:\s+(?:kind: \w+\s+)?)name|\bchart)"
    yield signature(key, f"{rendered}|{with_values}", r"^kind: HelmRelease")
