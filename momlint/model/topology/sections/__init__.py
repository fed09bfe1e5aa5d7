"""Defines the sections of the topology file format as pydantic models.

`momlint.model.topology.model` combines them. Start with `links`.
"""
