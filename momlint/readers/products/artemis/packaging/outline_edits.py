"""Decides whether a script's edit of a generated ``broker.xml``, such as a ``sed`` command, can be evaluated.

momlint has only an outline of that file (see `momlint.readers.products.artemis.created`). An edit is *exact* if it has
the same effect on routing in the outline as in the real file.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.products.artemis.packaging import GENERATOR

_ROLE = re.compile(r"</?(master|slave|primary|backup)\b")
#: A pattern with a tag, an attribute or a hyphenated name does not also match the prose in the real file's comments.
_ANCHOR = re.compile(r"<\\?/?\w{3}|\w{3}>|\w=\\?\"|\w{3}-\w{3}")
#: An unknown value of an element, an attribute or a parameter. Any other unknown text could hold elements.
_UNKNOWN_VALUE = re.compile(rf"""(?:<[\w-]+>|=["']?)[\w/.\\-]*{MARKER.pattern}""")


def is_exact(patterns: Sequence[re.Pattern[str]], text: Str, content: Str, *, is_range: bool) -> bool:
    """Return whether an edit of the lines that `patterns` select can be evaluated. It inserts `text`."""
    sought = " ".join(pattern.pattern for pattern in patterns)
    if not patterns or _seeks_omitted_text(sought) or _has_unbalanced_comment(text.value):
        return False
    if not is_range and not _concerns_routing(sought, text.value):
        return True
    if (is_range or "<" in text.value) and not all(map(_matches_only_markup, patterns)):
        return False
    lines = content.value.splitlines()
    return all(any(map(pattern.search, lines)) for pattern in patterns)


def _seeks_omitted_text(sought: str) -> bool:
    """Return whether a pattern seeks a comment or one of the first tags, as ``<core`` does.

    The real file has more comments, and its first tags span several lines.
    """
    return re.search("!--|-->|xmlns|xsi|<co(?:re|nfiguration)", sought) is not None


def _has_unbalanced_comment(inserted: str) -> bool:
    """Return whether a text such as ``<!-- <acceptor>`` could enclose one of the real file's comments."""
    return inserted.count("<!--") != inserted.count("-->")


def _concerns_routing(sought: str, inserted: str) -> bool:
    """Return whether an edit names a routing setting, or may add one."""
    names_setting = re.search(GENERATOR.routing, f"{sought} {inserted}") is not None
    return names_setting or _may_hide_elements(inserted) or _adds_role(sought, inserted)


def _may_hide_elements(inserted: str) -> bool:
    """Return whether unknown text could hold elements. ``$EXTRA`` could, but ``<name>$NAME</name>`` could not."""
    return MARKER.search(_UNKNOWN_VALUE.sub("", inserted)) is not None


def _adds_role(sought: str, inserted: str) -> bool:
    """Return whether an edit inserts another HA role, as ``s/<primary>/<backup>/`` does."""
    return not {*_ROLE.findall(inserted)} <= {*_ROLE.findall(sought)}


def _matches_only_markup(pattern: re.Pattern[str]) -> bool:
    """Return whether a pattern cannot match prose. ``</acceptors>`` cannot, but ``acceptors`` can."""
    return _ANCHOR.search(pattern.pattern) is not None
