"""Mask passwords, tokens, keys and URL credentials in everything that momlint prints.

There are two layers. Patterns recognise a secret by its context (a setting name, a URL, a PEM header), without parsing:
`mask` takes a message or a name, `mask_lines` takes a file, and `mask_report` takes the result of a check. `mask_lines`
also masks the credentials that readers have evaluated (see `momlint.source.credentials`).

Patterns miss a secret in a damaged line. So in every file that is not a topology file, `understood` also masks each
word of an excerpt that momlint has not understood, and masks that word in messages.

A masked line keeps its length. Print it, and any column in it, only through `lengths`.
"""

from momlint.findings.masking.reports import mask_finding, mask_problem, mask_report
from momlint.findings.masking.text import MASK, mask, mask_data, mask_lines, unmasked

__all__ = ["MASK", "mask", "mask_data", "mask_finding", "mask_lines", "mask_problem", "mask_report", "unmasked"]
