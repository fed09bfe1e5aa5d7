"""Finds an edit that separates an address from its broker (MOM854). docs/reference/connections.md states the rule.

Start with `rule`. A *site* is a set of workloads that run together. A *server* is one that an address can name.

A remaining address counts only if it led to this broker at the base, and now leads to none. It gives only a warning if
the client may use another value, such as a second address in its list or a variable that the change updates. So does an
address in the file of another environment.
"""
