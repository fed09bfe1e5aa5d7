"""Finds the image builds that a repository declares. Each folder is read once per run.

A build may be in a script, a Makefile, a CI workflow, a Compose file or a Skaffold file. `NAME` and `KEYWORD` select
the files that are worth reading, and `builds_in` reads one of them.
"""

from __future__ import annotations

import contextlib
import os
import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.read_cache import Parsed, once_per_run
from momlint.base.screening import NameTest, read_if_matching
from momlint.readers.formats.compose.build_commands import ImageBuild, commands, constants, substitute
from momlint.readers.formats.compose.dockerfile import default_name, is_dockerfile
from momlint.readers.formats.compose.merging import normalise
from momlint.readers.formats.filesystem import exists, files_below, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.searched_folders import LOCK_FILES, is_vendor
from momlint.source.values import Invalid, PackagingFile, Table, Value, folder_of, join, text_at
from momlint.source.yaml_values import parse

#: The search opens no further folder after this many names.
MAX_NAMES = 20_000
_MODULE_FILES = ("pom.xml", "build.gradle", "build.gradle.kts", ".csproj", ".fsproj")

NAME = re.compile(r"(?i).*\.(?:sh|bash|bat|cmd|ps1|mk|service|ya?ml)|(?:make|just|jenkins)file|package\.json|build")
KEYWORD = r"(?:docker|podman) (?:image )?build|build:|build-push-action"


class DeclaredBuild(NamedTuple):
    """A build with repository paths, and the file that states it."""

    build: ImageBuild
    file: str


def builds_below(folder: str, access: Access, products: Products) -> dict[str, list[DeclaredBuild]]:
    """Return the builds below a folder by `short_name`. The result is empty if no Dockerfile mentions a broker."""
    index = _INDEXES.get(folder, access.most)
    if index is None:
        index = defaultdict(list)
        files = command_files(folder)
        if any(mentions_product(file, access, products) for file in files if is_dockerfile(file)):
            for file in files:
                for build in _read(file, access):
                    index[short_name(build.image)].append(DeclaredBuild(build, file))
        _INDEXES.put(folder, access.most, index)
    return index


_INDEXES: Parsed[dict[str, list[DeclaredBuild]]] = Parsed()


def short_name(image: str) -> str:
    """Return an image's name without its registry, namespace and tag."""
    return re.split("[:@]", image.rpartition("/")[2])[0]


def has_product_word(text: str, products: Products) -> bool:
    """Return whether the text of a Dockerfile names a broker product."""
    return products.distributions.is_mentioned(text)


def mentions_product(dockerfile: str, access: Access, products: Products) -> bool:
    """Return whether a Dockerfile is readable and names a broker product."""
    try:
        return has_product_word(access.read(dockerfile).decode("latin-1"), products)
    except OSError:
        return False


@once_per_run
def command_files(folder: str) -> list[str]:
    """Return the Dockerfiles below a folder, and the files that may hold Docker commands."""
    return [file for file in _build_files(folder) if _has_commands(os.path.basename(file))]


@once_per_run
def module_files(folder: str) -> tuple[str, ...]:
    """Return the build files of the Java and .NET modules below a folder, unless it is the root of the file system."""
    if os.path.dirname(folder) == folder:
        return ()
    return tuple(file for file in _build_files(folder) if file.endswith(_MODULE_FILES))


@once_per_run
def _build_files(folder: str) -> list[str]:
    return [*files_below(folder, _is_build_file, is_vendor, MAX_NAMES)]


def _has_commands(name: str) -> bool:
    return name not in LOCK_FILES and bool(NAME.fullmatch(name) or is_dockerfile(name))


def _read(file: str, access: Access) -> Iterator[ImageBuild]:
    # Without this file the image stays unknown, which the product's reader reports.
    with contextlib.suppress(OSError, Invalid):
        if not access.excludes(file) and read_if_matching(KEYWORD, file, access):
            source = open_source(file, access)
            yield from filter(None, (_located(build, file, access) for build in builds_in(source)))


def _located(build: ImageBuild, file: str, access: Access) -> ImageBuild | None:
    """Resolve a build's paths in the file's folder. Scripts and workflows may also start up to two folders above."""
    if not build.context:
        return build
    paths = build.context, build.dockerfile
    if any(path.startswith("/") or "$" in path or not path.isprintable() for path in paths):
        return None
    may_start_above = file.endswith(".sh") or re.search(r"(?:^|/)\.\w+/", file)
    parents = ("", "..", "../..") if may_start_above else ("",)
    for up in parents:
        folder = join(folder_of(file), up)
        context = join(folder, build.context)
        dockerfile = join(folder, build.dockerfile) if build.dockerfile else join(context, default_name(context))
        if exists(access, dockerfile):
            return build._replace(context=context, dockerfile=dockerfile)
    return None


@NameTest
def _is_build_file(name: str) -> bool:
    return name.endswith(_MODULE_FILES) or _has_commands(name)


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
