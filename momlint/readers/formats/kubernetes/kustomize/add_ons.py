"""Recognises a remote resource that installs a cluster add-on, such as cert-manager. That is a guess from its URL."""

from __future__ import annotations

import re
from typing import Final

from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.known_products import Products

#: The owners of repositories that publish add-ons.
_PUBLISHERS: Final = (
    "argoproj", "argoproj-labs", "bitnami-labs", "cert-manager", "cloudnative-pg", "external-secrets", "flannel-io",
    "fluxcd", "jetstack", "kedacore", "kubernetes", "kubernetes-csi", "kubernetes-sigs", "longhorn", "metallb",
    "projectcalico", "prometheus-operator", "rancher", "stakater", "traefik",
)  # fmt: skip
_OF_PUBLISHER: Final = re.compile(rf"(?:^|[/@])(?:github|raw\.githubusercontent)\.com[/:](?:{'|'.join(_PUBLISHERS)})/")
#: The usual names of a manifest that installs a controller or its resource definitions.
_INSTALLER: Final = re.compile(r"\b(?:install|operator|controller|crds?)\b[^/]*\.ya?ml$|/crds?(?:[/?]|$)")
_MAY_HAVE_BROKER: Final = re.compile(r"broker|bus\b|mq|messag|queue|event|stream|bridge|polic|example")


def is_add_on(url: str, products: Products) -> bool:
    """Return whether a URL names an add-on, and has no sign of a broker."""
    url = url.lower()
    path = url.rpartition("://")[2].partition("/")[2]
    if products.distributions.is_mentioned(url) or _MAY_HAVE_BROKER.search(path):
        return False
    return bool(_OF_PUBLISHER.search(url) or _INSTALLER.search(url))


def add_on_guess(file: str) -> Guess:
    """Return the guess about the add-ons of a kustomization. It omits their URLs, which may hold a token."""
    return Guess(
        GuessKind.ADD_ON,
        f"the remote add-ons in `{file}` affect no broker or client",
        f"a remote resource in `{file}` supplies what is missing",
        "copy that resource into the repository",
        alternatives=("unread",),
    )
