"""Defines Kubernetes objects, their patches and the pods that they start. Start with `objects`, then `cluster`."""
