"""Opens a topology file, a manifest or a deployment. Every command reads its input through this module."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.access import Access
from momlint.base.errors import UsageError
from momlint.base.read_cache import Parsed
from momlint.base.tracing import Query, note_queries
from momlint.model.topology.load import LoadedTopology, Reject, load_source
from momlint.readers.inputs.kinds import TOPOLOGY, classify
from momlint.readers.inputs.model import Deployment, ReadTimeout, Unit, Workspace
from momlint.readers.inputs.opened import Opened
from momlint.readers.inputs.reading.fingerprints import traced
from momlint.source.collector import collector_paused
from momlint.source.readers import Reader, read_any
from momlint.source.utf8 import as_utf8

if TYPE_CHECKING:
    from momlint.model.network.designed import DesignedLink
    from momlint.model.network.linking import Assumption
    from momlint.model.network.lowering import Lowered
    from momlint.model.topology.validation.validate import ValidatedDocument
    from momlint.readers.inputs.topology_files.manifest import ReadBrokers
    from momlint.source import Source

#: Loads a topology's recovery tables. It returns a URL that must be fetched first, or None.
Complete: TypeAlias = Callable[[LoadedTopology], str | None]

_MANIFESTS: Parsed[Opened] = Parsed()


def open_unit(unit: Unit, workspace: Workspace, complete: Complete | None = None, reader: Reader = read_any) -> Opened:
    """Open a deployment or topology.

    Raise `OSError` if a main file cannot be read; mistakes in the content become problems.
    """
    if isinstance(unit, str):
        access = workspace.topology_access(unit)
        return open_bytes(
            data=access.read(unit), file=unit, access=access, complete=complete, reader=reader, settings=workspace
        )
    if unit.timed_out is not None:
        raise ReadTimeout(unit.timed_out)
    from momlint.readers.inputs.deployment import open_deployment

    with collector_paused():
        return open_deployment(unit, workspace)


def preview_topology(file: str, workspace: Workspace) -> Opened:
    """Open a topology file to list its files. If it is a manifest, the check of the same run reuses the result."""
    queries: set[Query] = set()
    with traced(queries):
        opened = open_unit(file, workspace)
    note_queries(queries)
    if opened.joined:
        access = workspace.topology_access(file)
        settings = access.read(file), read_any, _workspace(file, access, workspace.variables)
        _MANIFESTS.put(file, settings, opened, queries)
    return opened


def _workspace(file: str, access: Access, variables: Mapping[str, str]) -> Workspace:
    return Workspace(
        root=access.root_for(file),
        folders=(),
        max_bytes=access.most,
        variables=variables,
        timeout=None,
        contents=access.contents,
    )


def open_file(path: str, access: Access, complete: Complete | None = None) -> Opened:
    """Open a single file. Raise `OSError` if it cannot be read."""
    return open_bytes(access.read(path), path, access, complete)


def open_bytes(
    data: bytes,
    file: str,
    access: Access,
    complete: Complete | None = None,
    reader: Reader = read_any,
    settings: Workspace | None = None,
) -> Opened:
    """Open the content of a topology file, a manifest or a single broker's configuration file.

    Paths in the content are relative to `file` and limited by `access`. `reader` parses topology files. `settings`
    holds the run's variables and the options for finding a ``deployment``.
    """
    settings = settings or Workspace()
    workspace = _workspace(file, access, settings.variables)
    contents = {**access.contents, access.identity(file): data}
    # `workspace` reads the files that this file names. `searching` has the run's options, to find a `deployment`.
    searching = settings._replace(root=settings.root or workspace.root, max_bytes=access.most, contents=contents)
    kind = classify(file, data)
    if kind != TOPOLOGY:
        from momlint.readers.products.registry import kind_of  # A topology file needs no product.

        kind = kind_of(file, data) or kind or TOPOLOGY
    if kind != TOPOLOGY:
        from momlint.readers.inputs.grouping import deployments_of

        workspace = workspace._replace(contents=contents)
        return _open_only(file, deployments_of({file: kind}, (), workspace), workspace)
    if b"deployment" in as_utf8(data):
        from momlint.readers.inputs.lookup import named_by

        if deployments := named_by(file, searching):
            return _open_only(file, deployments, searching)
    # `preview_topology` may already have opened the same content.
    opened = _MANIFESTS.take(file, (data, reader, workspace))
    opened = opened or _open_topology(
        source=reader(data, file),
        access=access,
        workspace=workspace,
        searching=searching,
        reader=reader,
        read={},
        assumption=None,
    )
    if complete is not None:
        opened.wanted = [url for loaded in opened.topologies if (url := complete(loaded)) is not None]
    return opened


def _open_only(file: str, deployments: Sequence[Deployment], workspace: Workspace) -> Opened:
    if len(deployments) != 1:
        raise UsageError(f"{file}: it defines {len(deployments)} deployments; check its folder instead")
    return open_unit(deployments[0], workspace)


def _open_topology(
    source: Source,
    access: Access,
    workspace: Workspace,
    searching: Workspace,
    reader: Reader,
    read: ReadBrokers,
    assumption: Assumption | None,
) -> Opened:
    opened = Opened(source, [])

    def configure(loaded: LoadedTopology, reject: Reject) -> Lowered | None:
        from momlint.readers.inputs.topology_files.manifest import join_manifest

        if (model := loaded.checked[0].model) is not None and model.deployment is not None:
            from momlint.readers.inputs.lookup import explain_failure

            explain_failure(loaded, reject, searching)
            return None
        joined = join_manifest(loaded, reject, workspace, read, assumption)
        if joined is not None:
            opened.joined[loaded.index] = joined
            opened.assuming = partial(_open_topology, source, access, workspace, searching, reader, read)
        return joined

    opened.topologies = load_source(
        source,
        read=lambda name: reader(access.read(name), name),
        find=None,
        access=access,
        configure=configure,
        kinds=_product_kinds,
        link_design=_link_design,
    )
    return opened


def _link_design(product: str, links: Sequence[DesignedLink], documents: Sequence[ValidatedDocument]) -> Lowered:
    from momlint.readers.inputs.topology_files.designed_links import link_design  # Most files need no product.

    return link_design(product, links, documents)


def _product_kinds() -> list[str]:
    from momlint.readers.products.registry import PRODUCTS

    return list(PRODUCTS)
