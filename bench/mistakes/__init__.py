"""Makes mistakes in sound files, and scores the reports.

`bench.mistakes.__main__` scores one-line mistakes in topology files. `bench.mistakes.gate` scores whole changes to
topology files, deployments and designs, with `--base`.
"""
