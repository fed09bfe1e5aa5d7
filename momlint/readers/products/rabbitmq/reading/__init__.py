"""Reads the definitions of one broker, with its federation links and shovels. Start with `definitions`."""
