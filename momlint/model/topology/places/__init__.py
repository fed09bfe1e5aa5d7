"""Builds the source locations of entries in the sections that an analyser reads itself.

Start with `pubsub_places`.
"""
