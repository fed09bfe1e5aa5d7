"""Searches a repository for GitOps objects, custom resources and unread workloads. Start with `repository`."""
