"""Merges the root modules and templates of a repository that hold the two ends of a link.

A *member* is one root module or template. A *consumer* refers to a resource that a *provider* declares, by name or
through an output, export or SSM parameter. A *join* records one such reference, and a *group* is a set of joined
members.

Start with `planning`, which finds the groups from the `summaries` of all members. `merging` then reads each group again
as one stack.

Exactly one provider must match. Names may have unknown parts, so ``${Core}-orders`` matches
``${AWS::StackName}-orders``. If several match, the closest match wins, and then the one in the same environment. A path
or name with ``dev`` is not joined to one with ``prod``, unless a key names that environment.

In a folder with 20 or more deployments, common words such as ``topic`` or ``events`` make no match between subfolders.
"""
