"""The record by which `momlint.readers.formats.unread` recognises a link definition, and the pieces of its patterns."""

from __future__ import annotations

from typing import NamedTuple


class LinkSignature(NamedTuple):
    """One kind of unread link definition.

    A file matches if it is of one of the `kinds` and contains `pattern`, and if its name or content contains `context`.
    The lower-case `keywords` are a fast filter: one must occur, where ``a&b`` requires both words.
    `what` names the definition in the message.

    Of the signatures with the same `help`, only the first match is reported. A pattern that `is_command` also matches
    across continued lines, but not in a line that only prints text.
    """

    what: str
    help: str
    kinds: tuple[str, ...]
    keywords: tuple[bytes, ...]
    pattern: str
    context: str = ""
    is_command: bool = False
    #: Whether a product reader handles the same text in an inline Compose config or a Dockerfile's `COPY`.
    has_reader: bool = True
    #: Whether it is tried after the shared signatures, because it only finds a config that may have links.
    is_fallback: bool = False


#: The kinds of file.
MANIFESTS = ("yaml", "json", "template", "terraform")
#: The product readers interpret the flags and environment variables of a Compose service.
LAUNCHERS = (*MANIFESTS, "script", "suffixed")
PACKAGED = (*LAUNCHERS, "compose")
ALL = (*PACKAGED, "config")

#: The advice.
EXCLUDE = ", then exclude this file"
RENDER = "save the resulting broker config as a file where momlint can check it" + EXCLUDE
DESCRIBE = "describe these links in a momlint topology file" + EXCLUDE

#: The start of a config line, which may be inside a string or an `echo` command.
LINE = r"""(?:^[ \t]*+|\\n[ \t]*+|["']|\becho +|%\}|\}\})"""
#: The end of a key in YAML, JSON or HCL, which may be inside a string.
KEY = r"""\\?["']?[ \t]*[:=]"""
#: The end of a key whose value is not empty.
FILLED = rf"""{KEY}(?![ \t]*(?:\[ *\]|\{{ *\}}|null|false|""|''))"""
#: The separator of two arguments on a command line or in a list.
NEXT = r"""[\s"',-]{1,60}"""
#: The key `kind` of an object. A label such as `strimzi.io/kind` only refers to one.
KIND = r"""\bkind(?<![/.-]kind)"? *: *["']?"""
