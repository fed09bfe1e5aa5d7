"""Lists the small edits that could remove the findings of a topology file. Start with `ranking`.

`brokers`, `links` and `filters` each yield the edits of one kind of entry, and `records` defines a `Proposal`. No
proposal is verified here. `momlint.checking.advice.causes` tries them in order.
"""
