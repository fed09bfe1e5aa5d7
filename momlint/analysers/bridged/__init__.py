"""Analyses bridged topologies, in which a broker forwards a message over every link whose filter matches."""
