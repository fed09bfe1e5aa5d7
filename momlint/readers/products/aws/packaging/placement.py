"""Finds the region and account of each resource, from its own settings and those of its Terraform provider.

Both are often unknown, but it still matters whether two resources share them. Each resource therefore gets *evidence*:
texts, such as a profile's name, that are equal only within one region or account. `_symbols` turns each distinct text
into a placeholder such as ``${account@audit}``.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from momlint.readers.formats.resources import Resource
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.arns import ACCOUNT, REGION, AccountRegion, account_of
from momlint.readers.products.aws.packaging.attributes import block, first_block, items, text, texts


class PlacementSettings(NamedTuple):
    """The settings that decide a resource's region and account.

    Each text is empty if it is not set, and may hold placeholders. Two `Derived` texts cannot be compared.
    """

    region: str
    #: The role that the provider assumes. In a chain of roles, it is the last one.
    role_arn: str
    profile: str
    allowed_accounts: tuple[str, ...]


def placement_of(resource: Resource) -> PlacementSettings:
    """Return the settings that place a resource. Its own ``region`` overrides the provider's."""
    settings = resource.provider_settings
    # The input `region` of a module need not be the region of its resources.
    own_region = "" if resource.type == "module" else text(resource.attributes, "region")
    roles = items(settings.get("assume_role"))
    if not roles:
        role_arn = text(block(settings, "assume_role_with_web_identity"), "role_arn")
    elif isinstance(roles[-1], str):
        role_arn = roles[-1]  # An unknown list of blocks.
    else:
        role_arn = text(first_block(roles[-1]), "role_arn")
    return PlacementSettings(
        own_region or text(settings, "region"),
        role_arn,
        text(settings, "profile"),
        tuple(texts(settings.get("allowed_account_ids"))),
    )


class AccountRegions:
    """The region and account of each resource. `own` holds those that ``--var`` gives, or empty strings."""

    def __init__(self, resources: Sequence[Resource], own: AccountRegion) -> None:
        self._evidence = {resource.address: _evidence(resource) for resource in resources}
        self._regions = _symbols({place.region for place in self._evidence.values()}, "region", own.region)
        self._accounts = _symbols({place.account for place in self._evidence.values()}, "account", own.account)
        self._default = AccountRegion(own.region or REGION, own.account or ACCOUNT)
        accounts = [*self._accounts.values()]
        #: The number of the deployment's account, or an empty string.
        self.account = accounts[0] if len(accounts) == 1 and "${" not in accounts[0] else own.account

    def of(self, resource: Resource) -> AccountRegion:
        """Return the region and account of a resource. A generated resource has the deployment's defaults."""
        evidence = self._evidence.get(resource.address)
        return self._default if evidence is None else self.named(evidence)

    def named(self, stated: AccountRegion) -> AccountRegion:
        """Replace the values that configure a provider with that provider's region and account."""
        return AccountRegion(
            self._regions.get(stated.region, stated.region), self._accounts.get(stated.account, stated.account)
        )


def _evidence(resource: Resource) -> AccountRegion:
    """Return texts that are equal for resources in one region or account. An empty text is the caller's default."""
    stated = placement_of(resource)
    provider_symbol = f"${{{resource.provider}}}"
    # An alias exists to differ from the default provider, also if its configuration is elsewhere.
    is_unread_alias = "." in resource.provider and not (stated.region or resource.provider_settings)
    region = provider_symbol if is_unread_alias or isinstance(stated.region, Derived) else stated.region
    if len(stated.allowed_accounts) == 1 and stated.allowed_accounts[0].isdigit():
        return AccountRegion(str(region), str(stated.allowed_accounts[0]))
    if isinstance(stated.role_arn, Derived) or isinstance(stated.profile, Derived):
        return AccountRegion(str(region), provider_symbol)
    account = account_of(stated.role_arn)
    credentials = stated.role_arn or stated.profile
    if credentials and not account:
        account = f"${{{credentials}}}"
    return AccountRegion(str(region), account)


def _symbols(evidence: set[str], part: str, default: str) -> dict[str, str]:
    """Return the text for each of a deployment's regions or accounts."""
    symbols = {}
    for stated in evidence:
        if stated and "${" not in stated:
            symbols[stated] = stated
        elif default and (not stated or len(evidence) == 1):
            symbols[stated] = default
        elif len(evidence) == 1:
            symbols[stated] = f"${{{part}}}"
        else:
            key = re.sub(r"[^\w.-]+", "-", stated).strip("-")
            symbols[stated] = f"${{{part}@{key}}}"
    return symbols
