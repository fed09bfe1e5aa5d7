"""Collects the brokers of a run, and the evidence that they belong to one deployment.

`momlint.readers.inputs.grouping` uses both. Start with `candidates`.

momlint checks only pairs of alternatives with similar names, such as ``a_tls.conf`` and ``b_tls.conf``. Otherwise it
pairs them by content, and reports no failed connection between the two.
"""
