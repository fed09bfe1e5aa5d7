"""Prepares a `routed` or `bridged` topology for ``momlint render``, which exports it as a model for other checkers."""
