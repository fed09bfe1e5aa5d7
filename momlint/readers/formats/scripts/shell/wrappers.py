"""Programs that run another command: as another user, in a container or on another machine."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence

from momlint.readers.formats.scripts.shell.assignments import ASSIGNMENT, assign
from momlint.readers.formats.scripts.shell.builtins import copy, destination
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import REMOTE, CommandTarget, Shell, ShellState
from momlint.readers.formats.scripts.shell.strings import MARKER, Str

#: The number of operands before the command of each wrapper.
_PREFIXES = {
    **dict.fromkeys(("nohup", "time", "tini", "dumb-init", "setsid", "winpty", "busybox"), 0),
    **dict.fromkeys(("sudo", "sshpass", "env", "nice", "stdbuf"), 0),
    **dict.fromkeys(("gosu", "su-exec", "timeout"), 1),
}
#: Scripts often choose between equivalent tools at run time, and keep the choice in a variable with such a name.
_TOOL_VARIABLES = (("COMPOSE|^DC$", "docker-compose"), ("DOCKER|ENGINE|RUNTIME", "docker"), ("SUDO", "sudo"))
_DOCKER = ("docker", "podman", "nerdctl", "docker-compose", "podman-compose")


def docker_command(words: Sequence[Str]) -> tuple[str, list[Str]]:
    """Return the subcommand of a Docker call, such as ``run`` or ``compose exec``, and its arguments."""
    program = posixpath.basename(words[0].value)
    rest = CommandOptions.of("docker", words[1:], mixed=False).operands if program in _DOCKER else []
    is_compose = program.endswith("compose")
    if rest and rest[0].value in ("compose", "container", "service"):
        is_compose, rest = rest[0].value == "compose", CommandOptions.of("docker", rest[1:], mixed=False).operands
    if not rest:
        return "", []
    subcommand = f"compose {rest[0].value}" if is_compose else rest[0].value
    return subcommand, rest[1:]


def unwrap(shell: Shell, words: Sequence[Str]) -> Sequence[Str] | None:
    """Prepare the shell's state for the command that a wrapper runs. Return that command, or None for no wrapper."""
    program, values = posixpath.basename(words[0].value), [word.value for word in words]
    if unknown := MARKER.fullmatch(program):
        tool = next((tool for pattern, tool in _TOOL_VARIABLES if re.search(pattern, unknown[1].upper())), None)
        return [words[0].with_value(tool), *words[1:]] if tool else None
    if program in ("gosu", "su-exec", "su", "runuser"):
        shell.state = shell.state._replace(user="1000")
    if program in _PREFIXES:
        options = CommandOptions.of(program, words[1:], mixed=False)
        shell.skip(options.gap)
        command = options.operands[_PREFIXES[program] :]
        while command and ASSIGNMENT.match(command[0].value):
            assign(shell, command.pop(0), export=True)
        return command or None
    if re.match("wait[-_]?for|runuser", program) and "--" in values:
        return words[values.index("--") + 1 :]
    if program == "su" and (script := CommandOptions(words[1:], "c s").get("c")):
        return _inline(script)
    if program in ("microk8s", "k3s", "k0s") and values[1:2] == ["kubectl"]:
        return words[1:]
    if program == "ssh":
        return _ssh(shell, words)
    if program == "scp":
        return _upload(shell, CommandOptions(words[1:], "i P o F J").operands)
    return _kubectl(shell, words) if program in ("kubectl", "oc") else _docker(shell, words)


def _inline(script: Str) -> list[Str]:
    return [script.with_value("sh"), script.with_value("-c"), script]


def _enter(shell: Shell, target: CommandTarget, selected: Sequence[Str] = (), folder: str = "/") -> None:
    """Move to another container or machine. `selected` are the values of the further options that choose it."""
    state = shell.state
    selection = " ".join([state.target.selection, state.selection(), *(value.text for value in selected)]).strip()
    shell.state = ShellState(
        {}, folder, state.files, target=target._replace(selection=selection), unmodelled=state.unmodelled
    )


def _ssh(shell: Shell, words: Sequence[Str]) -> list[Str] | None:
    before = CommandOptions.of("ssh", words[1:], mixed=False)
    if not before.operands:
        return None
    after = CommandOptions.of("ssh", before.operands[1:], mixed=False)
    if tunnels := before.all("L") + after.all("L"):
        shell.switch = shell.at.join([before.operands[0], *tunnels]).text
    settings = [value for value in before.all("o") + after.all("o") if re.match("(?i)hostname|port|proxy", value.value)]
    shell.skip(before.gap or after.gap)
    _enter(shell, CommandTarget(host=_host(before.operands[0])), [*before.all("F J p"), *after.all("F J p"), *settings])
    return _inline(shell.at.join(after.operands, " ")) if after.operands else [words[0].with_value("sh")]


def _host(address: Str) -> str:
    """Return the host of an address such as ``ssh://user@host:22``. A local socket has none."""
    return re.sub(r"^(?:\w+://)?(?:[^/]*@)?|:\d+$|/.*", "", address.text)


def _docker(shell: Shell, words: Sequence[Str]) -> list[Str] | None:
    """Return the command that ``docker exec`` or ``docker compose exec`` runs, and move the shell into the container.

    This also evaluates ``docker cp``, and replaces the look-up of a container with ``echo NAME``. Return None for other
    calls.
    """
    command, rest = docker_command(words)
    options = CommandOptions.of("docker exec", rest, mixed=False)
    if command in ("cp", "compose cp"):
        return _upload(shell, options.operands)
    if name := _looked_up(command, rest):
        return [words[0].with_value("echo"), name]
    if command not in ("exec", "compose exec") or len(options.operands) < 2:
        return None
    outer, general = shell.state.environment(), CommandOptions.of("docker", words[1 : -len(rest)])
    daemon = general.get("H host") or outer.get("DOCKER_HOST")
    host, container = (_host(daemon) if daemon else "") or shell.state.target.host, options.operands[0].text
    # If the container has a generic name, its machine identifies the broker.
    is_generic = host and re.fullmatch(f"mq|broker|{shell.products.scripts.generic_names}", container)
    target = CommandTarget(host=host) if is_generic else CommandTarget(container)
    if command == "compose exec" and not host:
        target = _in_project(shell, target, general)
    shell.skip(general.gap or options.gap)
    _enter(shell, target, [daemon or shell.at.with_value("" if is_generic else host)], options.text("w workdir", "/"))
    for option in options.all("e env"):
        assign(shell, option.join([option, outer[option.value]], "=") if option.value in outer else option, export=True)
    return options.operands[1:]


def _in_project(shell: Shell, target: CommandTarget, options: CommandOptions) -> CommandTarget:
    """Add the Compose project that the options, the environment or the working directory select."""
    environment = {name: value.text for name, value in shell.state.environment().items()}
    path = options.text("f file", environment.get("COMPOSE_FILE", "").rpartition(":")[2])
    path = shell.disk.locate(shell.state.path(path or options.text("project-directory", ".")))
    return target._replace(
        compose_name=options.text("p project-name", environment.get("COMPOSE_PROJECT_NAME", "")),
        compose_path=posixpath.relpath(path, shell.disk.search[-1]) if shell.disk.search else "",
    )


def _looked_up(command: str, arguments: Sequence[Str]) -> Str | None:
    """Return the name of the container whose id or address a command prints. The name can stand for either."""
    options = CommandOptions(arguments, "f format filter")
    if command == "ps" and options.get("q quiet"):
        return _searched(options.all("f filter"), "name")
    is_address = command == "inspect" and "IPAddress" in options.text("f format")
    is_id = command == "compose ps" and options.get("q quiet")
    return options.operands[0] if (is_address or is_id) and len(options.operands) == 1 else None


def _searched(filters: Sequence[Str], keys: str) -> Str | None:
    """Return ``NAME*``, which stands for the container that a single ``KEY=NAME`` filter finds."""
    match = re.fullmatch(rf"(?:{keys})=\^?([\w.-]+)\$?", filters[0].value) if len(filters) == 1 else None
    return filters[0].with_value(f"{match[1]}*") if match else None


def _kubectl(shell: Shell, words: Sequence[Str]) -> list[Str] | None:
    end = next((index for index, word in enumerate(words) if word.value == "--"), len(words))
    options = CommandOptions.of("kubectl exec", words[1:end])
    match [word.text for word in options.operands]:
        case ["get", "pod" | "pods" | "po"] if re.search(r"(?:^|metadata\.)name\}?$", options.text("o output")):
            name = _searched(options.all("l selector"), r"app|app\.kubernetes\.io/(?:name|instance)")
            return [words[0].with_value("echo"), name] if name else None
        case ["cp", *_]:
            return _upload(shell, options.operands[1:])
        case ["exec" | "rsh", pod, *_]:
            target = CommandTarget(pod.rpartition("/")[2], "", options.text("n namespace"), options.text("context"))
            shell.skip(options.gap)
            selected = [
                shell.at.with_value(shell.state.target.host),
                *options.all("context kubeconfig cluster s server"),
            ]
            _enter(shell, target, selected)
            return [*options.operands[2:], *words[end + 1 :]]
    return None


def _upload(shell: Shell, operands: Sequence[Str]) -> list[Str] | None:
    """Copy files to ``NAME:PATH``, and return an empty command."""
    match = re.fullmatch(r"(?:[^:]*[@/])?([^:@/]+):(.*)", operands[-1].text) if operands else None
    if match is None:
        return None
    for source in operands[:-1]:
        copy(shell, source.value, destination(shell, source.value, f"{REMOTE}{match[1]}/{match[2]}"))
    return []
