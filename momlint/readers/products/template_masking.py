"""Hides Jinja, Go and ERB template syntax from the XML, JSON and properties parsers, without moving any text.

These readers fill placeholders after parsing. `momlint.readers.products.template_filling` fills them before.
"""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.template_tags import TAG, code_of, depth_change

RENDER = "render the template, and check the rendered file"

#: Matches a `TAG`, or an expression such as ``<%= @port %>`` or ``{{ port }}``, which the group ``expression`` holds.
_TAG_OR_EXPRESSION = re.compile(TAG.pattern + r"|(?P<expression><%=[^\n]{1,500}?%>|\{\{[^{}\n]{1,200}\}\})", TAG.flags)


def mask_template(broker: BrokerBuilder, number: int) -> tuple[str, bool]:
    """Return a configuration file's text without template statements, and whether it had any.

    Each statement is reported as MOM816. The content of a condition or loop is blanked too, because it may not be
    rendered. An expression becomes a ``{{ }}`` placeholder without quotes or angle brackets.
    """
    text = broker.texts[number][1]
    pieces: list[str] = []
    done, depth, has_statements = 0, 0, False
    for tag in _TAG_OR_EXPRESSION.finditer(text.text):
        before, done = text.text[done : tag.start()], tag.end()
        pieces.append(_blank(before) if depth else before)
        code = code_of(tag)
        if not code or (depth and tag["expression"]):
            pieces.append(_blank(tag[0]))
            continue
        if tag["expression"]:
            pieces.append("{{" + re.sub(r"""["'<>&=,@{}\\]""", " ", tag[0][2:-2]) + "}}")
            continue
        if not depth:
            has_statements = True
            at = At(*text.place(tag.start()), *text.place(tag.end()), number)
            broker.incomplete(at, phrase("template-statement"), RENDER)
        depth = max(depth + depth_change(code), 0)
        pieces.append(_blank(tag[0]))
    return "".join(pieces) + text.text[done:], has_statements


def _blank(text: str) -> str:
    return re.sub(r"[^\r\n]", " ", text)
