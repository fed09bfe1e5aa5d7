"""Creates and checks the certificates of bridged topologies. Start with `loops`."""
