"""Quote names in CSV cells and YAML scalars so that they read back unchanged."""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.base.escaping import without_commands
from momlint.findings.masking import mask

#: The characters that separate names in a cell, in addition to white space.
_SEPARATORS = str.maketrans(dict.fromkeys(";,|", " "))
#: One name in a cell such as ``"a b"; 'c d', e``. The groups hold a name in double quotes, in single quotes, or without
#: quotes. Only double quotes allow backslash escapes.
_TOKEN = re.compile(r"""[\s;,|]*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s;,|]+))""", re.DOTALL)
_ESCAPE = re.compile(r"\\(.)", re.DOTALL)
_SPECIAL = re.compile(r"""[\s;,|]|^["'\[]|\]$""")
#: The start of a cell that a spreadsheet evaluates as a formula. A negative integer is safe.
_FORMULA = re.compile(r"(?!-[0-9]+\Z)\s*[=+@-]")
#: Scalars that need no quotes in either block or flow style.
_YAML_PLAIN = re.compile(r"[A-Za-z0-9_./][A-Za-z0-9_.+/@<>=~-]*")
_YAML_NULL = frozenset(("", "~", "null", "Null", "NULL"))


def split_names(cell: str) -> list[str]:
    """Split a cell such as ``1 3 4`` or ``[1, 3, 4]`` into names.

    White space, ``,``, ``;`` and ``|`` separate names. A name that contains a separator needs single or double quotes.
    Inside double quotes, a backslash escapes the next character.
    """
    cell = cell.strip()
    if cell.startswith("[") and cell.endswith("]"):
        cell = cell[1:-1]
    if '"' not in cell and "'" not in cell:
        return cell.translate(_SEPARATORS).split()
    names = []
    for match in _TOKEN.finditer(cell):
        double, single, plain = match.groups()
        if double is not None:
            names.append(_ESCAPE.sub(r"\1", double))
        elif single is not None:
            names.append(single)
        else:
            names.append(plain)
    return names


def cell_name(name: str) -> str:
    """Quote a name for a CSV cell if it contains a separator or looks like a spreadsheet formula."""
    if name and not _SPECIAL.search(name) and not _FORMULA.match(name):
        return name
    return '"' + name.replace("\\", "\\\\").replace('"', '\\"') + '"'


def broker_cell(name: str) -> str:
    """Return the CSV cell for a broker. It holds one name, so only a formula needs quotes."""
    return cell_name(name) if _FORMULA.match(name) else name


def yaml_name(name: str) -> str:
    """Return a name as a single-line YAML scalar, in double quotes if necessary."""
    if _YAML_PLAIN.fullmatch(name) and name not in _YAML_NULL:
        return name
    return '"' + without_commands("".join(map(_yaml_character, name)), "\\x5b") + '"'


def yaml_list(names: Iterable[str]) -> str:
    """Format names as a YAML flow sequence."""
    return f"[{', '.join(map(yaml_name, names))}]"


def masked_yaml_name(name: str) -> str:
    """Return a text as a single-line YAML scalar, with its secrets masked."""
    return yaml_name(mask(name))


def _yaml_character(character: str) -> str:
    if character in '"\\':
        return "\\" + character
    code = ord(character)
    # The byte order mark is invisible, and lone surrogates cannot be encoded.
    if character.isprintable() and not 0xD800 <= code <= 0xDFFF and code != 0xFEFF:
        return character
    if code < 0x100:
        return f"\\x{code:02x}"
    if code < 0x10000:
        return f"\\u{code:04x}"
    return f"\\U{code:08x}"


def commented(text: str) -> str:
    """Return lines of YAML as comments. An editor's command to uncomment them restores the text."""
    return "".join(f"# {line}\n" for line in text.splitlines())
