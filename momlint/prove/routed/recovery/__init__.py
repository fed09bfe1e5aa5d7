"""Lists the colours (failure scenarios) of a topology, and expands its recovery tables. Start with `colours`."""
