"""Defines the records of stores, clients and links that the message network and the topology share."""
