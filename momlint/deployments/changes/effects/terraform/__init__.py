"""Reads the stores that Terraform manages. Start with `roots.read_objects`."""
