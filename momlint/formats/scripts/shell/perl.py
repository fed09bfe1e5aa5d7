"""Evaluates the Perl one-liners that replace a literal placeholder with text or environment variables."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.formats.scripts.shell.options import Options
from momlint.formats.scripts.shell.state import Shell
from momlint.formats.scripts.shell.strings import Str

_VARIABLE = r"""\$ENV\{["']?(\w+)["']?\}"""
_SUBSTITUTION = re.compile(
    r"s(?P<mark>[/!|#,~])(?P<old>[\w %<>=:-]+)(?P=mark)"
    rf"(?P<new>(?:{_VARIABLE}|(?!(?P=mark))[^\\$@])*+)(?P=mark)(?P<all>g?);?"
)


def perl(shell: Shell, words: Sequence[Str]) -> Str | None:
    """Return the output of ``perl -pe 's/OLD/NEW/'``, or None for any other program."""
    options = Options([word.sub(r"^(-p?i).+", lambda match: match[1]) for word in words], "e")
    scripts, environment = options.all("e"), shell.state.environment()
    found = _SUBSTITUTION.fullmatch(scripts[0].value) if len(scripts) == 1 and not scripts[0].doubt else None
    names = [word.value for word in options.operands] or ["-"]
    if not (found and options.get("p") and options.only("p i e")):
        return None
    if any(shell.is_partial(name) or shell.read(name).doubt for name in names):
        return None
    new = scripts[0].cut(*found.span("new"))
    new = new.sub(_VARIABLE, lambda match: environment.get(match[1]) or shell.missing(match[1], shell.at))
    if new.doubt:
        return None
    output = []
    for name in names:
        content = shell.read(name)
        shell.spend(content.value.count("\n"))
        edited = content.join(line.sub(found["old"], lambda _: new.value, not found["all"]) for line in content.lines())
        if options.get("i"):
            shell.write(name, edited)
        else:
            output.append(edited)
    return shell.at.join(output)
