"""Finds the image builds that one file declares: a script, Makefile, CI workflow, Compose file or Skaffold file.

`NAME` and `KEYWORD` select the files that are worth reading.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping

from momlint.readers.formats.compose.build_commands import ImageBuild, commands, constants, substitute
from momlint.readers.formats.compose.merging import normalise
from momlint.source.values import PackagingFile, Table, Value, text_at
from momlint.source.yaml_values import parse

NAME = re.compile(r"(?i).*\.(?:sh|bash|bat|cmd|ps1|mk|service|ya?ml)|(?:make|just|jenkins)file|package\.json|build")
KEYWORD = r"(?:docker|podman) (?:image )?build|build:|build-push-action"


def builds_in(source: PackagingFile) -> Iterator[ImageBuild]:
    """Yield the builds in a file. Raise `Invalid` for malformed YAML."""
    name, text = posixpath.basename(source.file).lower(), source.text.text
    variables = constants(text)
    if name.endswith((".yml", ".yaml")):
        for root in parse(source):
            yield from _nested(root, variables, ".")
    else:
        yield from commands(text, variables, keeps_folder=not name.endswith(("makefile", "justfile", ".mk", ".json")))


def _nested(value: Value, variables: Mapping[str, str], folder: str) -> Iterator[ImageBuild]:
    """Yield the builds anywhere in a YAML value. `folder` is the working directory of its commands."""
    if isinstance(value, Table):
        folder = text_at(value, "working-directory") or text_at(value, "defaults", "run", "working-directory") or folder
        folder = text_at(value, "dir") or folder
        for build in _declared(value, variables):
            texts = (substitute(text, variables) for text in (*build[:4], *build.arguments))
            image, context, dockerfile, target, *arguments = texts
            yield ImageBuild(image, context, dockerfile, target, tuple(arguments))
        for item in value.values():
            yield from _nested(item, variables, folder)
    elif isinstance(value, list):
        yield from commands("\n".join(map(text_at, value)), variables, folder)
        for item in value:
            if isinstance(item, Table):
                yield from _nested(item, variables, folder)
    elif value and " build " in value.value:
        yield from commands(value.value, variables, folder)


def _declared(entry: Table, variables: Mapping[str, str]) -> Iterator[ImageBuild]:
    """Yield the builds of a Compose service, a Skaffold file or a GitHub Actions step."""
    build = entry.get("build")
    if text_at(entry, "image") and build:
        yield from _service_build(entry)
    elif isinstance(build, Table) and text_at(entry, "apiVersion").startswith("skaffold/"):
        for artifact in build.entries("artifacts"):
            if isinstance(artifact, Table):
                yield _in_context(
                    artifact.string("image"), artifact.string("context"), artifact.table("docker"), "buildArgs"
                )
    elif text_at(entry, "uses").startswith("docker/build-push-action"):
        inputs = entry.table("with")
        # docker/metadata-action supplies the tags of its `images`.
        tags = re.sub(r"\$\{\{ *steps\.[\w-]+\.outputs\.tags *\}\}", "${images}:${TAG}", inputs.string("tags"))
        arguments = tuple(inputs.string("build-args").splitlines())
        for tag in re.findall(r"[^\s,]+", substitute(tags, variables)):
            yield ImageBuild(
                tag, inputs.string("context") or ".", inputs.string("file"), inputs.string("target"), arguments
            )


def _service_build(service: Table) -> Iterator[ImageBuild]:
    path = text_at(service, "build")
    if posixpath.basename(path).startswith("Dockerfile"):  # Captain names the file instead of the context.
        yield ImageBuild(service.string("image"), posixpath.dirname(path) or ".", path)
        return
    copy = Table((service.at[key], service[key]) for key in service.keys() & {"build", "dockerfile"})
    normalise(copy)
    if "dockerfile_inline" not in (build := copy.table("build")):
        yield _in_context(service.string("image"), build.string("context"), build, "args")


def _in_context(image: str, context: str, options: Table, key: str) -> ImageBuild:
    """Return a build whose Dockerfile is relative to its context. `key` names the build arguments in `options`."""
    file, values = options.string("dockerfile"), options.table(key)
    arguments = tuple(f"{name}={values.string(name) if values[name] else '$' + name}" for name in values)
    return ImageBuild(
        image, context or ".", file and posixpath.join(context, file), options.string("target"), arguments
    )
