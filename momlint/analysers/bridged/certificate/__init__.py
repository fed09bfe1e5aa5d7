"""Writes and checks certificates, which let `momlint verify` confirm a result without repeating the search.

Start with `checking`. `momlint.lint.certificate_files.bridged` opens the files of a record. The package shares no topic
classes or reductions with the search, so that a bug in them cannot affect both.
"""
