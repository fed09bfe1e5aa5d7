"""Follows messages over each uplink that an edge may choose with ``uplinks: one``. Start with `walks`."""
