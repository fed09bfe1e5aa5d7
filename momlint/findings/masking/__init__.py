"""Mask passwords, tokens, keys and URL credentials in everything that momlint prints.

`mask` takes a message or a name, `mask_lines` takes a file, and `mask_report` takes the result of a check. Secrets are
recognised by their context (a setting name, a URL, a PEM header), without parsing, so malformed files are masked too.
`mask_lines` also masks the credentials that readers have evaluated (see `momlint.source.credentials`).
"""

from momlint.findings.masking.reports import mask_finding, mask_problem, mask_report
from momlint.findings.masking.text import MASK, mask, mask_data, mask_lines, unmasked

__all__ = ["MASK", "mask", "mask_data", "mask_finding", "mask_lines", "mask_problem", "mask_report", "unmasked"]
