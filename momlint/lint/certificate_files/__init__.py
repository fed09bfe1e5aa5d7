"""Opens the files that a certificate names, and passes their topologies to the checkers of the analysers.

`routed` reads a certificate and accepts the records of routed topologies. `bridged` writes and checks the records of
bridged ones.
"""
