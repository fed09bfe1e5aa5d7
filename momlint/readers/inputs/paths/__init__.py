"""Refines resolved addresses with what the packaging shows about the network path. Start with `refining`."""
