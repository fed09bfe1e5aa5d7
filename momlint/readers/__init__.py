"""Turns broker configuration and its packaging into the model.

`inputs` finds and groups the files, `formats` reads their packaging, and `products` reads each broker's settings.
`checks` has the broker rules that all products share. Start with `momlint.readers.interface`.
"""
