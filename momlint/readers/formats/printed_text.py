"""Replaces the text that a script only prints with spaces, so that a search for commands skips usage messages.

For example, ``echo "run: rabbitmqctl set_policy ..."`` runs no broker command. The module uses regular expressions, and
supports shell, PowerShell and batch files. It keeps any text that may reach a file or another program.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

_Range = tuple[int, int]


class _Dialect(NamedTuple):
    """The patterns of one language. `piece` matches a part of a command's arguments, and `runs` the code in one."""

    printers: str
    piece: str
    runs: str
    comments: str
    #: Matches the assignment of a variable up to its value. Group 1 is the name.
    assignment: str
    #: Matches a condition that a command follows without a keyword or an operator.
    condition: str = "(?!)"


_TO_CONSOLE = r"[12]?> ?(?:&[12]|/dev/(?:stderr|stdout|tty|null)\b)"
#: Only a quote that starts a word may close on a later line. Any other may end a string that began on an earlier one.
_SHELL = _Dialect(
    printers=r"echo|printf|read(?= -\w*p)",
    piece=rf"""{_TO_CONSOLE}|\\\r?\n|\\.|(?<=[\s=])(?:"(?:[^"\\]|\\[\s\S])*+"|\$?'[^']*+')"""
    r"""|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+'|\$\([^()\n]*+\)|[^\n;&|<>()"']""",
    runs=r"(?<!\\)(?:\$\((?:[^()]|\([^()]*+\))*+\)|`[^`]*+`)",
    comments=r"^[ \t@]*+#(?!!).*|\$\((?:info|warning|error) (?:[^()\n]|\((?!shell)[^()\n]*+\))*+\)",
    assignment=r"^[ \t]*+(?:local |readonly )?(\w+)=(?=[\"'])",
)
_HERE_STRING = r"""@"[ \r]*\n(?s:.*?)(?:^"@|\Z)|@'[ \r]*\n(?s:.*?)(?:^'@|\Z)"""
_POWERSHELL = _Dialect(
    printers=r"(?i:write-(?:host|output|warning|error|verbose|information|debug|progress)|read-host|echo|throw)",
    piece=rf"""{_HERE_STRING}|`\r?\n|`.|"(?:[^"`]|`[\s\S])*+"|'[^']*+'"""
    r"""|\((?=["'])(?:"[^"\n]*+"|'[^'\n]*+'|[^()\n"'])*+\)|[^\n;&|<>(){}"']""",
    runs=r"(?<!`)\$\((?:[^()]|\([^()]*+\))*+\)",
    comments=r"^[ \t]*+<#(?s:.*?)(?:#>|\Z)|^[ \t]*+#.*",
    assignment=r"^[ \t]*+\$(\w+) *= *(?=@?[\"'])",
)
_BATCH = _Dialect(
    printers=r"(?i:echo|title)",
    piece=r"""[12]?>&[12]|\^\r?\n|\^.|"[^"\n]*+"|[^\n&|<>]""",
    runs=r"(?!)",
    comments=r"^[ \t@]*+(?:(?i:rem)\b|::).*",
    assignment=r"(?!)()",
    condition=r"^[ \t@]*+(?i:if (?:/i )?(?:not )?"
    r"(?:(?:errorlevel|exist|defined) \S+|\S+ ?== ?\S+|\S+ [egln]\w\w \S+)) +",
)
_DIALECTS = {".ps1": _POWERSHELL, ".psm1": _POWERSHELL, ".bat": _BATCH, ".cmd": _BATCH}

#: The text before a command: the start of a line, a key such as ``run:``, an operator or a keyword.
_BEFORE = r"(?:^[ \t]*+(?:- +)?(?:[\w-]+: +)?|(?:[;&{)]|\|\||(?<![$<=])\(|\b(?:then|else|do) )[ \t]*+)[@-]*+"
#: What may follow a command whose output does not go to the console, such as ``> a.conf`` or ``| sh``. It excludes
#: ``||`` and ``| Write-Host``.
_REDIRECTED = re.compile(r"\|(?!\|)(?! *(?i:write-host|out-host)\b)|[<>(]|&>")
#: A command that starts further right keeps its text, because each one needs a scan of its line.
_MAX_COLUMN = 2_000
#: Text in which every quote is closed, such as ``a "b" c`` but not ``a "b``.
_OUTSIDE_QUOTES = re.compile(r"""(?:[^"']|"[^"]*+"|'[^']*+')*+""")
#: A here-document that ``cat`` prints, such as ``cat >&2 <<'EOF'``. The groups are the quote, the marker and the body.
_HERE_DOCUMENT = re.compile(
    rf"""(?m)^[ \t]*+cat +(?:{_TO_CONSOLE} +)?<<-? *(["']?)(\w+)\1(?: +{_TO_CONSOLE})?[ \r]*\n"""
    r"((?s:.*?))(?:^[ \t]*+\2\r?$|\Z)"
)
#: A PowerShell string that is a statement and so is printed, such as ``"Done"`` alone on a line. It must not continue
#: an expression from the previous line.
_BARE_STRING = re.compile(
    rf"""(?m)(?<![,(=+`]\n)(?<![,(=+`]\r\n)^[ \t]*+(?:{_HERE_STRING}|"[^"\n]*+"|'[^'\n]*+')"""
    r"(?=[ \r]*(?:$(?!\s*\))|\| *(?i:write-host|out-host)\b))"
)
#: A YAML line that holds prose, such as ``- name: Create the shovel``.
_YAML_PROSE = re.compile(r"(?m)^( *+(?:- +)?)(?:name|desc|description|summary|msg):.*")
#: The header of a function. The name is in group 1 for ``function log {``, and in group 2 for ``log() {``.
_FUNCTION = re.compile(r"(?mi)^[ \t]*+(?:function +([\w-]+) *(?:\([^()]*+\))?|([\w-]+) *\(\))\s*\{")
#: The end of a block whose output goes to a file or a program.
_CAPTURED_BLOCK = re.compile(rf"(?m)(?:^[ \t]*+|; *)(?:[}})]|done|fi) *(?!{_TO_CONSOLE})(?:>|\|(?!\|))")


class _Function(NamedTuple):
    name: str
    start: int
    end: int


def without_printed(file: str, text: str) -> str:
    """Replace comments and printed text with spaces. Offsets and line breaks stay.

    Text stays if it may reach a file or another program, and so does a command substitution in printed text.
    """
    suffix = os.path.splitext(file)[1].lower()
    dialect = _DIALECTS.get(suffix, _SHELL)
    code = blanked(text, (match.span() for match in re.finditer(dialect.comments, text, re.MULTILINE)))
    if suffix in (".yml", ".yaml"):
        code = blanked(code, (match.span() for match in _YAML_PROSE.finditer(code)))
    if _CAPTURED_BLOCK.search(code):
        return code
    code = _without_output(code, dialect, dialect.printers)
    # A function that only prints its arguments, such as `log`, counts as a printer too.
    loggers = [re.escape(function.name) for function in _functions(code) if _only_prints(function, code, dialect)]
    if loggers:
        code = _without_output(code, dialect, "|".join(loggers))
    return code


def _without_output(code: str, dialect: _Dialect, printers: str) -> str:
    """Blank the arguments of the commands that match `printers`, and the variables that only they use."""
    names = _captured_names(code)
    captured = [function for function in _functions(code) if function.name in names]
    ranges = [
        part
        for start, end in _output(code, dialect, printers)
        if not any(function.start <= start < function.end for function in captured)
        for part in _inert_parts(code, start, end, dialect)
    ]
    remaining = blanked(code, ranges)
    return blanked(remaining, _printed_values(code, remaining, dialect))


def _output(code: str, dialect: _Dialect, printers: str) -> Iterator[_Range]:
    """Yield the ranges that go to the standard output or the console."""
    command = rf"(?:{_BEFORE}|{dialect.condition})(?:{printers})(?![\w=:-]| *\(\))((?:{dialect.piece})*+)"
    for match in re.finditer(command, code, re.MULTILINE):
        line = code.rfind("\n", 0, match.start(1)) + 1
        if match.start(1) - line > _MAX_COLUMN or _REDIRECTED.match(code, match.end()):
            continue
        if _OUTSIDE_QUOTES.fullmatch(code, line, match.start(1)):
            yield match.span(1)
    if dialect is _SHELL:
        yield from (match.span(3) for match in _HERE_DOCUMENT.finditer(code))
    elif dialect is _POWERSHELL:
        yield from (match.span() for match in _BARE_STRING.finditer(code))


def _inert_parts(code: str, start: int, end: int, dialect: _Dialect) -> Iterator[_Range]:
    """Yield the parts of printed text around its command substitutions."""
    literal = r"""(?<=\s)'[^'"]*+'(?=\s|$)""" if '"' not in code[start:end] else "(?!)"
    for match in re.compile(f"{literal}|({dialect.runs})").finditer(code, start, end):
        if match[1]:
            yield start, match.start()
            start = match.end()
    yield start, end


def _printed_values(code: str, remaining: str, dialect: _Dialect) -> Iterator[_Range]:
    """Yield the values of the variables that `code` uses, and that the code `remaining` without its output does not."""
    used, still_used = (
        {name.lower() for name in re.findall(r"\$\{?(\w+)\b(?! *= )", text)} for text in (code, remaining)
    )
    exported = {name.lower() for line in re.findall(r"\bexport .*", remaining) for name in re.findall(r"\w+", line)}
    printed = used - still_used - exported
    value = rf"""{_HERE_STRING}|"(?:[^"\\]|\\[\s\S])*+"|'[^']*+'"""
    for match in re.finditer(rf"{dialect.assignment}({value})(?=[ \r]*$)", remaining, re.MULTILINE):
        if match[1].lower() in printed:
            yield from _inert_parts(remaining, *match.span(2), dialect)


def _functions(code: str) -> Iterator[_Function]:
    """Yield each function with the range of its body. It ends on its first line, or at a brace with its indentation."""
    headers = [*_FUNCTION.finditer(code)]
    limits = [*(header.start() for header in headers[1:]), len(code)]
    for header, limit in zip(headers, limits, strict=False):
        indentation = header[0][: len(header[0]) - len(header[0].lstrip())]
        body = re.compile(rf"(?m).*\}}[ \r]*$|(?s:.*?)^{indentation}\}}").match(code, header.end(), limit)
        yield _Function(header[1] or header[2], header.end(), body.end() if body else limit)


def _captured_names(code: str) -> set[str]:
    """Return the words that may be commands whose output goes to a file, a variable or a program."""
    names = {*re.findall(r"(?:\(|`|= +)([\w-]+)", code)}
    unquoted = re.sub(rf"""{_TO_CONSOLE}|"[^"\n]*+"|'[^'\n]*+'""", " ", code)
    for command in re.split(r"[\n;]|&&|\|\|", unquoted):
        if ">" in command or "|" in command:
            names.update(re.findall(r"[\w-]+", command))
    return names


def _only_prints(function: _Function, code: str, dialect: _Dialect) -> bool:
    """Return whether a function prints, and uses its arguments for nothing else. `code` lacks its printed text."""
    body = code[function.start : function.end]
    if not re.search(rf"\b(?:{dialect.printers})\b", body):
        return False
    if dialect is _POWERSHELL:
        return "$" not in re.sub(r"(?i)\bparam *\((?:[^()]|\([^()]*+\))*+\)", "", body)
    return re.search(r"\$\{?[1-9@*]|getopts|\bfor \w+ *[;\n]", body) is None


def blanked(text: str, ranges: Iterable[_Range]) -> str:
    """Replace the ranges of offsets with spaces, and keep their line breaks."""
    parts, position = [], 0
    for start, end in sorted(ranges):
        if end > position:
            blank = re.sub(r"[^\r\n]+", lambda line: " " * len(line[0]), text[max(start, position) : end])
            parts += [text[position:start], blank]
            position = end
    return "".join([*parts, text[position:]])
