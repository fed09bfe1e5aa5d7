"""Defines what momlint checks: the topology, and the message network that the readers lower to a topology.

`units` and `opened` define an input before and after it is read.
"""
