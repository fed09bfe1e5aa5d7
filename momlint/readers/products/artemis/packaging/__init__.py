"""Reads ActiveMQ Artemis from the Kubernetes operator's resources and from scripts that run ``artemis create``.

This module registers Artemis with the packaging formats. Start with `operator` for the former and `creation` for the
latter.
"""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    Ansible,
    Generator,
    HostInstallation,
    ImageLayout,
    Images,
    Kubernetes,
    Operator,
    Packaging,
    Scripts,
    Unread,
)
from momlint.readers.products.artemis import OUTLINE
from momlint.readers.products.artemis.packaging.signatures import SIGNATURES

GENERATOR = Generator(
    config="/etc/broker.xml",
    marker=OUTLINE,
    routing=r"connector|connections|-connection\b|bridge|federat|divert|include|plugin|interceptor|wild|hops|balanc|redistrib"
    r"|router|acceptor|(?<![\w-])(?:address(?:es|-settings?)?|queues?|core)(?![\w-])|cast\b|group|ha-policy"
    r"|security-setting|permission|property-prefix",
    command=r"""\bartemis["',\s]+create\b""",
    changes=r"(?:broker|\*)\.xml|\.py\b|\b(?:cp|mv) [^;&|]{0,300}[\w}]/etc/?(?![^\s;])"
    r"|(?:xargs|-exec) [^;&|]{0,50}(?:sed|perl) ",
    apply=f"{__name__}.creation:apply",
    created_folder=f"{__name__}.creation:created_folder",
    launches=f"{__name__}.instances:instances",
    is_exact_edit=f"{__name__}.instances:is_exact_edit",
)
_IMAGE = "apache/activemq-artemis"
_FOLDER = "/var/lib/artemis-instance/etc"
# The groups are `broker.amq.io` and `broker.arkmq.org`.
_OPERATOR = Operator(
    ("ActiveMQArtemis", "ActiveMQArtemisAddress", "Broker"),
    f"{__name__}.operator:read",
    "broker.a",
    rank=2,
    allow_lists="artemis-operator",
)

PACKAGING = Packaging(
    rank=5,
    images=Images(
        layouts={"artemis": ImageLayout(_IMAGE, f"{_FOLDER}/broker.xml", {".properties": "broker.properties"})},
        separate="artemis",
    ),
    scripts=Scripts(
        keywords=((b"artemis", rb"[\"']?[\s\\]+create\b"),),
        generators=(GENERATOR,),
        launchers="artemis",
    ),
    kubernetes=Kubernetes(
        keywords=(b"acceptorconf", b"connectorconf"),
        settings=r"broker\.xml|<cluster-connection",
        operators=(_OPERATOR,),
        charts="activemq-artemis",
        links={
            "artemis|amq|broker\\.xml": r"cluster(?:ed|.?con)|bridge|federation|divert|connections\b|kind: *activemq"
        },
    ),
    ansible=Ansible(words="artemis", installations={"artemis": HostInstallation(_IMAGE, _FOLDER, main="broker.xml")}),
    unread=Unread(
        SIGNATURES,
        configs=r"broker\.xml",
        keywords=(b"broker.xml", b"activemq"),
        kinds="ActiveMQArtemis",
        groups=r"broker\.amq\.io",
        group_keywords=(b"broker.amq.io",),
    ),
)
