"""Describes how images, scripts, Kubernetes and Ansible deploy Qpid Dispatch and the Skupper router.

Start with `PACKAGING` below. `operator` reads the ``Interconnect`` resources.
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
    Unread,
)
from momlint.readers.products.qpid.packaging.signatures import SIGNATURES

PACKAGING = Packaging(
    rank=7,
    images=Images(layouts={"qpid": ImageLayout("qdrouterd", "/etc/qpid-dispatch/qdrouterd.conf")}),
    kubernetes=Kubernetes(
        keywords=(b"interconnect",),
        settings="(?:qd|sk)routerd|/etc/qpid-dispatch",
        operators=(
            Operator(
                ("Interconnect",),
                f"{__name__}.operator:read",
                "interconnectedcloud",
                rank=4,
                allow_lists="interconnect-operator",
            ),
        ),
        links={"routerd|skupper|qpid|interconnect": r"connector|linkroute|autolink|inter-?router|kind: *interconnect"},
    ),
    ansible=Ansible(
        words="(?:qd|sk)router|qpid.dispatch|skupper.router",
        installations={"qpid": HostInstallation("qdrouterd", "/etc/qpid-dispatch", "qdrouterd -c {}")},
    ),
    unread=Unread(
        SIGNATURES,
        kinds="Interconnect|Link",
        groups=r"(?:interconnectedcloud\.github|skupper)\.io",
        group_keywords=(b"interconnectedcloud", b"skupper.io"),
    ),
)
