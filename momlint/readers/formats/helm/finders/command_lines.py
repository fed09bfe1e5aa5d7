"""Extracts the arguments of Helm commands from scripts, Makefiles, CI files and programs."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from momlint.base.access import Access
from momlint.base.tracing import reusable
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.commands.evaluation import MAX_CHARACTERS, evaluate
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.printed import without_printed
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.source.values import PackagingFile, Scalar

_POWERSHELL = (".ps1", ".psm1")
_BATCH = (".bat", ".cmd")
_PROGRAMS = (".py", ".rb", ".groovy", ".js", ".mjs", ".ts", "package.json")
_NOT_SHELL = (".yaml", ".yml", ".tf", ".tofu", *_POWERSHELL, *_BATCH, *_PROGRAMS)
#: The files that may run Helm, besides those of `ManifestRepository.files`.
OTHER_SCRIPTS = (".zsh", ".ksh", *_POWERSHELL, *_BATCH, *_PROGRAMS)

_PROGRAM = r"(?i:\bhelm3?(?:\.exe)?|\$[({]?HELM\w*[)}]?|%HELM\w*%)[\"']?"
_GLOBAL_OPTIONS = r"(?: +-\S+(?: +[^\s-]\S*)??)*"
#: A command such as ``helm -n prod upgrade mq ./chart``, and any following indented lines that start with an option.
_COMMAND = re.compile(
    rf"{_PROGRAM}{_GLOBAL_OPTIONS}(?: +secrets)? +(?:install|upgrade|template)\b(?:.*\n(?= +-[\w-]))*+.*"
)
#: A list of arguments, such as ``["helm", "install", name]``.
_ARGUMENT_LIST = re.compile(r"""["']helm3?["']\s*,((?:"[^"\n]*"|'[^'\n]*'|\[[^][]*\]|\([^()]*\)|[^][()"'])*+)""")
#: One item of such a list, such as ``"a,b"`` or ``join(x, y)``. A comma inside quotes or brackets does not end it.
_ARGUMENT = re.compile(r"""(?=\S)(?:"[^"\n]*"|'[^'\n]*'|\[[^][]*\]|\([^()]*\)|[^,])++""")
#: A PowerShell array that is passed to Helm later, such as ``@("install", $name)``.
_ARGUMENT_ARRAY = re.compile(r"""@\(\s*(?=["'](?:install|upgrade)["'])((?:"[^"\n]*"|'[^'\n]*'|\([^()]*\)|[^()"'])*+)""")
#: Text that a program does not run: a docstring, or a line such as ``// helm install`` or ``print("helm install")``.
_PROGRAM_PROSE = re.compile(r"""(?ms)^[ \t]*(?:(?://|\* |print|puts |console\.)[^\n]*|\"{3}.*?\"{3})""")
#: A folded YAML block, such as ``run: >-`` and the lines below it. The groups hold its indentation and those lines.
_FOLDED = re.compile(r"(?m)^( *)(?:- |(?:- )?[\w-]+: *)>[+-]? *\r?\n((?:\1 +\S.*\n?)+)")
#: An assignment such as ``$name = 'mq'``. Group 1 holds the name. Group 2 or 3 holds the value if it is a literal.
_POWERSHELL_ASSIGNMENT = re.compile(r"""(?m)\$(\w+) *\+?= *(?:(?:'([^'\n]*)'|"([^"$`\n]*)")[ \r]*$)?""")
#: ``$env:NAME`` or ``${NAME}`` (group 1), ``%NAME%`` (group 2), ``@NAME`` (group 3), or ``%~dp0`` (no group).
_WINDOWS_VARIABLE = re.compile(r"(?i)\$\{?(?:env:)?(\w+)\}?|%~dp0\\?|%~?(\w+)%?|^@(\w+)$")
_APPLIES = re.compile(r"\b(?:kubectl|KUBECTL|oc)\b.*\b(?:apply|create)\b")


def commands_in(source: PackagingFile, repository: ManifestRepository) -> Iterator[Sequence[Str]]:
    """Yield the arguments of each command. One that the script does not reach gets none of its variables."""
    file = source.file.lower()
    text = without_printed(source.file, source.text.text)
    text = _joined(_PROGRAM_PROSE.sub(_blank, text) if file.endswith(_PROGRAMS) else text, file)
    written = [*_COMMAND.finditer(text)]
    calls: list[Sequence[Str]] = []
    # Evaluate a shell script within the size limit if it has a Helm command, or a call such as `helm "$@"`.
    if not file.endswith(_NOT_SHELL) and len(text) <= MAX_CHARACTERS and (written or re.search(r"helm +\"?\$", text)):
        read = partial(_evaluated_calls, source, repository.access, repository.variables, repository.products)
        calls += reusable(("helm", source.file), read)
    places = {
        piece.start for words in calls for word in words for piece in word.pieces if piece.source.file == source.file
    }
    constants = _powershell_constants(text) if file.endswith(_POWERSHELL) else {}
    variables = constants | dict(repository.variables)
    for match in written:
        if not any(match.start() <= place < match.end() for place in places):
            calls.append([*_words(_unquoted(match, source), variables)][1:])
    if file.endswith(_POWERSHELL):
        calls += (_in_array(match, source, variables) for match in _ARGUMENT_ARRAY.finditer(text))
    calls += ([*_listed(match, source)] for match in _ARGUMENT_LIST.finditer(text))
    # The output of `helm template` is a release only if the file applies it.
    is_applied = _APPLIES.search(text) is not None
    yield from (words for words in calls if is_applied or "template" not in (word.value for word in words[:3]))


def _evaluated_calls(
    source: PackagingFile, access: Access, variables: Mapping[str, str], products: Products
) -> list[Sequence[Str]]:
    shell = evaluate(source, access, variables, products)
    return [call.words[1:] for call in shell.calls if call.program in ("helm", "helm3")]


def _blank(match: re.Match[str]) -> str:
    return " " * len(match[0])


def _joined(text: str, file: str) -> str:
    """Put each command on one line. Every character keeps its offset."""
    if file.endswith(_POWERSHELL):
        return re.sub(r"`\r?\n", _blank, text)
    if file.endswith(_BATCH):
        return re.sub(r"\^\r?\n", _blank, text)
    if file.endswith(_PROGRAMS):
        # Adjacent string literals form one string.
        text = re.sub(r"""(?<= )(["'])[ +]*\r?\n[ \t+]*f?\1""", _blank, text)
    if file.endswith((".yaml", ".yml")):
        text = _FOLDED.sub(lambda block: re.sub(r"\r?\n(?=.)", _blank, block[0]), text)
    return re.sub(r"(?:\\| `)\r?\n", _blank, text)


def _unquoted(command: re.Match[str], source: PackagingFile) -> Scalar:
    """Return a command without the end of the string literal that holds it."""
    line = command[0]
    before = command.string[command.string.rfind("\n", 0, command.start()) + 1 : command.start()]
    for quote in "\"'":
        is_inside = before.count(quote) % 2 == 1 and not line.split()[0].endswith(quote)
        if is_inside and (end := re.search(rf"(?<!\\){quote}", line)):
            line = line[: end.start()]
    return Scalar(line, source, command.start(), command.start() + len(line), line)


def _words(command: Scalar, variables: Mapping[str, str]) -> Iterator[Str]:
    """Split a command that was not evaluated into words, up to the first operator, comment or output redirection.

    Variables and expressions become ``${NAME}`` placeholders. Only Windows scripts get the values of `variables`.
    """

    def same_length(match: re.Match[str]) -> str:
        return _placeholder(match[0][2:-1])

    file = command.source.file.lower()
    is_windows = file.endswith((*_POWERSHELL, *_BATCH))
    line = re.sub(r"\$\{\{.*?\}\}|\$\([^()]*\)|[$#]\{[^{}]*\}", same_length, command.value)
    if is_windows:
        line = re.sub(r"\\(?![,\"])", "/", line)
        line = re.sub(r"(?<=\s)\([^()]*\)", lambda match: "$" + re.sub(r"\W", "_", match[0][1:]), line)
    written = command.source.text.text[command.start : command.end]
    for word in command._replace(value=line, raw=written).words():
        if word.value in ("&&", "||", "|", ";", "&", "}") or word.value.startswith(("#", ">", "2>")):
            return
        value = word.value.removesuffix(";")
        if is_windows:
            value = _WINDOWS_VARIABLE.sub(lambda match: _windows_value(match, variables), value)
        elif file.endswith(_PROGRAMS):
            value = _with_placeholders(value)
        yield Str.of(word.with_value(re.sub(r"\$(\w+)", r"${\1}", value)))


def _in_array(array: re.Match[str], source: PackagingFile, variables: Mapping[str, str]) -> list[Str]:
    line = re.sub(r"""("[^"\n]*"|'[^'\n]*')|[,\r\n]""", lambda match: match[1] or " ", array[1])
    arguments = Scalar(line, source, *array.span(1), line)
    # The script may append further arguments.
    more = [Str.of(arguments.with_value(_placeholder("arguments")))] if "+=" in array.string else []
    return [*_words(arguments, variables), *more]


def _powershell_constants(script: str) -> dict[str, str]:
    """Return the variables that a script sets once, to a literal. PowerShell ignores the case of names."""
    assignments = [*_POWERSHELL_ASSIGNMENT.finditer(script)]
    counts = Counter(match[1].lower() for match in assignments)
    constants = {"true": "true", "false": "false"}
    for match in assignments:
        literal = match[2] or match[3]
        # An indented assignment may be conditional, or the default of a parameter.
        is_top_level = match.start() == 0 or script[match.start() - 1] == "\n"
        if literal and is_top_level and counts[match[1].lower()] == 1:
            constants[match[1].lower()] = literal.replace("\\", "/")
    return constants


def _windows_value(reference: re.Match[str], variables: Mapping[str, str]) -> str:
    name = reference[1] or reference[2] or reference[3]
    if name is None:
        return "./"  # `%~dp0` is the folder of the script.
    if name.lower() == "psscriptroot":
        return "."
    return variables.get(name, variables.get(name.lower(), f"${{{name}}}"))


def _with_placeholders(text: str) -> str:
    """Write the fields of a format string as unknown values."""
    return re.sub(r"[$#]?\{([^{},]*)\}|%s", lambda field: _placeholder(field[1] or "value"), text)


def _placeholder(expression: str) -> str:
    return "${" + re.sub(r"\W", "_", expression) + "}"


def _listed(arguments: re.Match[str], source: PackagingFile) -> Iterator[Str]:
    for match in _ARGUMENT.finditer(arguments.string, *arguments.span(1)):
        item = match[0].rstrip()
        literal = re.fullmatch(r"""f?(["'`])((?:(?!\1).)*)\1(\s*[+%.].*)?""", item, re.DOTALL)
        if literal is None:
            value = _placeholder(item)
        else:
            value = _with_placeholders(literal[2]) + (_placeholder(literal[3]) if literal[3] else "")
        yield Str.of(Scalar(value, source, match.start(), match.start() + len(item)))
