"""Makes one-line mistakes in sound topology files, and scores the reports. `bench.mistakes.__main__` has the method."""
