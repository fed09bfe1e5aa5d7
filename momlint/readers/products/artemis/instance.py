"""Finds the instance folder that a container runs, and reports changes to it that are not read."""

from __future__ import annotations

import posixpath
import re

from momlint.base.phrasing import phrase
from momlint.readers.formats.commands import commands_of
from momlint.readers.products.artemis.created import artemis_instance
from momlint.readers.products.script_launch import ScriptLaunch


def instance_configs(startup: ScriptLaunch) -> list[str]:
    """Return the path of ``broker.xml`` for each instance that the container starts and whose files are known."""
    container = startup.container
    commands = ([word.value for word in words] for words in commands_of(container))
    folders = dict.fromkeys(filter(None, map(artemis_instance, commands)))
    paths = [posixpath.normpath(f"{folder}/etc/broker.xml") for folder in folders]
    paths = [path for path in paths if path in container.edited or startup.optional(path)]
    files = {path: startup.optional(path) for path in paths}
    if len({file.name if file else path for path, file in files.items()}) > 1:
        message = phrase("several-instances")
        startup.gap(container.service, message, "to check the others, list each `broker.xml` in a topology file")
    return paths


def report_replacements(startup: ScriptLaunch) -> None:
    """Report what could replace or extend a generated ``broker.xml``."""
    container = startup.container
    for folder in (posixpath.dirname(path) for path in container.paths if path.endswith("/etc/broker.xml")):
        files = r"[^/]*[*$][^/]*|bootstrap\.xml|broker\.properties"
        for path, writer in container.edited.items():
            if re.fullmatch(rf"{re.escape(posixpath.dirname(folder))}(?:/etc)?(?:/(?:{files}))?", path):
                startup.gap(writer, phrase("command-writes-config"))
        generated_config = rf"(?:file:/*)?(?:{re.escape(folder)}|\$\{{artemis[\w.]*\}}(?:/*etc)?)/+broker\.xml"
        redirects = {
            "bootstrap.xml": rf"""<server\s+configuration=["'](?!{generated_config}["'])""",
            "artemis.profile": r"-Dbroker(?:config\.|\.properties)",
        }
        for name, pattern in redirects.items():
            file = startup.optional(f"{folder}/{name}")
            if file and re.search(pattern, file.data.decode(errors="replace")):
                startup.gap(container.service, phrase("variable-not-applied", name=name))
    if named := startup.search(r"\bartemis run .*\bxml:\S+"):
        startup.gap(named, phrase("bootstrap-not-read"))
