"""Measures the latency and the hops of budgeted routes, in every failure and however routers break ties.

Start with `longest`, which follows one message in all colours, and `paths`, which runs it for all budgets. If brokers
compute shortest paths after each failure, `lengths` selects the failures of each route instead.
"""
