"""Reads a Mosquitto ``acl_file``, and restricts the filters of a bridge that connects to the broker."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import closest
from momlint.base.versions import Version
from momlint.model.network.locations import At
from momlint.model.network.model import Filter, Route
from momlint.model.network.rights import Grant, RefusingRule, RequiredRight
from momlint.readers.products.mqtt.filters import covers, intersection, is_filter, narrowed, overlap, published
from momlint.readers.products.mqtt.mosquitto_syntax import CONVERT, first_joined_line
from momlint.source.decoding import decode
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: The largest number of filters that one link may have after an ACL is applied.
MAX_FILTERS: Final = 500
#: Matches ``topic read a/#``. The groups hold the keyword, the optional access, and the filter or the user name.
_LINE: Final = re.compile(r"\s*(user|topic|pattern)\s+(?:(read|write|readwrite|deny)\s+)?(\S.*)")
_KEYWORDS: Final = ("user", "topic", "pattern")
_ACCESS_TYPES: Final = ("read", "write", "readwrite", "deny")


class AclRule(NamedTuple):
    """An ACL line. `user` is empty for anonymous clients, and None for a ``pattern``, which applies to everyone."""

    user: str | None
    access: str
    filter: str


class AclFault(NamedTuple):
    """The `text` in an ACL file for which Mosquitto exits. `why` is a phrase."""

    text: Sourced
    why: str
    advice: str
    #: False if Mosquitto may start instead, without the rules that follow.
    exits: bool = True


def read_acl(data: bytes) -> list[AclRule] | None:
    """Return the rules of an ACL file, or None if it has a placeholder or an unknown line.

    A misspelt access type counts as the one that it resembles, so that it gets no finding besides its `AclFault`.
    """
    rules, user = [], ""
    for _, line in _lines(data):
        match = _LINE.match(line.rstrip())
        if match is None or unknown_names(line) or (match[1] != "user" and not is_filter(match[3])):
            return None
        if match[1] == "user":
            user = match[3]
            continue
        access, filter_ = match[2] or "readwrite", match[3]
        if match[2] is None and " " in filter_:
            written, filter_ = filter_.split(maxsplit=1)
            access = closest(written.lower(), _ACCESS_TYPES) or "readwrite"
        rules.append(AclRule(user if match[1] == "topic" else None, access, filter_))
    return rules


def located_rules(data: bytes) -> Iterator[tuple[AclRule, At]]:
    """Yield the rules of a file that `read_acl` accepts, each with its line."""
    lines = ((number, line) for number, line in _lines(data) if line.split()[0] != "user")
    for rule, (number, line) in zip(read_acl(data) or (), lines, strict=True):
        yield rule, At(number, len(line) - len(line.lstrip()), number, len(line.rstrip()))


def _lines(data: bytes) -> Iterator[tuple[int, str]]:
    """Yield the lines that are neither blank nor comments, each with its index."""
    for number, line in enumerate(data.decode("utf-8", "replace").splitlines()):
        if line.strip() and not line.lstrip().startswith("#"):
            yield number, line


def first_invalid_line(data: bytes) -> int | None:
    """Return the number of the first line of an ACL file that starts with an unknown word.

    Return None if there is no such line, or if the file is a template.
    """
    text = data.decode("utf-8", "replace")
    if unknown_names(text) or "{%" in text:
        return None
    for number, line in enumerate(text.split("\n"), 1):
        word = line.strip().partition(" ")[0]
        # Only a word of ASCII letters counts as an unknown keyword, and not if it is all in upper case.
        if word.isascii() and word.isalpha() and not word.isupper() and word not in _KEYWORDS:
            return number
    return None


def first_refused_rule(file: File, version: Version) -> AclFault | None:
    """Return the first fault in the comments and in the lines with a known keyword. A template has none."""
    text = decode(file.data)[0]
    if "{%" in text.text or "<%" in text.text:
        return None
    if joined := first_joined_line(text):
        first = Sourced(text.lines[joined.line], file.name, text, joined.span)
        return AclFault(first, phrase("line-ends-with-carriage-return"), CONVERT, exits=False)
    for number, line in enumerate(text.lines):
        if not unknown_names(line) and (fault := _line_fault(line.rstrip(), version)):
            (start, end), why, advice = fault
            span = At(number, start, number, end).span
            return AclFault(Sourced(line[start:end], file.name, text, span), why, advice)
    return None


def _line_fault(line: str, version: Version) -> tuple[tuple[int, int], str, str] | None:
    """Return the columns, the phrase and the advice for a line that Mosquitto refuses. Only spaces separate words."""
    words = list(re.finditer("[^ ]+", line))
    if not words or line.startswith("#"):
        return None
    keyword, *arguments = words
    if line.lstrip().startswith("#"):
        start = line.index("#")
        return (start, start + 1), phrase("acl-comment-indented"), "move the `#` to the start of the line"
    if keyword[0] not in _KEYWORDS:
        has_tab = "\t" in keyword[0] and line.split(maxsplit=1)[0] in _KEYWORDS
        return (keyword.span(), phrase("acl-tab"), "replace each tab with a space") if has_tab else None
    if not arguments:
        return keyword.span(), phrase("acl-line-incomplete", keyword=keyword[0]), "complete the line, or remove it"
    if keyword[0] == "user":
        return None
    if len(arguments) > 1:
        access = arguments.pop(0)
        if access[0] not in _ACCESS_TYPES:
            advice = "write `read`, `write`, `readwrite` or `deny` before the topic, and no comment after it"
            return access.span(), phrase("acl-access-unknown", access=access[0][:80]), advice
        if access[0] == "deny" and not version.at_least(2):
            return access.span(), phrase("acl-deny-too-new"), "upgrade to Mosquitto 2, or allow only the other topics"
    start = arguments[0].start()
    if not is_filter(line[start:].strip()):
        advice = "use `+` and `#` only as whole levels, and `#` only at the end; move a comment to its own line"
        return (start, len(line)), phrase("acl-filter-invalid"), advice
    return None


def read_user_names(data: bytes) -> list[str]:
    """Return the users of a ``password_file`` whose passwords are hashed. Other lines may hold a bare secret."""
    names = re.findall(r"(?m)^([^\s:#][^:\r\n]{0,200}):\$[\w-]+\$", data.decode("utf-8", "replace"))
    return [name for name in names if not unknown_names(name)]


def permissions(rules: list[AclRule], user: str, client: str | None, access: str, *, widen: bool) -> list[Grant]:
    """Return the filters that allow or deny a client to "read" or "write". The first match applies.

    Mosquitto tries the user's lines before the patterns, and in each group the denials first. If the client id is
    unknown, the result allows as much as possible with `widen`, and otherwise as little as possible.
    """
    grants = []
    applicable = (
        rule for rule in rules if rule.user in (None, user) and (access in rule.access or rule.access == "deny")
    )
    for rule in sorted(applicable, key=lambda rule: (rule.user is None, rule.access != "deny")):
        filter_, allowed = rule.filter, rule.access != "deny"
        if rule.user is None:
            if ("%u" in filter_ and not user) or re.search("[+#]", user + (client or "")):
                continue
            if "%c" in filter_ and client is None:
                if allowed != widen:
                    continue
                filter_ = filter_[: filter_.rfind("/", 0, filter_.index("%c")) + 1] + "#"
            filter_ = re.sub("%[cu]", lambda match: user if match[0] == "%u" else client or "", filter_)
        grants.append(Grant(access, filter_, allowed))
    return grants


def refusing_rule(file: File, user: str, client: str | None, need: RequiredRight) -> RefusingRule | None:
    """Return the line that denies a missing right, or else one that grants the topic only in the other direction."""
    (action,) = need.actions
    applicable = ((rule, at) for rule, at in located_rules(file.data) if rule.user in (None, user))
    for rule, at in sorted(applicable, key=lambda line: (line[0].access != "deny", -len(line[0].filter))):
        grants = permissions([rule._replace(access=action)], user, client, action, widen=True)
        if action in rule.access or not any(overlap(grant.pattern or "", need.name) for grant in grants):
            continue
        text = decode(file.data)[0]
        if (match := _LINE.match("".join(text.lines[at.line : at.line + 1]))) and match[2]:
            word = Sourced(rule.access, file.name, text, At(at.line, match.start(2), at.line, match.end(2)).span)
            advice = f"change `{rule.access}` to `{action}` if it is a mistake; otherwise add a line with `{action}`"
            if rule.access == "deny":
                advice = "narrow the `deny` line, so that it does not cover the required topics"
            return RefusingRule(word, "readwrite", advice)
    return None


def restrict(route: Route, grants: list[Grant]) -> tuple[Filter, ...] | None:
    """Return the filters of a route under the remote broker's `permissions`, or None if they cannot be expressed."""
    if route.outward and not all(is_filter(published(entry)) for entry in route.filters):
        return None
    rules = [(grant.pattern, grant.allows) for grant in grants if grant.pattern]
    parts = tuple(part for entry in route.filters for part in _parts(entry, rules, outward=route.outward))
    if parts == route.filters:
        return parts
    if len(parts) > MAX_FILTERS:
        return None
    # Drop the parts that an earlier one covers, and then the denials that hide no later part.
    reached: list[Filter] = []
    for part in parts:
        if not any(covers(entry.pattern, part.pattern) for entry in reached):
            reached.append(part)
    return tuple(
        part
        for index, part in enumerate(reached)
        if not part.denied
        or any(not entry.denied and overlap(entry.pattern, part.pattern) for entry in reached[index + 1 :])
    )


def _parts(entry: Filter, rules: list[tuple[str, bool]], *, outward: bool) -> list[Filter]:
    """Split a filter into allowed and denied parts. Each rule is (a filter at the remote broker, whether it allows)."""
    if outward and entry.to:
        return [entry if _allows(rules, entry.to) else Filter(entry.pattern, "", "", entry.at, denied=True)]
    remote, prefix = (published(entry), entry.add) if outward else (entry.pattern, "")
    parts: list[tuple[str, bool]] = []
    for filter_, allowed in [*rules, (remote, False)]:
        common = intersection(remote, filter_)
        # A part must start with the prefix that the bridge adds. The bare prefix counts only as the whole filter.
        if common is not None and common.startswith(prefix) and (common != prefix or common == remote):
            parts.append(((entry.strip if outward else "") + common.removeprefix(prefix), allowed))
        if common == remote:
            break
    if outward and entry.strip[:-1] and entry.pattern == entry.strip + "#":
        # `old/#` also matches `old`, which keeps its name behind the new prefix.
        bare = entry.strip[:-1]
        if (allowed := _allows(rules, entry.add + bare)) != _allows(parts, bare):
            parts.insert(0, (bare, allowed))
    if all(allowed for _, allowed in parts):
        return [entry]
    return [
        narrowed(entry, part) if allowed else Filter(part, "", "", entry.at, denied=True) for part, allowed in parts
    ]


def _allows(rules: list[tuple[str, bool]], topic: str) -> bool:
    """Return whether the first rule that covers a topic allows it."""
    return next((allowed for filter_, allowed in rules if covers(filter_, topic)), False)
