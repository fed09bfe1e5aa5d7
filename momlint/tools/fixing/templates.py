"""Refuses edits to text that a template may change or omit. momlint verifies a fix for only one rendering."""

from __future__ import annotations

import re
from collections import Counter

from momlint.source.patching import Unpatchable
from momlint.source.template_tags import TAG, code_of
from momlint.source.template_variables import PLACEHOLDER, unknown_names

#: A placeholder in one of these settings does not affect routing, and may be removed with its connection.
_LOGIN = re.compile(r"(?:pass(?:word)?|user(?:name)?|token|secret|client_?id)\W*$|://[^/@\s]*$(?<!//)", re.IGNORECASE)
#: The placeholders that a broker fills for each message.
_PER_MESSAGE = {"topic", "payload"}


def refuse_templated(old: str, new: str) -> None:
    """Raise `Unpatchable` if the file `old` has templated settings, or `new` changes a line with a placeholder."""
    # A block, or a placeholder in place of a setting, can add lines to any section, so no line is safe to edit.
    openings = (PLACEHOLDER.match(line.lstrip()) for line in TAG.sub("", old).splitlines())
    if any(map(code_of, TAG.finditer(old))) or any(match and not match["angled"] for match in openings):
        raise Unpatchable("a template can add or omit settings in this file; edit it yourself")
    changed_lines = Counter(old.splitlines()) - Counter(new.splitlines())
    for line in changed_lines:
        if line.lstrip().startswith(("#", "//")):
            continue
        for match in PLACEHOLDER.finditer(line):
            name, before, after = unknown_names(match[0])[0], line[: match.start()], line[match.end() :]
            is_login = _LOGIN.search(before) and ("://" not in before or "@" in after or before.endswith(("=", '"')))
            is_user = before.endswith("://") and "@" in after
            # The line may change if the placeholder is a `<name>`, is filled for each message or is part of a login.
            if not (match["angled"] or name in _PER_MESSAGE or is_login or is_user):
                raise Unpatchable(f"the fix would change a line with the placeholder `{name}`")
