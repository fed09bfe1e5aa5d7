"""Writes and checks certificates, which let `momlint verify` confirm a result without repeating the search.

Start with `checking`. `momlint.lint.certificate_files.bridged` opens the files of a record. The package shares no topic
classes or reductions with the search, so that a bug in them cannot affect both.

Certificates leave some requirements out:

- They omit a requirement if its delivery depends on the subscribers of another one, on a later link under the ``once``
  guard, on the order of arrival, or on the absence of topics that start with ``$``.
- They also omit it if its choices give one route more than 1,024 paths, or one path more than 100 choices.
"""
