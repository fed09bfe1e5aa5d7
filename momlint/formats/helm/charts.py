"""Lists the files of a chart, and decides whether it concerns brokers."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.formats.filesystem import exists, open_source
from momlint.formats.helm import CHART
from momlint.formats.known_products import Products
from momlint.formats.kubernetes.objects import tables
from momlint.formats.kubernetes.relevance import has_broker_resource, mentions_broker
from momlint.formats.kubernetes.screening import may_concern_broker
from momlint.source.value_parsing import parse
from momlint.source.values import Invalid, Scalar, Table, folder_of, join

MAX_FILES = 5_000
MAX_BYTES = 50_000_000
_MAX_DEPTH = 32


class Chart:
    """A chart with its local dependencies. `files` maps the paths inside the chart to repository files.

    `error` says why the chart cannot be rendered. `absent` names the dependencies that Helm would have to download.
    """

    def __init__(self, file: str, access: Access, products: Products) -> None:
        self.file, self.access, self.products = file, access, products
        self.name = Scalar("", open_source(file, access))
        self.is_library = False
        self.files = {CHART: file}
        self.dependencies: list[str] = []
        self.absent: list[Scalar] = []
        self.error: Invalid | None = None
        self._entries = 0
        #: The source of each chart whose values are read without rendering, and the keys of such dependencies.
        self._sources = {chart.name: chart.source for chart in products.kubernetes.values_charts}
        self._values_keys: list[str] = []
        try:
            self._add(folder_of(file), "")
        except Invalid as error:
            self.error = error

    def contents(self) -> dict[str, bytes]:
        """Read all files. Raise `Invalid` if one cannot be read, or if they are too large."""
        contents, size = {}, 0
        for path, file in self.files.items():
            try:
                contents[path] = self.access.read(file)
            except OSError as error:
                raise Invalid(self.name, phrase("unreadable-file", file=path, why=error.strerror)) from error
            if (size := size + len(contents[path])) > MAX_BYTES:
                raise Invalid(self.name, phrase("too-many-bytes", limit=MAX_BYTES))
        return contents

    def defines_broker(self) -> bool:
        """Return whether the chart starts or configures a broker that only rendering shows."""
        if any(re.fullmatch(self.products.kubernetes.charts, name) for name in (self.name.value, *self.dependencies)):
            return True
        code = () if self.has_values_reader else self._code()
        return any(mentions_broker(text, self.products) or has_broker_resource(text, self.products) for text in code)

    @property
    def has_values_reader(self) -> bool:
        """Return whether a product reads this chart's values without rendering it."""
        return self.name.value in self._sources and self._sources[self.name.value] in self.name.source.text.text

    def names_product(self) -> bool:
        """Return whether the chart or one of its dependencies is named after a broker."""
        return any(re.fullmatch(self.products.kubernetes.names, name) for name in (self.name.value, *self.dependencies))

    def may_define_broker(self) -> bool:
        """Return whether the chart is worth rendering."""
        return (
            bool(re.search(self.products.kubernetes.names, " ".join(self.files)))
            or self.names_product()
            or any(self._code())
            or self.defines_broker()
        )

    def _code(self) -> Iterator[str]:
        """Yield the templates and default values that may concern a broker, without comments."""
        skipped = tuple(f"charts/{name}/" for name in self._sources)
        for path, file in self.files.items():
            is_code = re.search(r"(?:^|/)(?:templates/(?!tests/|NOTES)|values\.yaml$)", path)
            if is_code and not path.startswith(skipped) and exists(self.access, file):
                data = self.access.read(file)
                if may_concern_broker(data, self.products):
                    text = re.sub(r"(?m)^[ \t]*#.*", "", data.decode("utf-8", "replace"))
                    keys = "|".join(self._values_keys)
                    yield re.sub(rf"(?m)^(?:{keys}):.*(?:\n(?!\S).*)*+", "", text) if keys else text

    def _add(self, folder: str, prefix: str) -> None:
        self._list(folder, prefix)
        metadata = Table()
        for file in (join(folder, CHART), join(folder, "requirements.yaml")):
            if exists(self.access, file):
                for body in parse(open_source(file, self.access), unique_keys=False):
                    metadata.update(body)
                    metadata.at.update(body.at)
        if not prefix:
            self.name, self.is_library = metadata.scalar("name") or self.name, metadata.string("type") == "library"
        for dependency in tables(metadata, "dependencies"):
            name, repository = dependency.scalar("name"), dependency.string("repository")
            if name is None or not re.fullmatch(r"\w[\w.-]*", name.value):
                continue
            self.dependencies.append(name.value)
            if name.value in self._sources:
                self._values_keys.append(re.escape(dependency.string("alias") or name.value))
            place = f"{prefix}charts/{name.value}"
            if not repository or any(path.startswith((f"{place}/", f"{place}-")) for path in self.files):
                continue
            local = name.with_value(repository.removeprefix("file://")).path(folder)
            if local and exists(self.access, join(local, CHART)):
                self._add(local, f"{place}/")
            else:
                self.absent.append(name)

    def _list(self, folder: str, prefix: str) -> None:
        for name in sorted(os.listdir(folder)):
            self._entries += 1
            if self._entries > MAX_FILES or prefix.count("/") > _MAX_DEPTH:
                raise Invalid(self.name, phrase("chart-too-large", files=MAX_FILES, levels=_MAX_DEPTH))
            file = join(folder, name)
            if not (self.access.has(file) and os.path.isdir(file)):
                self.files[prefix + name] = file
            elif not name.startswith(".") and name != "node_modules":
                self._list(file, f"{prefix}{name}/")
