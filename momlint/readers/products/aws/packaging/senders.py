"""Adds the links whose senders are functions, log groups and other services, in either language."""

from __future__ import annotations

from momlint.model.network.facts import READS_ALL_GRANTS
from momlint.readers.products.aws.admission import role_of
from momlint.readers.products.aws.packaging.functions import add_function_links
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.log_filters import add_log_filters
from momlint.readers.products.aws.packaging.publishers import add_publishers


def add_senders(reader: LinkReader) -> None:
    """Add these links after all others, and record the roles whose policies the links need."""
    add_publishers(reader)
    add_log_filters(reader)
    add_function_links(reader)
    roles = (role_of(link) or link.role for link in reader.stack.links)
    reader.used_roles = {role for role in roles if role is not None and not role.is_external}
    reader.used_roles |= reader.catalogue.shared_roles
    if READS_ALL_GRANTS.get():
        reader.used_roles |= {role for role in reader.stack.entities if role.kind == "role" and not role.is_external}
