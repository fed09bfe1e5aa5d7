"""Works out what a broker keeps when Terraform's Docker container, pod or machine is restarted."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import Volume, container_path, is_host_path_lasting
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.host_names import pods_that_mount
from momlint.readers.formats.terraform.resources import ResourceInstance


def with_storage(container: Container, owner: ResourceInstance, resources: Sequence[ResourceInstance]) -> Container:
    """Add the volumes of the container that gets its configuration from `owner`, if `resources` show them.

    A machine stays unknown, because its start script may run the broker in a container.
    """
    if owner.type == "docker_container":
        has_host_name = owner.given("hostname") is not None or owner.string("network_mode") == "host"
        is_known = _are_known(owner, "volumes", "mounts") and isinstance(owner.given("tmpfs"), dict | None)
        is_known &= not any(volume.given("from_container") for volume in owner.blocks("volumes"))
        return container._replace(
            platform="docker",
            working_dir=owner.string("working_dir"),
            volumes=[*_docker_volumes(owner)] if is_known else None,
            has_stable_host_name=has_host_name,
        )
    pods = [*pods_that_mount(owner, resources)]
    if len(pods) != 1:
        return container
    ((workload, pod),) = pods
    return next((_in_pod(container, workload, spec) for spec in pod.blocks("spec")), container)


def _are_known(body: Body, *names: str) -> bool:
    """Return whether the nested blocks of these types depend on no unknown value."""
    return all(isinstance(body.given(name), list | None) for name in names)


def _target(block: Body, name: str) -> str:
    return container_path("/", block.string(name) or "${path}")


def _docker_volumes(resource: ResourceInstance) -> Iterator[Volume]:
    for block in resource.blocks("volumes"):
        has_source = block.given("volume_name") is not None or block.given("host_path") is not None
        yield _docker_volume(block, "container_path", block.string("host_path") if has_source else None)
    for block in resource.blocks("mounts"):
        yield _docker_volume(block, "target", None if block.given("source") is None else block.string("source"))
    for path in resource.given("tmpfs") or ():
        yield Volume(container_path("/", path), resource.at("tmpfs"), is_lasting=False)


def _docker_volume(block: Body, target_key: str, source: str | None) -> Volume:
    target, at = _target(block, target_key), block.at(target_key)
    if block.given("read_only") is True:
        return Volume(target, at, is_lasting=False, is_read_only=True)
    return Volume(target, at, False if source is None else is_host_path_lasting(source))


def _in_pod(container: Container, workload: ResourceInstance, spec: Body) -> Container:
    """Return the container with its pod's volumes, and with whether its host name is stable.

    The volumes are not set if the broker's container is ambiguous or its mounts are unknown.
    """
    has_own_name = not workload.type.startswith(("kubernetes_deployment", "kubernetes_daemon_set"))
    container = container._replace(
        platform="kubernetes",
        has_stable_host_name=has_own_name or spec.given("hostname") is not None or spec.given("host_network") is True,
    )
    definitions = spec.blocks("container")
    brokers = [definition for definition in definitions if container.product in definition.string("image")]
    candidates = brokers or definitions
    if len(candidates) != 1 or not _are_known(candidates[0], "volume_mount"):
        return container
    (definition,) = candidates
    claims = {
        metadata.string("name")
        for outer in workload.blocks("spec")
        for template in outer.blocks("volume_claim_template")
        for metadata in template.blocks("metadata")
    }
    declared = {volume.string("name"): volume for volume in spec.blocks("volume")}
    volumes = [_pod_volume(mount, claims, declared) for mount in definition.blocks("volume_mount")]
    return container._replace(volumes=volumes, working_dir=definition.string("working_dir"))


def _pod_volume(mount: Body, claims: set[str], declared: dict[str, Body]) -> Volume:
    """Convert a ``volume_mount``. `claims` names the claim templates, and `declared` has the pod's volumes."""
    name, target, at = mount.string("name"), _target(mount, "mount_path"), mount.at("mount_path")
    kinds = {*declared[name].names()} if name in declared and name else set()
    if mount.given("read_only") is True or kinds & {"config_map", "secret", "projected", "downward_api"}:
        return Volume(target, at, is_lasting=False, is_read_only=True)
    if name and (name in claims or kinds & {"persistent_volume_claim", "nfs"}):
        return Volume(target, at, is_lasting=True, name="" if "nfs" in kinds else name)
    return Volume(target, at, False if kinds & {"empty_dir", "ephemeral"} else None)
