"""Compares two versions of a bridged topology or a deployment, for ``momlint diff``.

Start with `momlint.tools.diff.review`.

Limits:

- In a routed topology, ``diff`` lists the paths in the scenarios that both versions have, and under up to 2,000
  tolerated failures. For a large topology it lists fewer paths, or only counterexamples from ``check``. ``--scenario``
  lists all paths in one scenario.
- It omits the flows of a large bridged topology whose ``topics`` state every delivery. Any other bridged comparison is
  undecided after 500 tolerated failures, or after 60 seconds for one broker.

Approximations:

- Equal placeholders count as equal values.
- For AWS filters, ``diff`` follows a message for each listed value, and one example for each prefix or range. It omits
  dead-letter queues.
- Regular expressions are compared on printable ASCII names. IAM conditions other than ``aws:SourceArn`` are compared as
  written, and each role's policies apart from the resource policies.
"""
