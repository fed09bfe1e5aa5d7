"""Connects the answers of the analysers to the user's files, and puts them into words.

`topology` finds source lines, `conditions` and `clients` list what each hop needs, and `wording` describes a walk.
`momlint.model.failures` defines the answers.
"""
