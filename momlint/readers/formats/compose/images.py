"""Works out the base image, files, environment and command of a local build, without running anything.

A Compose service may build its own image. The repository may also build an image outside the service that runs it, and
`known_build` then finds its Dockerfile. `add_image` adds such an image to a container that Kubernetes or ``docker run``
starts.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from momlint.base.drives import nearness
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.compose.build_commands import ImageBuild
from momlint.readers.formats.compose.builds import (
    DeclaredBuild,
    builds_below,
    has_product_word,
    mentions_product,
    short_name,
)
from momlint.readers.formats.compose.dockerfile import Instruction, default_name, exec_form, instructions
from momlint.readers.formats.compose.sources import Sources, in_checkout
from momlint.readers.formats.compose.variables import interpolate
from momlint.readers.formats.filesystem import (
    ContainerFiles,
    ContainerPaths,
    Ignored,
    Mount,
    below,
    container_path,
    exists,
    host_mount,
    root_of,
)
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import BuildContext, BuildStep, Project, Service
from momlint.source.generated_text import embedded
from momlint.source.values import Invalid, Scalar, Table, join, table_of

MAX_COPIES = 2_000
MAX_STEPS = 50
#: The longest chain of local base images, and the number of stages in a Dockerfile that can have one.
MAX_PARENTS = 4

_ARCHIVES = (".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz")

#: An unset variable does not stand for these namespaces, because a repository cannot push to them.
_VENDORS = r"(?:.*/)?(?:library|apache|bitnami(?:legacy)?|%s)"
_UNKNOWN = re.compile(r"\$\{\w*\}")


@dataclass(slots=True)
class BuiltImage:
    """An image or a build stage. `copies` are in the order of the Dockerfile."""

    base: str = ""
    working_dir: str = "/"
    entrypoint: list[Scalar] = field(default_factory=list)
    command: list[Scalar] = field(default_factory=list)
    environment: dict[str, Scalar] = field(default_factory=dict)
    arguments: dict[str, str] = field(default_factory=dict)
    copies: tuple[Mount, ...] = ()
    problems: tuple[Problem, ...] = ()
    #: The ``ONBUILD`` instructions.
    triggers: tuple[Instruction, ...] = ()
    steps: tuple[BuildStep, ...] = ()
    context: BuildContext | None = field(default=None, compare=False)
    #: Whether a ``RUN`` may change a broker, for example by enabling a plugin.
    has_changing_step: bool = field(default=False, compare=False)

    @property
    def is_plain(self) -> bool:
        """Return whether the base image and the known copies decide what a broker in the image does."""
        return not (self.has_changing_step or self.problems or any(copy.unknown for copy in self.copies))


def build_image(service: Table, sources: Sources, variables: Mapping[str, str]) -> BuiltImage:
    """Return the image of a Compose service or a Kubernetes container.

    If the repository does not build it, or its build cannot be read, the image has only a name and problems.
    """
    name = service.scalar("image")
    if service.get("build") is None:
        return named_image(name, sources) if name else BuiltImage()
    return _built(service.table("build"), service.at["build"].with_value(service.string("image")), sources, variables)


def named_image(name: Scalar, sources: Sources, children: tuple[str, ...] = ()) -> BuiltImage:
    """Return the image with this name. `children` are the Dockerfiles that extend it."""
    build = known_build(name, sources)
    return _built(build, name, sources, {}, children) if build else BuiltImage(name.value)


def add_image(
    project: Project, service: Service, files: ContainerFiles, name: Scalar, products: Products
) -> ContainerFiles:
    """Put the image `name` below a service's `files`, command and environment. Return the service's new files."""
    sources = Sources(files.access, products)
    image = named_image(name, sources)
    if image == BuiltImage(name.value):
        return files
    project.texts.update(sources.texts)
    return add_built_image(project, service, files, image)


def add_built_image(project: Project, service: Service, files: ContainerFiles, image: BuiltImage) -> ContainerFiles:
    """Like `add_image`, for an image whose Dockerfile has been read."""
    container = service.container
    project.origins.update((copy.name, embedded(copy.name, copy.content)[1]) for copy in image.copies if copy.content)
    folder = image.working_dir if files.working_dir == "/" else files.working_dir
    service.files = files = ContainerFiles([*files.mounts, *reversed(image.copies)], folder, files.access)
    service.problems += image.problems
    service.build, service.built_from = image.steps, image.context
    service.container = container._replace(
        image=image.base,
        is_built=True,
        is_build_plain=image.is_plain,
        working_dir=container.working_dir or image.working_dir.rstrip("/"),
        entrypoint=container.entrypoint or [word.sourced() for word in image.entrypoint],
        command=container.command or [word.sourced() for word in image.command if not container.entrypoint],
        environment={**{key: value.sourced() for key, value in image.environment.items()}, **container.environment},
        paths=ContainerPaths(files, service.problems),
        opaque=[*container.opaque, *files.opaque(image.copies)],
    )
    return files


def _built(
    build: Table, name: Scalar, sources: Sources, variables: Mapping[str, str], children: tuple[str, ...] = ()
) -> BuiltImage:
    """Evaluate the Dockerfile of a Compose ``build`` section. On failure, return an image with only problems."""
    problems: list[Problem] = []
    context = build.scalar("context") or name.with_value(".")
    content = build.scalar("dockerfile_inline")
    folder = in_checkout(context, sources.access).path()
    if folder is None:
        sources.follow(context, "build context", problems)
    else:
        path = build.scalar("dockerfile") or context.with_value(default_name(folder))
        if content is None and (source := sources.follow(path, "Dockerfile", problems, folder)):
            content = Scalar(source.text.text, source)
        try:
            if content is not None and content.source.file not in children:
                image = _Builder(build, folder, content, sources, variables, children).run()
                arguments = (build.string("target"), *map(build.table("args").string, build.table("args")))
                return replace(image, context=BuildContext(folder, content.source.file, content.value, arguments))
        except Invalid as error:
            problems.append(error.problem)
    return BuiltImage(name.value, problems=tuple(problems))


class _Builder:
    """Applies the instructions of one Dockerfile to a `BuiltImage` for each stage."""

    def __init__(
        self,
        build: Table,
        folder: str,
        content: Scalar,
        sources: Sources,
        variables: Mapping[str, str],
        children: tuple[str, ...],
    ) -> None:
        self._chain = (*children, content.source.file)
        self._build = build
        self._folder = folder
        self._content = content
        self._sources = sources
        arguments = build.table("args")
        self._given = {name: variables[name] for name in arguments if name in variables}
        self._given.update((name, arguments.string(name)) for name in arguments if arguments[name] is not None)
        # The preamble holds the `ARG` instructions before the first `FROM`.
        self._image = self._preamble = BuiltImage()
        self._stages: dict[str, BuiltImage] = {}
        self._count = 0
        self._sets_command = False
        self._ignored = self._read_ignored()

    def run(self) -> BuiltImage:
        for instruction in instructions(self._content):
            self._apply(instruction)
        if not self._stages:
            raise Invalid(self._content, phrase("no-from"))
        target = self._build.scalar("target")
        if target is None or not target.value:
            return self._image
        if target.value.lower() not in self._stages:
            problem = target.problem(phrase("unknown-stage", target=target.value), "correct `target`")
            return BuiltImage(
                self._image.base, problems=(target.unknown("the build target") if target.unset else problem,)
            )
        return self._stages[target.value.lower()]

    def _read_ignored(self) -> Ignored:
        for file in (f"{self._content.source.file}.dockerignore", join(self._folder, ".dockerignore")):
            if exists(self._sources.access, file):
                try:
                    lines = map(str.strip, self._sources.open(file).text.lines)
                except OSError as error:
                    raise Invalid(
                        self._content, phrase("unreadable-dockerfile", file=file, why=error.strerror)
                    ) from error
                return Ignored(self._folder, tuple(line for line in lines if line and line[0] != "#"))
        return Ignored()

    def _expand(self, text: Scalar) -> Scalar:
        environment = {name: value.value for name, value in self._image.environment.items()}
        return interpolate(text._replace(value=text.value.replace("\\$", "$$")), self._image.arguments | environment)

    def _words(self, arguments: Scalar) -> list[Scalar]:
        def protect(match: re.Match[str]) -> str:
            return match[0].replace("$", "$$") if match[0][0] == "'" else match[0].replace("\\$", "$$")

        literal = arguments.with_value(re.sub(r"""\\.|'[^']*'|"(?:[^"\\]|\\.)*+\"""", protect, arguments.value))
        return [self._expand(word) for word in exec_form(arguments) or literal.words()]

    def _apply(self, instruction: Instruction) -> None:
        """Apply one Dockerfile instruction to the image of the current stage."""
        from momlint.readers.formats.compose.dockerfile import command_of, is_housekeeping

        image, arguments = self._image, instruction.arguments
        match instruction.keyword:
            case "FROM":
                self._start_stage(arguments)
            case "ARG":
                for word in self._words(arguments):
                    name, equals, default = word.value.partition("=")
                    value = self._given.get(name, default if equals else self._preamble.arguments.get(name))
                    if value is not None:
                        image.arguments[name] = value
            case "ENV":
                words = [word.value for word in self._words(arguments)]
                if words and "=" not in words[0]:
                    words = [f"{words[0]}={' '.join(words[1:])}"]
                for name, _, value in (word.partition("=") for word in words):
                    image.environment[name] = arguments.with_value(value)
            case "WORKDIR":
                image.working_dir = container_path(image.working_dir, self._expand(arguments).value.strip("\"'"))
            case "CMD":
                image.command = command_of(arguments)
                self._sets_command = True
            case "ENTRYPOINT":
                image.entrypoint = command_of(arguments)
                if not self._sets_command:
                    image.command = []
            case "COPY" | "ADD":
                self._copy(instruction)
            case "ONBUILD":
                triggers = (
                    trigger for trigger in instructions(arguments) if trigger.keyword not in ("FROM", "ONBUILD")
                )
                image.triggers += tuple(
                    trigger._replace(arguments=arguments.with_value(trigger.arguments.value)) for trigger in triggers
                )
            case "RUN":
                image.has_changing_step |= not is_housekeeping(instruction)
                self._add_step(instruction)
            case keyword if allow_lists("compose")["dockerfile"].status(keyword) == "gap":
                self._report_unlisted(arguments, keyword)

    def _report_unlisted(self, at: Scalar, name: str) -> None:
        help_ = "mount the broker's finished config files, or add an `ignore` entry if it does not change them"
        self._image.problems += (at.problem(phrase("key-not-evaluated", key=name[:80]), help_),)

    def _start_stage(self, arguments: Scalar) -> None:
        self._image = self._preamble
        words = [word.value for word in self._words(arguments)]
        if not words:
            raise Invalid(arguments, phrase("from-without-image"))
        parent = self._stages.get(words[0].lower()) or self._parent(arguments.with_value(words[0]))
        self._image = replace(parent, environment=dict(parent.environment), arguments=dict(parent.arguments))
        for name in (str(self._count), *words[2:3]):
            self._stages[name.lower()] = self._image
        self._count += 1
        self._sets_command = False
        self._image.triggers = ()
        for trigger in parent.triggers:
            self._apply(trigger)

    def _parent(self, name: Scalar) -> BuiltImage:
        if is_official(name.value, self._sources.products) or max(len(self._chain), self._count + 1) > MAX_PARENTS:
            return BuiltImage(name.value)
        return replace(named_image(name, self._sources, self._chain), arguments={})

    def _copy(self, instruction: Instruction) -> None:
        """Add the files of a ``COPY`` or ``ADD`` instruction to the image, and report unsupported flags."""
        from momlint.readers.formats.compose.dockerfile import CONFIG_NAME

        image, at = self._image, instruction.arguments
        words = self._words(at)
        if len(words) < 2:
            raise Invalid(at, phrase("incomplete-copy", keyword=instruction.keyword))
        *sources, destination = words
        target = container_path(image.working_dir, destination.value)
        folders = self._sources.products.images.config_folders.items()
        is_standard = any(word in image.base and re.fullmatch(folder, target) for word, folder in folders)
        if (path := at.with_value(target)).unset and CONFIG_NAME.search(at.value) and not is_standard:
            message = phrase("destination-depends-on", name=path.unset)
            image.problems += (at.problem(message, "set the variable with `ENV` or `ARG` in the Dockerfile"),)
        if "exclude" in instruction.flags or "parents" in instruction.flags:
            message = phrase("copy-options")
            image.problems += (at.problem(message, "copy the broker's config files without these flags"),)
        for flag in allow_lists("compose")["copy-flag"].gaps(sorted(instruction.flags.keys() - {"exclude", "parents"})):
            self._report_unlisted(at, f"--{flag}")
        is_folder = destination.value.endswith(("/", ".")) or len(sources) > 1 or target == image.working_dir
        for name, mount in self._copied(instruction, sources):
            if not name:
                targets = [container_path(target, mount.target)]
            elif is_folder:
                targets = [container_path(target, name)]
            elif "." in name and posixpath.splitext(target)[1] in ("", ".d"):
                # The destination may be a folder of the base image, or the new name of the file.
                targets = [container_path(target, name), *([target] if mount.name else [])]
            else:
                targets = [target]
            hides = bool(name and mount.unknown)
            image.copies += tuple(
                mount._replace(target=path, hides=hides, listed=path == targets[0]) for path in targets
            )
            if len(image.copies) > MAX_COPIES:
                raise Invalid(at, phrase("too-many-copies", limit=MAX_COPIES))

    def _copied(self, instruction: Instruction, sources: list[Scalar]) -> Iterator[tuple[str, Mount]]:
        """Yield each copied file with its base name. A folder's content has no name and a relative target."""
        for name, body, quoted in instruction.heredocs:
            label = f"{body.source.file}#line-{body.span.start.line}"
            yield name, Mount("", body, label, body if quoted else self._expand(body))
        origin = self._expand(instruction.arguments.with_value(instruction.flags.get("from", ""))).value
        context = self._build.table("additional_contexts").scalar(origin)
        folder: str | None = None  # The source is another stage, unless it has a folder.
        if context:
            folder = context.path()
        elif not origin:
            folder = self._folder
        for source in sources:
            if source.value.startswith("<<"):
                continue
            if instruction.keyword == "ADD" and source.value.endswith(_ARCHIVES):
                yield "", Mount("", source, unknown=phrase("from-archive"))
            elif folder is None:
                yield from self._from_stage(origin, source)
            else:
                yield from self._from_folder(folder, source.with_value(source.value.lstrip("/")))

    def _from_folder(self, folder: str, source: Scalar) -> Iterator[tuple[str, Mount]]:
        access = self._sources.access
        pattern = source.path(folder)
        if pattern and re.search(r"[*?\[]", source.value) and re.search(r"[*?\[]", pattern):
            try:
                names = access.anew().names(pattern)
            except OSError as error:
                raise Invalid(source, phrase("pattern-not-expanded", why=error.strerror)) from error
            mounts = [host_mount("", source.with_value("."), access, name) for name in names]
        else:
            mounts = [host_mount("", source, access, folder)]
        ignored = self._ignored if folder == self._folder else Ignored()
        for mount in mounts:
            yield _file_name(mount, mount.name or source.value), mount._replace(ignored=ignored)

    def _from_stage(self, origin: str, source: Scalar) -> Iterator[tuple[str, Mount]]:
        """Yield what ``COPY --from=ORIGIN`` takes from an earlier stage. Any other content is unknown."""
        stage = self._stages.get(origin.lower(), BuiltImage())
        path = container_path("/", source.value)
        copied = []
        for mount in stage.copies:
            rest = below(path, mount.target)
            if inner := below(mount.target, path):
                copied.append(("", mount._replace(target=inner)))
            # The source is the stage's copy itself, or a path that exists in the host folder behind that copy.
            elif rest == "" or (rest and mount.name and os.path.exists(join(mount.name, rest))):
                part = mount._replace(target="", name=mount.name and join(mount.name, rest or ""))
                if not rest or self._sources.access.has(part.name):
                    copied.append((_file_name(part, path), part))
        if copied:
            problems = (*stage.problems, *(problem for step in stage.steps for problem in step.problems))
            self._image.problems += tuple(problem for problem in problems if problem not in self._image.problems)
        unknown = Mount("", source, unknown=phrase("from-build-stage", origin=origin))
        yield from copied or [(_file_name(unknown, path), unknown)]

    def _add_step(self, instruction: Instruction) -> None:
        """Record a ``RUN`` that may write a broker's config, for the shell evaluator to run later."""
        from momlint.readers.formats.compose.dockerfile import edit_command, generator_in, installed_files, unread_edit

        image, at = self._image, instruction.arguments
        copied, products = ContainerFiles(image.copies, "/", self._sources.access), self._sources.products
        image.copies += tuple(file for file in installed_files(instruction, products) if not copied.hides(file.target))
        variables = image.arguments | {name: value.value for name, value in image.environment.items()}
        generator = generator_in(image.steps, products)
        problems = unread_edit(instruction, image.copies, variables, generator)
        command = [word.sourced() for word in edit_command(instruction, image.copies, variables, generator, products)]
        if not command or not has_product_word(f"{image.base} {self._content.value}", products):
            image.problems += problems
            return
        if len(image.steps) == MAX_STEPS:
            raise Invalid(at, phrase("too-many-run-steps", limit=MAX_STEPS))
        values = {name: at.with_value(value) for name, value in image.arguments.items()} | image.environment
        environment = {name: value.sourced() for name, value in values.items()}
        image.steps += (BuildStep(command, environment, image.working_dir, len(image.copies), problems),)


def _file_name(mount: Mount, path: str) -> str:
    """Return the base name of a file, or an empty string for a folder. An unknown path without a dot is a folder."""
    name = posixpath.basename(path)
    is_folder = os.path.isdir(mount.name) if mount.name else not re.fullmatch(r"[^*?]+\.\w{2,}", name)
    return "" if is_folder else name


def known_build(image: Scalar, sources: Sources) -> Table | None:
    """Return the Compose `build` section of a broker's image, if the nearest files state one way to build it."""
    name, folder, access = short_name(image.value), image.source.folder, sources.access
    products = sources.products
    if not name or "$" in name:
        return None
    root = root_of(image.source.file, access)
    # The folder has its own search, because the search of a large repository may not reach it.
    candidates = _matching(image, folder, sources)
    if is_official(image.value, products):
        candidates = [
            candidate
            for candidate in candidates
            if candidate.file in (join(folder, "Makefile"), join(folder, "build.sh"))
        ]
    elif not candidates and os.path.dirname(root) != root:
        candidates = _matching(image, root, sources)
    ranks = [_rank(candidate, image) for candidate in candidates]
    highest = max(ranks, default=None)
    best = [candidate for candidate, rank in zip(candidates, ranks, strict=True) if rank == highest]
    if len({candidate.build[1:] for candidate in best}) != 1 or not best[0].build.context:
        return None
    is_named = re.search(f"mq|broker|mirror|{products.distributions.pattern}", image.value)
    if not is_named and not mentions_product(best[0].build.dockerfile, access, products):
        return None
    try:
        sources.open(best[0].file)
    except OSError:
        return None  # It is not a text file.
    return _section(best[0].build, image)


def is_official(image: str, products: Products) -> bool:
    """Return whether an image is public. A build replaces such an image only for the files in its own folder."""
    return "/" not in image and not image.startswith("$") and products.distributions.is_stock(image)


def _matching(image: Scalar, folder: str, sources: Sources) -> list[DeclaredBuild]:
    access, products = sources.access, sources.products
    stated = builds_below(folder, access, products).get(short_name(image.value), ()) if access.has(folder) else ()
    if re.fullmatch(_VENDORS % "|".join(products.distributions.publishers), namespace := _parts(image.value)[0]):
        stated = [candidate for candidate in stated if _parts(candidate.build.image)[0] == namespace]
    return [
        candidate for candidate in stated if all(map(_may_equal, _parts(candidate.build.image), _parts(image.value)))
    ]


def _parts(image: str) -> tuple[str, str]:
    """Return the namespace with its registry, and the tag."""
    namespace, _, name = image.partition("@")[0].removeprefix("docker.io/").rpartition("/")
    return namespace, name.partition(":")[2] or "latest"


def _may_equal(first: str, second: str) -> bool:
    """Return whether two texts are equal, or the unknown part of one can be filled to give the other."""
    for pattern, text in ((first, second), (second, first)):
        start, *rest = _UNKNOWN.split(pattern)
        # Compare only the text before the first unknown part and after the last. `rest` is empty without an unknown
        # part.
        if rest and text and text.startswith(start) and text.endswith(rest[-1]):
            return True
    return first == second


def _rank(stated: DeclaredBuild, image: Scalar) -> tuple[int, bool, bool]:
    """Prefer a near file, then an exact name, then the same folder."""
    first, second = (os.path.dirname(os.path.abspath(file)) for file in (stated.file, image.source.file))
    is_exact = _parts(_UNKNOWN.sub("$", stated.build.image)) == _parts(_UNKNOWN.sub("$", image.value))
    return nearness(first, second), is_exact, first == second


def _section(build: ImageBuild, at: Scalar) -> Table:
    section = table_of(
        context=at.with_value(os.path.relpath(build.context, at.source.folder)),
        dockerfile=at.with_value(os.path.relpath(build.dockerfile, build.context)),
        target=at.with_value(build.target),
    )
    pairs = (argument.partition("=") for argument in build.arguments)
    arguments = Table((at.with_value(name.strip()), at.with_value(value)) for name, _, value in pairs)
    section.put(at.with_value("args"), arguments)
    return section
