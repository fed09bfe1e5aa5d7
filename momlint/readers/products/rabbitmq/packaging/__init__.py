"""Reads the RabbitMQ declarations in operator resources, Terraform, Ansible, scripts and documents.

Each reader translates its input to management API calls, which `objects.store` replays. This module
registers the readers with the packaging formats. Start with `api`, and then `rabbitmqctl`.
"""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    Ansible,
    DerivedChart,
    Documents,
    HostInstallation,
    ImageLayout,
    Images,
    Kubernetes,
    Modules,
    Operator,
    Packaging,
    Provider,
    Scripts,
    Terraform,
    Unread,
)
from momlint.readers.products.rabbitmq.packaging.signatures import SIGNATURES

#: A command that declares a shovel or a federation upstream.
LINK_COMMAND = (
    r"\b(?:rabbitmq(?:ctl|admin)|curl)\b(?:\\\r?\n|.){0,600}?"
    r"(?:set_parameter\b(?:\\\r?\n|.){0,100}?\s|component=|/api/parameters/)[\"']?(?:federation-upstream|shovel)\b"
    r"|/api/parameters/(?:federation-upstream|shovel)/|\brabbitmqadmin\b.{0,300}?\b(?:shovels|federation) declare_"
)
_KINDS = (
    "RabbitmqCluster Vhost Exchange SuperStream Queue Binding Policy OperatorPolicy User Permission TopicPermission "
    "Federation Shovel"
)
_MODULES = tuple(
    f"rabbitmq_{name}" for name in ("vhost", "exchange", "queue", "binding", "policy", "parameter", "user")
)
_TOOLS = ("rabbitmqctl", "rabbitmqadmin", "rabbitmq-plugins")
_OBJECTS = "parameters|policies|definitions|bindings|exchanges|queues"
_LISTS = r"\b.*\b(?:list|show|shovel_status)"
_CHART = DerivedChart(
    name="rabbitmq",
    publisher="bitnami",
    versions={10: "3.10", 11: "3.11", 12: "3.12", 13: "3.12", 14: "3.13", 15: "4.0", 16: "4.1"},
    derive=f"{__name__}.chart:derive",
    defaults=f"{__name__}.chart:DEFAULTS",
)

PACKAGING = Packaging(
    rank=2,
    images=Images(
        layouts={"rabbitmq": ImageLayout("rabbitmq", "/etc/rabbitmq/definitions.json", {".config": "advanced.config"})},
        entrypoints={"rabbitmq": ("/usr/local/bin/docker-entrypoint.sh", "rabbitmq-server")},
        clustered="rabbit",
        inert_folders={r"bitnami\w*/rabbitmq$": "/opt/bitnami/rabbitmq/plugins"},
        stock_files=("momlint.readers.products.bitnami_scripts:stock_files",),
    ),
    scripts=Scripts(
        keywords=(
            (b"rabbitmq", rb"ctl|admin|-plugins"),
            (b"1567", rb"[1-9]\b"),
            (b"/api/", _OBJECTS.encode()),
            (b"federation-upstream", b""),
            (b"/shovel", b""),
        ),
        programs=r"rabbitmq\w+",
        tools={tool: f"{__name__}.{tool.replace('-', '_')}:translate" for tool in _TOOLS},
        # This tool changes no routing, so a build step or a script that calls it is read like any other.
        # The pattern never matches.
        tool_mentions={"rabbitmq-plugins": "(?!)"},
        apis=(f"{__name__}.api:API",),
        launchers="rabbitmq(?:ctl|admin|-server)",
        # The ``join-cluster.sh`` that ``render`` writes.
        supervisors=("cac48cdee9f91082266212acc5a8d720168932b965012d3d81f333dbc193180e",),
        queries=rf"rabbitmq(?:ctl|admin){_LISTS}|curl\b.*/api/\w+/",
        # A query of `rabbitmqadmin` for a named object fails if the object does not exist.
        succeeding=rf"(?:command -v|which|type|hash) rabbitmq|rabbitmq(?!admin(?= (?s:.*)name){_LISTS})|nc .*\b1?5672\b"
        r"|(?:curl|wget) .*(?:/api/(?:overview|health|aliveness|whoami)|:1567\d/?(?!\S))",
        set_up="set_policy|import_definitions|rabbitmqadmin.* (?:declare|import)|/api/(?:bindings|definitions)",
        generic_names="rabbit(?:mq)?|rmq",
    ),
    documents=(
        Documents(
            "rabbitmq",
            (b"amqp://", b"amqps://"),
            LINK_COMMAND,
            "the RabbitMQ federation or shovel command",
            f"{__name__}.documents:READER",
        ),
    ),
    kubernetes=Kubernetes(
        keywords=(b"vhost",),
        api_paths=f"/api/(?:{_OBJECTS})",
        links={
            "rabbit": r"federation.upstream|upstream.set|shovels|\bshovel|src-uri|kind: *(?:federation|binding)"
            r"|set_parameter|/parameters|dead-letter|alternate-exchange|destination_type\W+exchange"
        },
        derived_charts=(_CHART,),
        installers=r"https://github\.com/rabbitmq/(?:cluster|messaging-topology)-operator/releases/[\w./-]+",
        settings=r"rabbitmq(?:\.conf|ctl|admin|-server)|federation-upstream|src-uri",
        operators=(
            Operator(
                tuple(_KINDS.split()),
                f"{__name__}.cluster_operator:read",
                "rabbitmq.com",
                rank=3,
            ),
        ),
    ),
    terraform=Terraform(
        providers=(
            Provider("rabbitmq", "RabbitMQ", f"{__name__}.terraform:setups_of", f"{__name__}.terraform:computed"),
        ),
        allow_lists=(__name__,),
    ),
    ansible=Ansible(
        words="rabbit(?:mq)?",
        installations={
            "rabbitmq": HostInstallation(
                "rabbitmq",
                "/etc/rabbitmq",
                names=r"rabbitmq\.conf(?:ig)?",
                paths=r"rabbit.*/(?:advanced\.config|conf\.d/.*\.conf)$",
            )
        },
        modules=(Modules("rabbitmq", _MODULES, f"{__name__}.ansible:apply", "/etc/rabbitmq/rabbitmq.conf"),),
    ),
    unread=Unread(
        SIGNATURES,
        programs=r"rabbitmq\w+",
        edited_files=r"rabbit\S*/definitions\.json",
        edited_keywords=(b"definitions.json",),
        terraform_types="rabbitmq_(?:binding|exchange|queue|(?:operator_)?policy)",
    ),
)
