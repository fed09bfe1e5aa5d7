"""Show and write the ``backlog`` of a link.

The form has the fields ``max_messages`` and ``max_age``. With ``by_direction``, they apply from the first end to the
second, and ``max_messages_back`` and ``max_age_back`` apply in reverse.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from momlint.source.quoting import yaml_name
from momlint.tools.studio.attributes import flow, quoted
from momlint.tools.studio.request_values import word

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Link

LIMIT_KEYS: Final = ("max_messages", "max_age")


def backlog_form(link: Link, tail: str, head: str) -> dict[str, Any]:
    """Return the values of the backlog's fields."""
    is_by_direction = any(backlog.sender is not None for backlog in link.backlogs)
    forth = link.backlog_from(tail)
    back = link.backlog_from(head) if is_by_direction else None
    form: dict[str, Any] = {"by_direction": is_by_direction}
    for key in LIMIT_KEYS:
        form[key] = str(getattr(forth, key, None) or "")
        form[f"{key}_back"] = str(getattr(back, key, None) or "")
    return form


def written_backlog(form: Mapping[str, Any], tail: str, head: str, *, one_way: bool) -> str | None:
    """Return the fields of a form as the YAML of ``backlog``, or None if they are empty."""
    forth = _limits(form, "")
    if form.get("by_direction") is not True:
        return forth
    back = None if one_way else _limits(form, "_back")
    return flow({yaml_name(f"{tail}->{head}"): forth, yaml_name(f"{head}->{tail}"): back}) or None


def _limits(form: Mapping[str, Any], suffix: str) -> str | None:
    texts = {key: word(form, key + suffix) for key in LIMIT_KEYS}
    return flow({key: text if text.isdecimal() else quoted(text) for key, text in texts.items()}) or None
