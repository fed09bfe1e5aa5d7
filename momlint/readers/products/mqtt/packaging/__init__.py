"""Describes how images, scripts, Kubernetes and Ansible deploy the MQTT brokers.

Start with `PACKAGING` below, which registers each module of this package with the packaging formats.
"""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    Ansible,
    HostInstallation,
    ImageLayout,
    Images,
    Kubernetes,
    Operator,
    Packaging,
    Scripts,
    ServerProgram,
    Unread,
)
from momlint.readers.products.mqtt.packaging.signatures import SIGNATURES

PACKAGING = Packaging(
    rank=1,
    images=Images(
        layouts={
            "mosquitto": ImageLayout("eclipse-mosquitto", "/mosquitto/config/mosquitto.conf"),
            "vernemq": ImageLayout("vernemq/vernemq", "/vernemq/etc/vernemq.conf.local"),
            "nanomq": ImageLayout("emqx/nanomq", "/etc/nanomq.conf"),
            "emqx": ImageLayout("emqx/emqx", "/opt/emqx/etc/emqx.conf"),
        },
        entrypoints={"eclipse-mosquitto": ("/docker-entrypoint.sh", "mosquitto -c /mosquitto/config/mosquitto.conf")},
        ignore_environment="eclipse-mosquitto",
        without_links="eclipse-mosquitto|emqx|vernemq|nanomq",
        separate="mosquitto|nanomq",
        clustered="emqx|vernemq",
        stock_files=(f"{__name__}.stock_files:stock_files",),
        # The main file is reduced to its only routing setting.
        packages={
            "mosquitto": (
                "/etc/mosquitto",
                {"mosquitto.conf": "include_dir /etc/mosquitto/conf.d\n", "conf.d/README": "\n"},
            )
        },
    ),
    scripts=Scripts(
        keywords=((b"mosquitto", rb"\b.{0,200} --?c"),),
        programs="mosquitto",
        servers={"mosquitto": ServerProgram("eclipse-mosquitto")},
        launchers="emqx|vernemq",
        succeeding="(?:command -v|which|type|hash) mosquitto",
    ),
    kubernetes=Kubernetes(
        keywords=(b".hocon", b"topic ", b"listener "),
        settings=r"(?:mosquitto|emqx|nanomq|vernemq)\.conf|/mosquitto/config|vmq_bridge"
        r"|topic +\S{1,300} +(?:in|out|both)\b",
        operators=(Operator(("EMQX",), f"{__name__}.emqx_operator:read", "apps.emqx.io", allow_lists="emqx-operator"),),
        charts="mosquitto|emqx|nanomq|vernemq|hivemq",
        links={
            "mosquitto": r"""(?m)(?:^[ \t-]*|["']|\\n|\}\} *)connection(?:["':]|[ \t]+[^\s=])|bridge""",
            "emqx|nanomq|vernemq|hivemq": r"bridges|_bridge|bridge[-_]ext|connectors|links\b|republish|rewrite",
        },
    ),
    ansible=Ansible(
        words="mosquitto|mqtt|emqx|nanomq|vernemq",
        installations={
            "mosquitto": HostInstallation(
                "eclipse-mosquitto",
                "/mosquitto/config",
                "mosquitto -c {}",
                paths=r"mosquitto.*\.d/[^/]*\.conf$",
                with_packaged_files=f"{__name__}.ansible:with_packaged_files",
            ),
            "nanomq": HostInstallation("emqx/nanomq", "/etc/nanomq", "nanomq start --conf {}"),
            "emqx": HostInstallation("emqx", "/etc/emqx"),
            "vernemq": HostInstallation("vernemq/vernemq", "/etc/vernemq"),
        },
    ),
    unread=Unread(
        SIGNATURES,
        configs=r"(?:mosquitto|emqx|nanomq|vernemq)\.conf",
        keywords=(b"mosquitto", b"emqx", b"nanomq", b"vernemq"),
        kinds="EMQX|EmqxBroker",
        groups=r"apps\.emqx\.io",
        group_keywords=(b"apps.emqx.io",),
    ),
)
