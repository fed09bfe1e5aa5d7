"""Merges the root modules and templates of a repository that hold the two ends of a link.

A *member* is one root module or template. A *consumer* refers to a resource that a *provider* declares, by name or
through an output, export or SSM parameter. A *join* records one such reference, and a *group* is a set of joined
members.

Start with `planning`, which finds the groups from the `summaries` of all members. `merging` then reads each group again
as one stack.
"""
