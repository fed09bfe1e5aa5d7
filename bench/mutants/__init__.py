"""Plants random faults in the reductions, and counts those that the tests catch. See ``README.md`` in this folder."""
