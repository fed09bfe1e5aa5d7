"""Programs that fill a template from the environment: dockerize, gomplate, j2 and envtpl."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence

from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import Str, StringPiece

#: ``{{ .Env.HOST }}`` or ``{{ getenv "HOST" }}``. Group 1 or 2 holds the name.
_GO_VARIABLE = re.compile(r'\{\{ *(?:\.Env\.(\w+)|(?:env\.Getenv|getenv) +"(\w+)") *\}\}')
#: ``{{ default .Env.HOST "mq" }}`` or ``{{ getenv "HOST" "mq" }}``. Group 1 or 2 is the name, and group 3 the default.
_GO_DEFAULT = re.compile(r'\{\{ *(?:default +\.Env\.(\w+)|(?:env\.Getenv|getenv) +"(\w+)") +"([^"\\\n]*)" *\}\}')
_DOCKERIZE_OPTION = re.compile(r"--?(template|wait|wait-retry-interval|timeout|stdout|stderr)")


def render(shell: Shell, words: Sequence[Str]) -> Sequence[Str] | None:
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
