"""Finds the brokers and clients in packaging that momlint does not expand.

It searches the text of Ansible, Terraform, Nomad and Quadlet files, of Compose files that cannot be parsed, and of the
commands in scripts, Makefiles and systemd units. Documents, comments and printed text name no workload.

The search misses an image that is assembled from several variables, or that another file holds in a variable whose name
does not end in ``image``. The services of CI workflows and the packages of an operating system are no workloads.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.columns import indent_of
from momlint.readers.formats import compose
from momlint.readers.formats.distributions import Distributions, repository_of
from momlint.readers.formats.unread import is_ignored, without_comments
from momlint.source.decoding import Text, decode

if TYPE_CHECKING:
    from momlint.readers.formats.known_products import Products
    from momlint.readers.formats.model import UnreadWorkload

_DESCRIBE: Final = "to check it, describe the same container in a Compose file, and exclude this file"
#: The options of ``docker run`` that take no value.
RUN_SWITCHES: Final = (
    "d detach i interactive t tty rm P publish-all privileged init read-only q quiet replace no-healthcheck"
    " with-registry-auth no-resolve-image"
)
_HELM_SWITCHES: Final = (
    "i install wait wait-for-jobs atomic create-namespace debug devel force g generate-name cleanup-on-fail"
    " reuse-values reset-values dependency-update no-hooks skip-crds"
)
_RENDER: Final = "check the output of `helm template` instead, and exclude this file"

#: The names of the files of each packaging, without the suffix of a template.
_PACKAGINGS: Final = {
    "Quadlet unit": r"\.(?:container|image)$",
    "Terraform file": r"\.(?:tf|tofu|tfvars)$",
    "Nomad job": r"\.nomad(?:\.hcl)?$",
    "HCL file": r"\.hcl$",
    "systemd unit": r"\.service$",
    "Makefile": r"^(?:gnu)?makefile$|\.mk$",
    "script": r"\.(?:sh|bash|zsh|ksh|ps1|bat|cmd)$|^justfile$",
}
#: A file needs one of these words to be searched. The most common suffixes have shorter lists.
_ANY_KEYWORDS: Final = (b"mage", b"chart", b"docker", b"podman", b"helm")
_KEYWORDS: Final = {
    **dict.fromkeys(("py", "rb", "md", "txt", "xml", "conf", "properties"), ()),
    "json": (b'"TaskGroups"',),
    "sh": (b" run ", b"helm"),
}
_TEMPLATE: Final = r"\.(?:j2|jinja2?|tpl|tmpl|template|tftpl)$"
_CONTAINER_TASK: Final = rb"(?m)^[ -]*[\w.]*(?:(?:docker|podman)_(?:container|swarm_service|compose)\w*|core\.helm):"
_ANSIBLE_FOLDER: Final = r"/(?:(?:defaults|vars)/main\.ya?ml$|tasks/|group_vars/|host_vars/)"

#: A value, which may hold expressions such as ``{{ tag }}`` and ``${var.tag}``.
_VALUE: Final = r"""\\?["']?(?P<value>(?:\{\{[^{}\n]{0,200}\}\}|\$\{[^{}\n]{0,200}\}|[^\s"',{}\\]){1,300})"""
#: A setting such as ``Image=nats``, ``broker_image: nats`` or ``chart = "nats"``.
_SETTING: Final = rf"""(?i)(?P<key>image|chart)(?:_(?:name|ref|repo|repository))?\\?["']? *[:=] *{_VALUE}"""
#: The name of a ``docker_image`` resource, or the default of a variable for an image or a chart.
_HCL_BLOCK: Final = (
    r'(?:resource "docker_|variable "\w{0,80}?)(?P<key>image|chart)(?:_name)?"[^{}]{0,100}\{'
    rf"[^{{}}]{{0,500}}?\b(?:name|default) *= *{_VALUE}"
)
_NOMAD_TASK: Final = r'(?ms)^([ \t]*+)task "(?P<name>[^"\n]*)" *\{.*?(?:^\1\}|\Z)'
_COMMAND: Final = r"\b(?:(?:docker|podman) +(?:container +)?run|(?P<helm>helm)\b.{0,100}? (?:install|upgrade)) "
_WORD: Final = r"""(?:"[^"\n]*"|'[^'\n]*'|\{\{[^{}\n]*\}\}|\$\([^()\n]*\)|[^\s;&|"'])+|[;&|\n]"""
#: A variable that is not named like an image, and so may hold options.
_EXTRA_OPTIONS: Final = r"(?i)(?!.*ima?g)\$[({]?\w+[)}]?"
#: A variable of Ansible, Terraform or Nomad.
_VARIABLE: Final = r"(?:\{\{ *|(?:\$\{)?(?:var|local)\.)(\w++)(?: *\}\}?|$)"
_ASSIGNMENT: Final = r"""(?m)^[ \t]*+(?:export |local )?(\w+) *(?:[:?]?=|:) *["']?([^\s"']+)"""
_DEFAULT: Final = r'variable "(\w+)" *\{[^{}]{0,500}?\bdefault *= *"([^"]*)'
_EXPRESSION: Final = r"\{\{[^{}]*\}\}|\$\{[^{}]*\}|\$\([^()]*\)"
#: A block or a command is searched up to this many characters from its image.
_REACH: Final = 4000


class _Mention(NamedTuple):
    """An image or a chart at an offset, with the name and the command of its workload if the text gives them."""

    value: str
    start: int
    is_chart: bool
    name: str = ""
    command: str = ""
    #: The text that defines the whole container.
    definition: str = ""


def find(file: str, data: bytes, products: Products) -> list[UnreadWorkload]:
    """Return the brokers and clients that a file starts. The caller removes those that a reader has expanded."""
    if file.endswith((".yaml", ".yml")) and b"dapr.io/v1" in data:
        from momlint.readers.formats.dapr import unread_components

        if components := [*unread_components(file, data, products.distributions)]:
            return components
    if not any(map(data.__contains__, _KEYWORDS.get(file.rpartition(".")[2], _ANY_KEYWORDS))):
        return []
    packaging = _packaging_of(file, data, products)
    if packaging is None or not products.distributions.may_concern(data.decode("latin-1")):
        return []
    from momlint.readers.formats.printed_text import without_printed

    text = decode(data)[0]
    code = without_comments(file, "yaml", text.text)
    mentions = [*_in_commands(without_printed(file, code))] if re.search(_COMMAND, code) else []
    if packaging not in ("script", "Makefile", "systemd unit"):
        mentions += _in_settings(code)
    workloads = (_workload(mention, file, text, packaging, products.distributions) for mention in mentions)
    return [*filter(None, workloads)]


def _workload(
    mention: _Mention, file: str, text: Text, packaging: str, distributions: Distributions
) -> UnreadWorkload | None:
    """Return the broker or the client that a mention stands for, if it is one."""
    from momlint.readers.formats.model import EXCLUDE, NO_READER, UnreadWorkload

    reference = _reference(mention.value, text.text)
    name = mention.name
    if not re.fullmatch(r"[\w.-]+", name):
        name = repository_of(reference).rpartition("/")[2].partition("$")[0] or os.path.basename(file)
    span = text.span(mention.start, mention.start + len(mention.value))
    if mention.is_chart:
        # The Helm reader accounts for a chart in the repository.
        chart = None if reference.startswith((".", "/")) else distributions.of_chart(reference)
        advice = _RENDER if chart and chart.reader else EXCLUDE
        return chart and UnreadWorkload(name, file, span, chart, "its chart is not in the repository", advice)
    broker = distributions.of_container(reference, mention.command.split())
    if broker is None and not _is_client(mention, reference, distributions):
        return None
    if broker and not broker.reader:
        return UnreadWorkload(name, file, span, broker, NO_READER, EXCLUDE)
    reason = f"momlint does not read its container in this {packaging}"
    return UnreadWorkload(name, file, span, broker, reason, _DESCRIBE)


def _is_client(mention: _Mention, reference: str, distributions: Distributions) -> bool:
    """Return whether a container holds an address, and its image is no broker's, even through a variable."""
    is_variable = re.match(r"[${]|(?:var|local|docker_image)\.", mention.value)
    if distributions.of_image(reference) or (is_variable and distributions.is_mentioned(mention.value)):
        return False
    return distributions.address.search(mention.definition) is not None


def _reference(value: str, text: str) -> str:
    """Return an image or a chart with the defaults of its variables, and without its other expressions."""
    if variable := re.fullmatch(r"\$[({]?(\w+)[)}]?(?::[^-].*)?", value):
        value = _assignments(text).get(variable[1], value)
    elif (variable := re.match(_VARIABLE, value)) and not re.search(r"(?i)(?:image|chart)(?:_\w+)?$", variable[1]):
        # A variable that is named like an image is a mention of its own.
        value = _assignments(text).get(variable[1], "") + value[variable.end() :]
    value = re.sub(r"\$\{\w+:?-([^{}]*)\}", r"\1", value)
    value = re.sub(r"""\{\{[^{}]*\bdefault\(["']([^"']*)[^{}]*\}\}""", r"\1", value)
    return re.sub(_EXPRESSION, "", value)


@lru_cache(maxsize=1)
def _assignments(text: str) -> dict[str, str]:
    """Return the last value that a file assigns to each variable."""
    return dict((*re.findall(_ASSIGNMENT, text), *re.findall(_DEFAULT, text)))


def _packaging_of(file: str, data: bytes, products: Products) -> str | None:
    """Return the noun for a file that may start containers, or None for any other file."""
    name = re.sub(_TEMPLATE, "", os.path.basename(file).lower())
    if is_ignored(name):
        return None
    if name.endswith(".json"):
        return "Nomad job" if b'"TaskGroups"' in data else None
    if not name.endswith((".yml", ".yaml")):
        default = "script" if "." not in name and data.startswith(b"#!") else None
        return next((noun for noun, pattern in _PACKAGINGS.items() if re.search(pattern, name)), default)
    if compose.detect(name, data, products):
        return "Compose file"
    if re.search(_ANSIBLE_FOLDER, f"/{file}") or (b"hosts:" in data and b"tasks:" in data):
        return None if b"apiVersion" in data[:200] else "Ansible file"
    has_module = any(map(data.__contains__, (b"docker_", b"podman_", b"core.helm")))
    return "Ansible file" if has_module and re.search(_CONTAINER_TASK, data) else None


def _in_settings(code: str) -> Iterator[_Mention]:
    for match in re.finditer(_HCL_BLOCK, code):
        yield _Mention(match["value"], match.start("value"), is_chart=match["key"] == "chart")
    for match in re.finditer(_SETTING, code):
        heading, settings = _block_at(code, match.start())
        is_prose = re.search(
            r"^\s*;|(?i:description|msg) *[:=]", code[_line_start(code, match.start()) : match.start()]
        )
        if is_prose or settings.get("state") in ("absent", "stopped") or settings.get("count") == "0":
            continue
        # A variable such as `web_image` has unrelated neighbours.
        definition = "" if code[match.start() - 1 : match.start()] == "_" else " ".join(settings.values())
        if task := _task_at(code, match.start()):
            heading, definition = task["name"], task[0]
        names = (settings.get(key) for key in ("name", "containername", "release_name"))
        yield _Mention(
            match["value"],
            match.start("value"),
            is_chart=match["key"].lower() == "chart",
            name=next(filter(None, names), heading),
            command=" ".join(settings.get(key, "") for key in ("entrypoint", "command", "exec", "args")),
            definition=definition,
        )


def _task_at(code: str, offset: int) -> re.Match[str] | None:
    """Return the Nomad task around an offset."""
    tasks = re.compile(_NOMAD_TASK).finditer(code, max(offset - _REACH, 0), offset + _REACH)
    return next((task for task in tasks if task.start() < offset < task.end()), None)


def _block_at(code: str, offset: int) -> tuple[str, dict[str, str]]:
    """Return the YAML key above the line at an offset, and the settings with that line's indentation around it."""
    start = _line_start(code, offset)
    before, after = code[max(start - _REACH, 0) : start].splitlines(), code[start : offset + _REACH].splitlines()
    indent = indent_of(after[0])
    first = max((row + 1 for row, line in enumerate(before) if line.strip() and indent_of(line) < indent), default=0)
    heading = re.fullmatch(r" *(?!vars:|services:)([\w-]+): *", before[first - 1]) if first else None
    settings: dict[str, str] = {}
    key = ""
    for line in filter(str.strip, (*before[first:], *after)):
        if indent_of(line) < indent:
            break
        setting = re.match(r"(\w+) *[:={] *(.*)", line[indent:])
        key = setting[1].lower() if setting else key
        words = re.sub(r"""^\s*(?:- |[|>]-?\s*$)|[]["',\\]""", " ", setting[2] if setting else line)
        # The next section of a unit file continues no value.
        if not line.startswith("["):
            settings[key] = f"{settings.get(key, '')} {words}".strip()
    return heading[1] if heading else "", settings


def _line_start(code: str, offset: int) -> int:
    earliest = max(offset - _REACH, 0)
    return max(code.rfind("\n", earliest, offset) + 1, earliest)


def _in_commands(code: str) -> Iterator[_Mention]:
    """Yield the image of each ``docker run`` and the chart of each ``helm install``."""
    code = re.sub(r"[\\`^] ?\n|\n(?= +--?\w)", lambda match: " " * len(match[0]), code)
    for command in re.finditer(_COMMAND, code):
        options, operands = _arguments(code, command.end(), is_helm=bool(command["helm"]))
        if not operands:
            continue
        words = [operand[0].strip("\"'") for operand in operands]
        if not command["helm"]:
            started = " ".join([options.get("entrypoint", ""), *words[1:]])
            start = code.index(words[0], operands[0].start())
            name, definition = options.get("name", ""), code[command.start() : operands[-1].end()]
            yield _Mention(words[0], start, is_chart=False, name=name, command=started, definition=definition)
        elif "dry-run" not in options:
            chart = min(len(words), 2) - 1
            if words[chart].count("/") == 1 or "://" in words[chart] or "repo" in options:
                start = code.index(words[chart], operands[chart].start())
                yield _Mention(words[chart], start, is_chart=True, name=words[0])


def _arguments(code: str, start: int, *, is_helm: bool) -> tuple[dict[str, str], list[re.Match[str]]]:
    """Split the rest of a command into its options and operands. Docker takes no option after the image."""
    switches = set((_HELM_SWITCHES if is_helm else RUN_SWITCHES).split())
    options: dict[str, str] = {}
    operands: list[re.Match[str]] = []
    pending = ""
    for word in re.compile(_WORD).finditer(code, start, start + _REACH):
        if re.match(r"[;&|\n]|\d?>", word[0]):
            break
        if pending:
            options[pending], pending = word[0].strip("\"'"), ""
        elif word[0].startswith("-") and (is_helm or not operands):
            flag, equals, value = word[0].lstrip("-").partition("=")
            options[flag] = value.strip("\"'")
            is_long = word[0].startswith("--")
            # The last of several short options may take a value, as in `-dp 4222:4222`.
            takes_value = flag not in switches if is_long else flag[-1:] not in switches and switches >= {*flag[:-1]}
            pending = flag if takes_value and not equals else ""
        elif is_helm or operands or not re.fullmatch(_EXTRA_OPTIONS, word[0]):
            operands.append(word)
    return options, operands
