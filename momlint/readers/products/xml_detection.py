"""Finds the root element of an XML file cheaply, for product detection."""

import re


def outline(data: bytes) -> tuple[bytes, bytes]:
    """Return the root element's local name, and the content without comments and CDATA sections."""
    data = re.sub(rb"(?s)<!--.*?(?:-->|\Z)|<!\[CDATA\[.*?(?:\]\]>|\Z)", b"", data)
    root = re.search(rb"<(?:[\w.-]+:)?([\w.-]+)", data)
    return root[1] if root else b"", data
