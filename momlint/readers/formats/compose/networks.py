"""Works out the names, networks and ports through which Compose services are reached.

`connect` covers the project's own networks. `claims_of` finds the addresses outside them: the published ports, and the
host names that the project registers with a reverse proxy such as Traefik.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists, unlisted_keys
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.sources import unset
from momlint.readers.formats.model import Service
from momlint.readers.formats.reachability import MACHINE, AddressClaim, NetworkMembership, hosts_in
from momlint.source.gaps import Aspect, limited_to
from momlint.source.values import Scalar, Table, walk

#: The number of replicas that get a generated container name.
MAX_REPLICAS = 100
MAX_PORTS = 1_000


def connect(model: ComposeModel, service: Service) -> None:
    """Fill in the network attributes of a service."""
    definition = model.services.table(service.name)
    earlier_problems = len(service.problems)
    service.extra_hosts = _extra_hosts(definition, service.problems)
    mode = definition.scalar("network_mode") or definition.scalar("net")
    if mode and mode.unset:
        service.problems.append(limited_to(unset(mode, "the network mode"), Aspect.NETWORK))
    if mode is None or mode.unset or not mode.value:
        service.networks = _networks(model, service.name, service.problems)
    elif mode.value.startswith(("service:", "container:")):
        service.shares_network = service_named(model, mode.value)
        if service.shares_network is None:
            message = phrase("foreign-network", service=mode.value)
            problem = mode.problem(message, "list the broker's `hosts` in a topology file")
            service.problems.append(limited_to(problem, Aspect.NETWORK))
    elif mode.value in ("bridge", "default"):
        # Docker's default bridge has no name resolution. Only `links` provide names on it.
        service.networks = {"bridge": frozenset()}
    elif mode.value != "none":
        service.networks = {mode.value: frozenset(_host_names(model, service.name, service.problems))}
    is_plain = mode is None or mode.value in ("", "none")
    if is_plain and "host" not in service.networks and len(service.problems) == earlier_problems:
        service.membership = _membership(model, service)
    if "host" in service.networks:
        service.networks, service.shares_network = {}, "host"
    else:
        ports = _published(definition, service.problems)
        service.published = {outer: inner for (_, outer), inner in ports.items()}
        service.bound = {address: inner for address, inner in ports.items() if address[0] not in ANY_HOST}


def _membership(model: ComposeModel, service: Service) -> NetworkMembership:
    """Return a service's networks and host names, and what else may answer its look-ups."""
    definition = model.services.table(service.name)
    attached = definition.table("networks")
    keys = tuple(attached or ("default",)) if service.networks else ()
    aliases = [alias.value for key in attached for alias in attached.table(key).scalars("aliases")]
    names = frozenset(name.lower() for name in (service.name, *_container_names(model, service.name), *aliases))
    at = definition.at.get("networks") or definition.at.get("network_mode") or model.services.at[service.name]
    networks = {key: model.root.table("networks").table(key) for key in keys}
    return NetworkMembership(
        at,
        keys,
        names,
        external=tuple(key for key, network in networks.items() if _is_on(network, "external")),
        lookup_key=next((key for key in ("dns", "dns_search", "external_links") if definition.get(key)), ""),
        is_internal=bool(keys) and all(_is_on(network, "internal") for network in networks.values()),
        dependencies=frozenset(name.lower() for name in definition.table("depends_on")),
    )


def _is_on(network: Table, key: str) -> bool:
    """Return whether an option of a network is set. The old form of ``external`` is a mapping."""
    value = network.get(key)
    return isinstance(value, Table) or (isinstance(value, Scalar) and value.value.lower() in ("true", "yes", "on"))


def add_searched_names(service: Service, services: Sequence[Service], domains: Sequence[Scalar]) -> None:
    """Add the short names that a service's search domains complete to the names of other services."""
    for domain in _check_known([*domains], "this search domain", service.problems):
        suffix = f".{domain.strip('.')}"
        hosts = {host for other in services for network in service.networks for host in other.networks.get(network, ())}
        short_names = {
            host.removesuffix(suffix): host for host in sorted(hosts) if host.removesuffix(suffix) not in hosts
        }
        service.extra_hosts = {**short_names, **service.extra_hosts}


def service_named(model: ComposeModel, reference: str) -> str | None:
    """Return the service that ``NAME``, ``service:NAME`` or ``container:NAME`` refers to."""
    name = reference.rpartition(":")[2]
    if name in model.services:
        return name
    return next((service for service in model.services if name in _container_names(model, service)), None)


def replicas(definition: Table) -> Scalar | None:
    """Return the declared number of containers of a service."""
    return definition.scalar("scale") or definition.table("deploy").scalar("replicas")


def _container_names(model: ComposeModel, name: str) -> list[str]:
    definition = model.services.table(name)
    if container_name := definition.string("container_name"):
        return [container_name]
    declared = replicas(definition)
    count = min(int(declared.value), MAX_REPLICAS) if declared and re.fullmatch(r"\d{1,9}", declared.value) else 1
    # Compose 1 joins the parts with underscores, and later versions use hyphens.
    return [sign.join((model.name, name, str(number + 1))) for number in range(count) for sign in "-_"]


def _check_known(
    values: list[Scalar], what: str, problems: list[Problem], aspect: Aspect = Aspect.NETWORK
) -> list[str]:
    """Report each unknown value as a gap in this aspect of the service. Return the others in lower case."""
    problems.extend(limited_to(unset(value, what), aspect, value.value) for value in values if value.unset)
    return [value.value.lower() for value in values if value.value and not value.unset]


def _host_names(model: ComposeModel, name: str, problems: list[Problem]) -> set[str]:
    definition = model.services.table(name)
    at = definition.scalar("container_name") or model.services.at[name]
    names = [at.with_value(value) for value in (name, *_container_names(model, name))]
    if "deploy" in definition:  # Swarm adds these names. The stack is assumed to be named like the project.
        stacked = f"{model.name}_{name}"
        names += map(at.with_value, (stacked, f"tasks.{name}", f"tasks.{stacked}"))
    own_names = []
    if host := definition.scalar("hostname"):
        own_names = [host, *(at.with_value(f"{host.value}.{at.value}") for at in definition.scalars("domainname"))]
    what = "a host name of this service"
    return {
        *_check_known(names, what, problems, Aspect.ALIAS),
        *_check_known(own_names, what, problems, Aspect.HOST_NAME),
    }


def _networks(model: ComposeModel, name: str, problems: list[Problem]) -> dict[str, frozenset[str]]:
    common = _host_names(model, name, problems)
    attached = model.services.table(name).table("networks")
    _check_known(list(attached.at.values()), "a network of this service", problems)
    networks: dict[str, frozenset[str]] = {}
    for key in attached or ("default",):
        options = attached.table(key)
        network = _network_id(model, key)
        problems += unlisted_keys("compose", "networks", model.root.table("networks").get(key))
        names = common.union(_check_known(options.scalars("aliases"), "this alias", problems, Aspect.ALIAS))
        # Docker's DNS server also answers for NAME.NETWORK.
        names |= {f"{host}.{network.rpartition('/')[2].lower()}" for host in names}
        for attribute in ("ipv4_address", "ipv6_address", "link_local_ips"):
            names.update(_check_known(options.scalars(attribute), "this address", problems, Aspect.ALIAS))
        networks[network] = networks.get(network, frozenset()) | names
    return networks


def _network_id(model: ComposeModel, key: str) -> str:
    """Return the real name of a shared network, or ``FOLDER/NAME`` for a network that is private to the project."""
    definition = model.root.table("networks").table(key)
    external = definition.get("external")
    if isinstance(external, Table):
        return external.string("name") or key
    is_external = _is_on(definition, "external")
    return definition.string("name") or (key if is_external else f"{model.folder}/{model.name}_{key}")


def _extra_hosts(definition: Table, problems: list[Problem]) -> dict[str, str]:
    hosts = {}
    links = definition.scalars("links") + definition.scalars("external_links")
    _check_known(links, "this link", problems)
    is_bridged = definition.string("network_mode") in ("bridge", "default")
    for link in links:
        target, _, alias = link.value.partition(":")
        if not link.unset and (alias or is_bridged):
            hosts[(alias or target).lower()] = target
    for entry in reversed(_check_known(definition.scalars("extra_hosts"), "this host entry", problems)):
        host, _, address = entry.partition("=" if "=" in entry else ":")
        hosts[host.strip()] = address.strip("[] ")
    return hosts


def _published(definition: Table, problems: list[Problem]) -> dict[tuple[str, int], int]:
    """Map each IP address and port of the host to a container port. The address is empty for all interfaces."""
    published: dict[tuple[str, int], int] = {}
    for entry in definition.entries("ports"):
        if isinstance(entry, Table):
            at = entry.scalar("published") or definition.at["ports"]
            ip, host, target, protocol = map(entry.string, ("host_ip", "published", "target", "protocol"))
        else:
            at = entry
            ports, _, protocol = entry.value.partition("/")
            ip, host, target = ["", "", *ports.rsplit(":", 2)][-3:]
        if protocol.lower() in ("udp", "sctp") or host in ("", "0"):
            continue
        outer, inner = _port_range(host), _port_range(target)
        if (both := at.with_value(f"{host}:{target}")).unset:
            problems.append(limited_to(unset(both, "this published port"), Aspect.PUBLISHED_PORT))
        elif not outer or len(inner) not in (1, len(outer)):
            problems.append(at.problem(phrase("invalid-port-mapping"), "write it as `HOST_PORT:CONTAINER_PORT`"))
        elif len(published) + len(outer) > MAX_PORTS:
            problem = at.problem(phrase("too-many-ports", limit=MAX_PORTS), "publish the broker's ports singly")
            problems.append(limited_to(problem, Aspect.PUBLISHED_PORT))
        else:
            ip = "" if "${" in ip else ip.strip("[]").lower()
            published.update(((ip, port), inner[index % len(inner)]) for index, port in enumerate(outer))
    return published


def _port_range(text: str) -> range:
    match = re.fullmatch(r"(\d{1,5})(?:-(\d{1,5}))?", text.strip())
    if match is None or (last := int(match[2] or match[1])) > 65_535:
        return range(0)
    return range(int(match[1]), last + 1)


def claims_of(file: str, model: ComposeModel, services: Sequence[Service]) -> Iterator[AddressClaim]:
    """Yield the published ports of a project, and the hosts that its labels and variables announce to a proxy."""
    own_addresses = {host for service in services for host, _ in service.bound if not is_loopback(host)}
    for service in services:
        claim = AddressClaim("", file, project=file, backends=(service.name.lower(),))
        for port in service.published:
            if not any(port == bound for _, bound in service.bound):
                yield from (claim._replace(host=host, port=port) for host in (MACHINE, *own_addresses))
        yield from (claim._replace(host=host, port=port) for host, port in service.bound if host in own_addresses)
        yield from (claim._replace(host=host) for host in _announced(model, service))


def _announced(model: ComposeModel, service: Service) -> Iterator[str]:
    """Yield the host names in the labels and variables of a service that configure a reverse proxy."""
    definition, keys = model.services.table(service.name), allow_lists("compose")["address"]
    labels = walk([definition.get("labels"), definition.table("deploy").get("labels")])
    pairs = [(path[-1], text.value) if path else text.value.partition("=")[::2] for path, text in labels]
    for key, value in (*pairs, *((name, text.value) for name, text in service.container.environment.items())):
        if keys.status(key) == "modelled":
            yield from hosts_in(value)
