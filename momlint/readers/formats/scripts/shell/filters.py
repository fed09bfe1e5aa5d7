"""Simulates the programs that transform text, such as ``cat``, ``grep`` and ``envsubst``.

`FILTERS` maps the name of each program that only prints to a function that takes the arguments. It returns the output,
or None if that is unknown. `jq` covers what set-up scripts need: building a body from arguments, selecting a field, and
``@uri``.

`render_template` simulates the programs that fill a template from the environment: dockerize, gomplate, j2 and envtpl.
"""

from __future__ import annotations

import json
import posixpath
import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from urllib.parse import quote

from momlint.readers.formats.filesystem import container_path
from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parsing import ESCAPE, unescape
from momlint.readers.formats.scripts.shell.patterns import expand_classes, regex
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str, StringPiece

#: ``$NAME`` or ``${NAME}``. Group 2 holds the name.
_REFERENCE = re.compile(r"\$(\{)?([A-Za-z_]\w*)(?(1)\})", re.ASCII)
#: ``${NAME:-default}``, its relatives and ``$$NAME``. GNU's envsubst copies the operator, and others evaluate it.
_EXTENSION = re.compile(r"\$\{([A-Za-z_]\w*+):?([-=+])(?:[^{}\n]|\{\w++\}){0,500}\}|\$\$\{?([A-Za-z_]\w*)\}?", re.ASCII)

#: A string, a variable or a bare key. In ``{queue: $name, "durable": true}``, it matches the first three words.
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*+"?|\$\w+|\b[A-Za-z_]\w*+(?= *:)')
_SEPARATOR = re.compile(r"\s*[{,:]\s*")

#: ``{{ .Env.HOST }}`` or ``{{ getenv "HOST" }}``. Group 1 or 2 holds the name.
_GO_VARIABLE = re.compile(r'\{\{ *(?:\.Env\.(\w+)|(?:env\.Getenv|getenv) +"(\w+)") *\}\}')
#: ``{{ default .Env.HOST "mq" }}`` or ``{{ getenv "HOST" "mq" }}``. Group 1 or 2 is the name, and group 3 the default.
_GO_DEFAULT = re.compile(r'\{\{ *(?:default +\.Env\.(\w+)|(?:env\.Getenv|getenv) +"(\w+)") +"([^"\\\n]*)" *\}\}')
_DOCKERIZE_OPTION = re.compile(r"--?(template|wait|wait-retry-interval|timeout|stdout|stderr)")


def _input(shell: Shell, names: Sequence[Str]) -> Str:
    return shell.at.join(shell.read(name) for name in [word.value for word in names] or ["-"])


def _known_lines(shell: Shell, names: Sequence[Str]) -> list[Str] | None:
    content = _input(shell, names)
    shell.spend(content.value.count("\n"))
    return [line.chomp() for line in content.lines()] if content.known else None


def _line(shell: Shell, text: object) -> Str | None:
    return None if text is None else shell.at.with_value(f"{text}\n")


def _envsubst(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return standard input with its variable references replaced by the exported values.

    An argument such as ``'$HOST $PORT'`` limits the replacement to those names. The forms in `_EXTENSION` become
    unknown, unless a `given` value replaces a default.
    """
    environment = shell.state.environment()
    # A generated list of names usually holds the whole environment.
    listed = {match[2] for match in _REFERENCE.finditer(words[0].value)} if words and words[0].known else None

    def value(match: re.Match[str]) -> str:
        shell.spend()
        if listed is not None and match[2] not in listed:
            return match[0]
        if match[2] in environment:
            return environment[match[2]].value
        return match[0] if words and listed is None else shell.missing(match[2], shell.at).value

    def extension(match: re.Match[str]) -> str:
        shell.spend()
        name = match[1] or match[3]
        if listed is not None and name not in listed:
            return match[0]
        if match[2] in ("-", "=") and shell.given.get(name):
            return shell.given[name]
        return shell.at.unknown(f"the way that envsubst treats {name}").value

    return shell.read("-").sub(_EXTENSION, extension).sub(_REFERENCE, value)


def _path(change: Callable[[str, str], str], shell: Shell, words: Sequence[Str]) -> Str | None:
    names = CommandOptions(words).operands
    if not names or not names[0].known:
        return None
    result = change(shell.state.folder, names[0].value.rstrip("/") or "/")
    return _line(shell, result.removesuffix(names[1].value if names[1:] else ""))


def _seq(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return the output of ``seq [FIRST [STEP]] LAST``, or None for options, non-integers or a step of zero."""
    numbers = [number for word in words if (number := integer(word.value)) is not None]
    if len(numbers) != len(words) or not 1 <= len(numbers) <= 3 or numbers[1:-1] == [0]:
        return None
    step = numbers[1] if len(numbers) == 3 else 1
    values = range(numbers[0] if numbers[1:] else 1, numbers[-1] + (1 if step > 0 else -1), step)
    shell.spend(len(values))
    return shell.at.with_value("".join(f"{value}\n" for value in values))


def _expr(shell: Shell, words: Sequence[Str]) -> Str | None:
    text = " ".join(word.value for word in words)
    value = calculate(shell, text) if re.fullmatch(r"(?:(?!0\d)\d+(?: [-+*/%] |$))+", text) else None
    shell.status = value != 0
    return _line(shell, value)


def _characters(text: str) -> str:
    text = re.sub(ESCAPE, unescape, expand_classes(text))
    return re.sub("([ -~])-([ -~])", lambda match: "".join(map(chr, range(ord(match[1]), ord(match[2]) + 1))), text)


def _tr(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return standard input with characters replaced or deleted, or None if the input or a set is unknown."""
    options, content = CommandOptions(words), shell.read("-")
    sets = [_characters(word.value[:200]) for word in options.operands]
    # The supported forms are `tr FROM TO` and `tr -d SET`.
    if not (all(sets) and len(sets) == 2 - len(options.given) > 0):
        return None
    if not content.known or any(MARKER.search(text) or re.search(r"\[.+[*:=]", text) for text in sets):
        return None
    table = {
        character: "" if options.given else sets[1][min(index, len(sets[1]) - 1)]
        for index, character in enumerate(sets[0])
    }
    shell.spend(len(content.value) // 10)
    return content.sub(f"[{re.escape(sets[0])}]", lambda match: table[match[0]])


def _cut(shell: Shell, words: Sequence[Str]) -> Str | None:
    options = CommandOptions.of("cut", words)
    lines, mark = _known_lines(shell, options.operands), options.text("d", "\t")
    match = re.fullmatch(r"([1-9][0-9]?)(-([0-9]{0,2}))?", options.text("f"))
    if lines is None or match is None or len(mark) != 1:
        return None
    fields = slice(int(match[1]) - 1, integer(match[3] if match[2] else match[1]))
    kept = (
        line.with_value(mark.join(line.value.split(mark)[fields])) if mark in line.value else line for line in lines
    )
    return shell.at.join(line.plus("\n") for line in kept)


def _rev(shell: Shell, words: Sequence[Str]) -> Str | None:
    lines = _known_lines(shell, words)
    return None if lines is None else shell.at.join(line.with_value(f"{line.value[::-1]}\n") for line in lines)


def _grep(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Run ``grep``: set the status to whether it selects any line, and return those lines.

    Return None if the pattern or the input is unknown, or if the call has several patterns or files.
    """
    options = CommandOptions(words)
    if not 1 <= len(options.operands) <= 2 or not options.operands[0].known or "\n" in options.operands[0].value:
        return None
    text, lines = options.operands[0].value, _known_lines(shell, options.operands[1:])
    text = re.escape(text) if options.get("F") else text
    pattern = regex(text, extended=bool(options.get("E F")), ignore_case=bool(options.get("i")))
    if pattern is None or lines is None:
        return None
    search = pattern.fullmatch if options.get("x") else pattern.search
    matching = [line.plus("\n") for line in lines if bool(search(line.value)) != bool(options.get("v"))]
    if not matching:
        # A generated file has more lines than its outline, and one of those may match.
        for generator in shell.products.scripts.generators:
            if not re.search(generator.routing, text) and any(line.value == generator.marker for line in lines):
                return None
    shell.status = bool(matching)
    return shell.at.join([] if options.get("q") else matching)


def _hostname(shell: Shell, _words: Sequence[Str]) -> Str | None:
    name = shell.get("HOSTNAME")
    return _line(shell, name.value) if name else None


def _id(shell: Shell, words: Sequence[Str]) -> Str | None:
    return _line(shell, shell.state.user or None) if [word.value for word in words] == ["-u"] else None


def _ls(shell: Shell, words: Sequence[Str]) -> Str | None:
    options = CommandOptions(words)
    names = [word.value for word in options.operands] or ["."]
    if not all(shell.state.read(name, shell.disk) for name in names):
        names = [name for name in shell.names(names[0]) if name[0] != "."] if len(names) == 1 else []
    return _line(shell, "\n".join(names)) if names else None


def _git(shell: Shell, words: Sequence[Str]) -> Str | None:
    is_root = [word.value for word in words] == ["rev-parse", "--show-toplevel"]
    return _line(shell, shell.disk.search[-1]) if is_root and shell.disk.search else None


def _mktemp(shell: Shell, words: Sequence[Str]) -> Str | None:
    name = f"/tmp/tmp.{len(shell.state.files)}"
    shell.write(f"{name}/.keep" if CommandOptions(words).get("d") else name, shell.at.with_value(""))
    return _line(shell, name)


def _xargs(shell: Shell) -> Str | None:
    """Return the output of ``xargs`` without arguments, which scripts use to trim white space."""
    content = shell.read("-")
    if content.doubt or len(content.value) > 100_000 or re.search(r"^\s*-|\\|['\"]\s\s", content.value):
        return None
    return content.join(content.sub("['\"]", lambda _: "").find_all(r"\S+"), " ").plus("\n")


def jq(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return the output, or None if it is unknown. JSON keeps its source layout, so that findings have locations."""
    arguments, others, waiting = {}, [], [*reversed(words)]
    while waiting:
        word = waiting.pop()
        if word.value in ("--arg", "--argjson") and len(waiting) > 1:
            name, value = waiting.pop().value, waiting.pop().value
            arguments[name] = json.dumps(value, ensure_ascii=False) if word.value == "--arg" else value
        else:
            others.append(word)
    options = CommandOptions(others)
    if not 1 <= len(options.operands) <= 2 or not options.only("n c r s R") or any(word.doubt for word in words):
        return None
    try:
        output = _evaluate(shell, options, arguments)
        if output is None:
            return None
        result = json.loads(output.value)
    except (ValueError, KeyError, RecursionError):
        return None  # The program or its input is more than plain JSON.
    if options.get("r") and isinstance(result, str):
        return output.with_value(f"{result}\n")
    return (output.sub(r"\n", lambda _: " ") if options.get("c") else output).plus("\n")


FILTERS: dict[str, Callable[[Shell, Sequence[Str]], Str | None]] = {
    "cat": lambda shell, words: _input(shell, CommandOptions(words).operands),
    "envsubst": _envsubst,
    "dirname": partial(_path, lambda _, name: posixpath.dirname(name) or "."),
    "basename": partial(_path, lambda _, name: posixpath.basename(name)),
    **dict.fromkeys(("realpath", "readlink"), partial(_path, container_path)),
    "pwd": lambda shell, _: _line(shell, shell.state.folder),
    "expr": _expr,
    "xargs": lambda shell, words: None if words else _xargs(shell),
    "jq": jq,
    "seq": _seq,
    "tr": _tr,
    "cut": _cut,
    "rev": _rev,
    "grep": _grep,
    "hostname": _hostname,
    "ls": _ls,
    "git": _git,
    "id": _id,
    "mktemp": _mktemp,
}


def _evaluate(shell: Shell, options: CommandOptions, arguments: Mapping[str, str]) -> Str | None:
    """Return the JSON text that a jq program produces, or None if the program is unsupported or its input is unknown.

    The supported forms are a JSON template with ``-n``, ``@uri`` with ``-sR``, and a path such as ``.a.b``. `arguments`
    holds the JSON text of each ``--arg`` and ``--argjson``.
    """
    program, *files = options.operands
    shell.spend(len(program.value) // 10)
    if options.get("n"):
        return program.sub(_TOKEN, lambda match: _literal(match[0], arguments))
    content = shell.read(files[0].value if files else "-")
    if program.value == "@uri" and options.get("s") and options.get("R") and content.known:
        return content.with_value(f'"{quote(content.value, safe="")}"')
    if content.doubt or options.get("s R") or not re.fullmatch(r"\.|(?:\.\w+){1,9}", program.value):
        return None
    shell.spend(len(content.value) // 50)
    for name in filter(None, program.value.split(".")):
        content = _fields(content)[name]
    return content.chomp()


def _literal(token: str, arguments: Mapping[str, str]) -> str:
    """Convert a variable, a bare key or an interpolated string to JSON."""
    if token.startswith("$"):
        return arguments[token[1:]]
    if not token.startswith('"'):
        return f'"{token}"'
    # The count bounds the expansion. A remaining interpolation is not valid JSON.
    return re.sub(r"\\\(\$(\w+)\)", lambda match: re.sub('^"|"$', "", arguments[match[1]]), token, count=20)


def _fields(content: Str) -> dict[str, Str]:
    """Return the source text of each field of a JSON object."""
    text, decoder, end = content.value, json.JSONDecoder(), 0
    json.loads(text)
    parts = []
    while separator := _SEPARATOR.match(text, end):
        end = decoder.raw_decode(text, separator.end())[1]
        parts.append(content.cut(separator.end(), end))
    return {json.loads(key.value): value for key, value in zip(parts[::2], parts[1::2], strict=True)}


def render_template(shell: Shell, words: Sequence[Str]) -> Sequence[Str] | None:
    """Write a renderer's output, and return the command that it then runs. Return None for an unsupported call."""
    program = posixpath.basename(words[0].value)
    if program == "dockerize":
        return _dockerize(shell, words[1:])
    if program not in ("gomplate", "j2", "jinjanate", "envtpl"):
        return None
    options = CommandOptions(words[1:], "f file o out output-file")
    if program == "gomplate":
        is_supported = options.only("f file o out") and len(options.all("f file")) < 2
        content = _go_template(shell, options.text("f file", "-")) if is_supported else None
    else:
        is_supported = options.only("o output-file keep-template") and len(options.operands) < 2
        content = _jinja(shell, options.operands[0].value if options.operands else "-") if is_supported else None
    if content is None:
        return None
    default = options.operands[0].value.removesuffix(".tpl") if program == "envtpl" and options.operands else "-"
    _output(shell, options.text("o out output-file", default), content)
    return []


def _dockerize(shell: Shell, words: Sequence[Str]) -> Sequence[Str] | None:
    """Write the output of each ``-template SOURCE:TARGET``, and return the command that follows the options.

    Return None and write nothing if an option or a template is unsupported.
    """
    outputs = {}
    while words and words[0].value.startswith("-"):
        option = _DOCKERIZE_OPTION.fullmatch(words[0].value)
        if option is None or len(words) < 2:
            return None
        if option[1] == "template":
            source, _, target = words[1].value.partition(":")
            if (content := _go_template(shell, source)) is None:
                return None
            outputs[target or "-"] = content
        words = words[2:]
    for target, content in outputs.items():
        _output(shell, target, content)
    return words


def _output(shell: Shell, name: str, content: Str) -> None:
    if name == "-":
        shell.stdout.append(content)
    else:
        shell.write(name, content)


def _go_template(shell: Shell, name: str) -> Str | None:
    """Fill a Go template whose only actions are environment variables."""
    environment = shell.state.environment()

    def value(match: re.Match[str]) -> str:
        shell.spend()
        variable = match[1] or match[2]
        if match.re is _GO_DEFAULT and variable not in environment:
            return match[3]
        return (environment.get(variable) or shell.missing(variable, shell.at)).value

    content = shell.read(name).sub(_GO_VARIABLE, value).sub(_GO_DEFAULT, value)
    return None if content.doubt or "{{" in content.value else content


def _jinja(shell: Shell, name: str) -> Str | None:
    """Render a Jinja file of the repository. Unknown values remain as placeholders."""
    from momlint.source.jinja.rendering import RenderedFile

    template = shell.read(name)
    source = template.pieces[0].source
    if template.doubt or template.value != source.text.text:
        return None
    shell.spend(10_000)  # Each rendering has limits of its own, so a loop must not repeat it often.
    known = {key: value.value for key, value in shell.state.environment().items() if value.known}
    return template.join(
        Str([StringPiece(text, source, *place)]) for text, *place in RenderedFile(source, known).parts()
    )
