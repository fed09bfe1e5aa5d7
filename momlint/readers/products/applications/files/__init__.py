"""Finds the settings files of an application, and flattens them to dotted keys. Start with `reading`."""
