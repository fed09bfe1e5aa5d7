"""Finds an edit that separates an address from its broker (MOM854). docs/reference/changes.md states the rule.

Start with `rule`. A *site* is a set of workloads that run together. A *server* is one that an address can name.

A remaining address counts only if it led to this broker at the base, and now leads to none. It gives only a warning if
the client may use another value, such as a second address in its list or a variable that the change updates. So does an
address in the file of another environment.

On the client's side, momlint reports an edited address if the broker or another service keeps the old value, and
nothing else has the new host, port or password. It skips an address that a variable overrides, and an external host. A
name with a dot is external, unless it names a Service.

The finding is an error in settings, and a warning in code. A change to ``localhost`` is an error in a container's
variables, a warning in other settings, and not reported in code. The finding is also only a warning if the address is
one of a list, belongs to another environment, or may be resolved or replaced outside the repository.
"""
