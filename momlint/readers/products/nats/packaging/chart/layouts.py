"""Derives the settings of links and streams from values, for chart versions 0.x and for 1.0 and later.

A `FileStore` is the folder of JetStream, with the claim that the chart mounts there.
"""

from __future__ import annotations

import re
from typing import NamedTuple
from urllib.parse import quote_plus

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.readers.formats.filesystem import FixedValues, Volume
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, pick, section
from momlint.readers.formats.kubernetes.model.objects import number
from momlint.readers.formats.kubernetes.model.patches import customised
from momlint.source.values import Invalid, Scalar, Table, Value, rewritten, walk

MAX_REPLICAS = 50
_PORTS = {"leafnodes": "7422", "websocket": "8080", "mqtt": "1883", "cluster": "6222", "gateway": "7222"}


def current(values: Table, full_name: str, namespace: str, at: Scalar) -> Servers:
    """Return the servers of chart 1.0 and later."""
    config, urls = values.table("config"), section(values, "config.cluster.routeURLs")
    name = values.table("statefulSet").string("name") or full_name
    headless = values.table("headlessService").string("name") or f"{full_name}-headless"
    domain = urls.string("k8sClusterDomain") or "cluster.local"
    replicas = _replicas(config.table("cluster"))
    root = build(at, server_name="<< $SERVER_NAME >>", port=config.table("nats").get("port") or "4222")
    root = merged(root, _tls(values, "nats"))
    store = current_file_store(values, config.at["jetstream"]) if is_on(config.table("jetstream")) else FileStore()
    for key in (*_PORTS, "jetstream", "resolver"):
        if not is_on(options := config.table(key)):
            continue
        key_at = config.at[key]
        block = build(
            key_at, port=options.get("port") or _PORTS.get(key), name=name if key in ("cluster", "gateway") else None
        )
        if key == "cluster":
            suffix = f"{headless}.{namespace}.svc.{domain}" if is_on(urls, "useFQDN") else headless
            credentials = ""
            if urls.string("user") and urls.string("password"):
                login = rewritten(pick(urls, "user", "password"), lambda _, text: text._replace(plain=False))
                block = merged(block, build(key_at, authorization=login))
                credentials = ":".join(quote_plus(login.string(part), safe="${}") for part in login) + "@"
            routes = _routes(key_at, credentials + name, replicas, f"{suffix}:{block.string('port')}")
            block = merged(block, build(key_at, routes=routes, no_advertise=options.get("noAdvertise") or "true"))
        elif key == "leafnodes":
            block = merged(block, build(key_at, no_advertise="true"))
        elif key == "jetstream":
            block = merged(block, build(key_at, store_dir=store.folder))
        elif key == "websocket" and not is_on(options.table("tls")):
            block = merged(block, build(key_at, no_tls="true"))
        root.put(key_at, customised(merged(block, _tls(values, key)), options))
    service = values.table("service").string("name") or full_name
    prefix = config.string("serverNamePrefix")
    return Servers(
        config=customised(root, config),
        size_setting=config.table("cluster").scalar("replicas") if replicas > 1 else None,
        link_switch=_link_switch(config),
        name=name,
        replicas=replicas,
        service=service,
        headless=headless,
        prefix=prefix,
        domain=domain,
        file_store=store,
    )


def legacy(values: Table, name: str, namespace: str, at: Scalar, chart: str, version: Version) -> Servers:
    """Return the servers of chart 0.x. `chart` is the chart's name after overrides."""
    nats, cluster, leaves, gateway = map(values.table, ("nats", "cluster", "leafnodes", "gateway"))
    domain, replicas = values.string("k8sClusterDomain") or "cluster.local", _replicas(cluster)
    root = build(at, server_name="<< $SERVER_NAME >>", port=nats.table("client").get("port") or "4222")
    root = merged(root, pick(nats, "mappings"), _legacy_accounts(values.table("auth"), at))
    root = merged(root, build(at, server_tags=nats.get("serverTags") or None))
    store = FileStore()
    if is_on(jetstream := nats.table("jetstream")):
        key_at = nats.at["jetstream"]
        store = legacy_file_store(values, version, key_at)
        settings = build(key_at, store_dir=store.folder, unique_tag=jetstream.get("uniqueTag"))
        root.put(key_at, merged(pick(jetstream, "domain"), settings))
    if is_on(cluster):
        key_at = values.at["cluster"]
        routes = _routes(key_at, name, replicas, f"{name}.{namespace}.svc.{domain}:6222")
        routes += [*cluster.scalars("extraRoutes"), *nats.scalars("extraRoutes")]
        own_name = cluster.get("name") or (chart if "jetstream" in root else None)
        root.put(
            key_at, build(key_at, port="6222", name=own_name, routes=routes, no_advertise=cluster.get("noAdvertise"))
        )
    if is_on(leaves) or leaves.get("remotes"):
        key_at = values.at["leafnodes"]
        remotes: list[Value] = [
            _legacy_remote(remote) for remote in leaves.entries("remotes") if isinstance(remote, Table)
        ]
        port = (leaves.get("port") or "7422") if is_on(leaves) else None
        block = merged(build(key_at, port=port, remotes=remotes), pick(leaves, "authorization"))
        if is_on(leaves.table("tls"), "verifyAndMap"):
            block.put(leaves.at["tls"], build(key_at, verify_and_map="true"))
        root.put(key_at, block)
    if is_on(gateway):
        key_at = values.at["gateway"]
        block = build(key_at, name="default", port="7522", reject_unknown_cluster=gateway.get("rejectUnknownCluster"))
        root.put(key_at, merged(block, pick(gateway, "name", "port", "advertise", "gateways")))
    for key, default in (("mqtt", "1883"), ("websocket", "443")):
        if is_on(values.table(key)):
            root.put(values.at[key], build(values.at[key], port=values.table(key).get("port") or default))
    for entry in nats.entries("config"):
        if isinstance(entry, Table) and (file := entry.scalar("name")):
            root.put(file.with_value(f"{file.value}$include"), file.with_value(f"./{file.value}/{file.value}.conf"))
    if custom := nats.table("customConfigSecret").scalar("name"):
        raise Invalid(custom, phrase("secret-replaces-config"))
    # The 0.x templates write ports without quotes.
    root = rewritten(root, lambda key, scalar: scalar._replace(plain=True) if key == "port" else scalar)
    return Servers(
        config=root,
        name=name,
        replicas=replicas,
        service=name,
        headless=name,
        prefix=nats.string("serverNamePrefix"),
        domain=domain,
        file_store=store,
    )


class FileStore(NamedTuple):
    """The ``store_dir`` that the chart writes, if any, and the volumes of the server, or None if they are unknown."""

    folder: Scalar | None = None
    volumes: tuple[Volume, ...] | None = None
    fixed_values: FixedValues | None = None


class Servers(NamedTuple):
    """A StatefulSet of servers. `headless` is the Service that names its pods. `prefix` starts each server's name."""

    config: Table
    name: str
    replicas: int
    service: str
    headless: str
    prefix: str
    domain: str
    file_store: FileStore
    size_setting: Scalar | None = None
    #: The ``enabled`` that switches off the leaf node remotes or the gateways in the values.
    link_switch: Scalar | None = None


def is_current(values: Table) -> bool:
    """Return whether values have the layout of chart 1.0 and later."""
    config = values.get("config")
    if not isinstance(config, Table):
        return False
    known = {*_PORTS, "jetstream", "nats", "monitor", "profiling", "resolver", "serverNamePrefix", "merge", "patch"}
    has_section = (
        "merge" in config or "patch" in config or _has(config, "cluster leafnodes gateway jetstream", "enabled merge")
    )
    return has_section and len(config.keys() & known) > len(config.keys() - known)


def is_legacy(values: Table) -> bool:
    """Return whether values have the layout of chart 0.x."""
    is_cluster = _has(values, "cluster", "replicas") and (
        "natsbox" in values or _has(values, "nats", "image jetstream")
    )
    return is_cluster or _has(values, "leafnodes", "enabled remotes") or _has(values, "gateway", "gateways")


def _has(values: Table, sections: str, keys: str) -> bool:
    """Return whether one of the `sections` has one of the `keys`. Both are lists of names that spaces separate."""
    return any(isinstance(table, Table) and table.keys() & keys.split() for table in map(values.get, sections.split()))


def _tls(values: Table, listener: str) -> Table:
    """Return the ``tls`` entry of a listener, if it has one."""
    options = section(values, f"config.{listener}.tls")
    if not is_on(options):
        return Table()
    at, files = section(values, f"config.{listener}").at["tls"], {}
    if options.get("secretName"):
        folder = options.string("dir").rstrip("/") or f"/etc/nats-certs/{listener}"
        files["cert_file"] = f"{folder}/{options.string('cert') or 'tls.crt'}"
        files["key_file"] = f"{folder}/{options.string('key') or 'tls.key'}"
    if is_on(authority := values.table("tlsCA")):
        folder = authority.string("dir").rstrip("/") or "/etc/nats-ca-cert"
        files["ca_file"] = f"{folder}/{authority.string('key') or 'ca.crt'}"
    return build(at, tls=customised(build(at, **files), options))


def service_ports(values: Table) -> dict[int, int]:
    """Return the server's port for each port of the Service of chart 1.0 and later, or nothing if they are unknown."""
    service, config = values.table("service"), values.table("config")
    changes_ports = service.get("patch") or pick(section(service, "merge.spec"), "ports", "clusterIP")
    if changes_ports or service.string("enabled") == "false":
        return {}
    ports = {}
    for key, default in {"nats": "4222", **_PORTS}.items():
        entry = section(service, f"ports.{key}")
        is_exposed = is_on(entry) if "enabled" in entry else key not in ("cluster", "gateway")
        if is_exposed and (key == "nats" or is_on(config.table(key))):
            bound = config.table(key).string("port") or default
            port, target = number(entry.string("port") or bound), number(bound)
            if port is None or target is None:
                return {}
            ports[port] = target
    return ports


def _legacy_remote(remote: Table) -> Table:
    result = pick(remote, "url", "urls", "account")
    if secret := section(remote, "credentials.secret"):
        at = remote.at["credentials"]
        result.put(at, at.with_value(f"/etc/nats-creds/{secret.string('name')}/{secret.string('key')}"))
    return result


def _legacy_accounts(auth: Table, at: Scalar) -> Table:
    if not is_on(auth):
        return Table()
    basic, resolver = auth.table("basic"), auth.table("resolver")
    users = pick(basic, "users") or pick(auth.table("nkeys"), "users") or None
    system = auth.get("systemAccount") or resolver.get("systemAccount")
    root = build(at, system_account=system, no_auth_user=basic.get("noAuthUser"), authorization=users)
    if (kind := resolver.scalar("type")) and kind.value != "none":
        root = merged(root, build(kind, operator="operator.jwt", resolver=kind))
    return merged(root, pick(basic, "accounts"))


def _link_switch(config: Table) -> Scalar | None:
    for key, links in (("leafnodes", "remotes"), ("gateway", "gateways")):
        options = config.table(key)
        if not is_on(options) and isinstance(merge := options.get("merge"), Table) and merge.get(links):
            return options.scalar("enabled")
    return None


def _replicas(cluster: Table) -> int:
    count = cluster.scalar("replicas")
    if not is_on(cluster):
        return 1
    if count and not (re.fullmatch("[0-9]{1,3}", count.value) and int(count.value) <= MAX_REPLICAS):
        raise Invalid(count, phrase("invalid-replicas", limit=MAX_REPLICAS))
    return int(count.value) if count else 3


def _routes(at: Scalar, name: str, replicas: int, suffix: str) -> list[Value]:
    return [at.with_value(f"nats://{name}-{index}.{suffix}") for index in range(replicas)]


def current_file_store(values: Table, at: Scalar) -> FileStore:
    """Return the file store of chart 1.0 and later. `at` locates its defaults."""
    jetstream = values.table("config").table("jetstream")
    store = jetstream.table("fileStore")
    claim = store.table("pvc")
    is_enabled, has_claim = _switch(store, default=True), _switch(claim, default=True)
    folder = None if is_enabled is False else store.scalar("dir") or at.with_value("/data")
    if is_enabled is None or has_claim is None or _changes(values, "volumeMounts"):
        return FileStore(folder)
    if not (folder and has_claim):
        return FileStore(folder, ())
    is_patched = claim.get("merge") or claim.get("patch") or _changes(values, "volumeClaimTemplates")
    fixed = None if is_patched else _fixed_values(claim, at, at.with_value("10Gi"))
    return FileStore(folder, (_claim(folder, store.at.get("pvc", folder)),), fixed)


def legacy_file_store(values: Table, version: Version, at: Scalar) -> FileStore:
    """Return the file store of chart 0.x, which enables it by default since 0.15."""
    jetstream = values.table("nats").table("jetstream")
    store = jetstream.table("fileStorage")
    is_enabled = _switch(store, default=version.at_least(0, 15))
    if is_enabled is False:
        return FileStore(jetstream.scalar("store_dir"), None if values.get("additionalVolumeMounts") else ())
    folder = store.scalar("storageDirectory") or at.with_value("/data")
    if not is_enabled:
        return FileStore(folder)
    # The default size differs between versions.
    fixed = None if store.get("existingClaim") else _fixed_values(store, at, None)
    return FileStore(folder, (_claim(folder, folder),), fixed)


def _fixed_values(claim: Table, at: Scalar, default_size: Scalar | None) -> FixedValues:
    return FixedValues(claim.scalar("size") or default_size, claim.scalar("storageClassName") or at.with_value(""))


def _switch(section: Table, *, default: bool) -> bool | None:
    value = section.scalar("enabled")
    if value is None:
        return default
    return None if value.unset else is_on(section)


def _changes(values: Table, field: str) -> bool:
    """Return whether the values change a field through the pod or the StatefulSet."""
    texts = (item for key in ("podTemplate", "statefulSet") for item in walk(values.get(key)))
    return any(field in path or field in text.value for path, text in texts)


def _claim(folder: Scalar, at: Scalar) -> Volume:
    return Volume(folder.value.rstrip("/") or "/", at, is_lasting=True, name="jetstream-data")
