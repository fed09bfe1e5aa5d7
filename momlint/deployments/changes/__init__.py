"""Compares two revisions of the deployments, for ``check --base``. Start with `comparison`."""
