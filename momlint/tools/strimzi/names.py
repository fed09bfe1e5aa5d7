"""Gives the parts of a Kafka plan their names, places and versions on Kubernetes.

A name depends only on its subject, so no other change of the design renames a resource.
"""

from __future__ import annotations

import hashlib
import re
from typing import Final

from momlint.base.versions import parse_version
from momlint.model.facts.strimzi_releases import KAFKA_VERSIONS
from momlint.model.written_files import BASES, KUSTOMIZATION, OVERLAYS, default_outer_host
from momlint.plan.design import Login, application_login
from momlint.plan.kafka.records import PlannedCluster, PlannedFlow, PlannedServer

STRIMZI_RELEASE: Final = "1.4"
#: The releases of Kafka that it runs. The last one is the default.
KAFKA_RELEASES: Final = [parse_version(text, "").numbers for text in KAFKA_VERSIONS[f"{STRIMZI_RELEASE}.0"]]
#: The site of a cluster that states none.
DEFAULT_SITE: Final = "production"
INNER_PORT: Final = 9093
OUTER_PORT: Final = 9094
OUTER_LISTENER: Final = "outer"

#: A Service has at most 63 characters, and the operator adds to the names of clusters, pools and mirrors.
_LONGEST_LABEL: Final = 63
LONGEST_CLUSTER: Final = 40
_AROUND_POOL: Final = len(f"--{OUTER_LISTENER}-1000")
_LONGEST_MIRROR: Final = _LONGEST_LABEL - len("-mirrormaker2-api")
_LONGEST_OBJECT: Final = 253
_DIGEST_LENGTH: Final = 8

LABEL: Final = re.compile(r"[a-z](?:[a-z0-9-]*[a-z0-9])?")
_PART: Final = r"[a-z0-9](?:[a-z0-9-]*[a-z0-9])?"
_SUBDOMAIN: Final = re.compile(rf"{_PART}(?:\.{_PART})*")


def short_digest(text: str) -> str:
    """Return a few characters that keep texts apart."""
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:_DIGEST_LENGTH]


def _name(text: str, longest: int = _LONGEST_LABEL, form: re.Pattern[str] = LABEL) -> str:
    """Return the text if it is a valid name. Otherwise return its valid characters and a digest."""
    if len(text) <= longest and form.fullmatch(text):
        return text
    readable = re.sub(r"[^a-z0-9]+", "-", text.lower()).lstrip("0123456789-")
    return f"{readable[: longest - _DIGEST_LENGTH - 1].rstrip('-') or 'x'}-{short_digest(text)}"


def stated_site(server: PlannedServer) -> str:
    """Return the site of a server, as the design writes it."""
    entry = server.written.entry
    return (entry and entry.site) or DEFAULT_SITE


def zone_of(server: PlannedServer) -> str | None:
    """Return the zone of a server, if it has one."""
    entry = server.written.entry
    return None if entry is None else entry.zone


def zones_of(servers: list[PlannedServer]) -> list[str]:
    """Return the zones of some servers, sorted."""
    return sorted({*filter(None, map(zone_of, servers))})


def site_of(cluster: PlannedCluster) -> str:
    """Return the name of the folders of a cluster's site."""
    return _name(stated_site(cluster.servers[0]))


def host_of(flow: PlannedFlow) -> PlannedCluster:
    """Return the cluster beside which the workers of a flow run."""
    return flow.source if flow.target.is_external else flow.target


def crosses_sites(flow: PlannedFlow) -> bool:
    """Return whether a flow dials a written source from another site."""
    return not flow.source.is_external and site_of(flow.source) != site_of(host_of(flow))


def base_of(site: str) -> str:
    """Return the folder of a site's written files."""
    return f"{BASES}/{site}"


def overlay_of(site: str) -> str:
    """Return the owner's file for a site."""
    return f"{OVERLAYS}/{site}/{KUSTOMIZATION}"


def release_of(server: PlannedServer) -> tuple[int, ...]:
    """Return the latest supported release that a server's ``version`` allows. It is empty if there is none."""
    if server.written.version is None:
        return KAFKA_RELEASES[-1]
    numbers = parse_version(server.written.version, "").numbers
    return max((release for release in KAFKA_RELEASES if numbers and release[: len(numbers)] == numbers), default=())


def version_text(release: tuple[int, ...]) -> str:
    """Return a release as Strimzi writes it."""
    return ".".join(map(str, release))


def pool_name(cluster: PlannedCluster, server: PlannedServer) -> str:
    """Return the name of a server's ``KafkaNodePool``."""
    return _name(server.host, _LONGEST_LABEL - _AROUND_POOL - len(cluster.name))


def topic_name(cluster: str, topic: str) -> str:
    """Return the name of a ``KafkaTopic``. No cluster has a dot, so two clusters can share a namespace."""
    return _name(f"{cluster}.{topic}", _LONGEST_OBJECT, _SUBDOMAIN)


def mirror_name(flow: PlannedFlow) -> str:
    """Return the name of a flow's ``KafkaMirrorMaker2``."""
    return _name(f"{flow.source.name}-to-{flow.target.name}", _LONGEST_MIRROR)


def user_name(login: Login, cluster: str) -> str:
    """Return the name of a ``KafkaUser``, and of its Secret. A flow needs one at each end."""
    return _name(login.name if login.role == "application" else f"{login.name}-at-{cluster}")


def application_user(cluster: str) -> str:
    """Return the user that the applications of a cluster share."""
    return user_name(application_login(cluster), cluster)


def authority_secret(cluster: str) -> str:
    """Return the Secret with the certificate that a cluster's clients trust."""
    return f"{cluster}-cluster-ca-cert"


def external_secret(cluster: str) -> str:
    """Return the Secret in which the owner supplies the login at an external cluster."""
    return _name(f"{cluster}-login")


def inner_address(cluster: str) -> str:
    """Return the address of a cluster in its namespace."""
    return f"{cluster}-kafka-bootstrap:{INNER_PORT}"


def outer_service(cluster: str) -> str:
    """Return the Service at which other sites reach a cluster."""
    return f"{cluster}-kafka-{OUTER_LISTENER}-bootstrap"


def outer_hosts(cluster: PlannedCluster) -> list[str]:
    """Return the names of a cluster for other sites. Its mirrors dial the first."""
    stated = [host.lower() for server in cluster.servers for host, _ in server.written.stated_hosts()]
    return [*dict.fromkeys(stated)] or [default_outer_host(cluster.name, site_of(cluster))]
