"""Shrinks a large topology to the regions, clients and topics that can change a result. Start with `regions`."""
