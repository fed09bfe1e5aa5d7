"""Replays the commits that touch a broker's name, port or address, with ``check --base``."""
