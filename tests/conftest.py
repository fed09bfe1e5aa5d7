"""Set up all tests: disable Hypothesis deadlines and compile the topology models."""

from hypothesis import settings

from momlint.topology.compiling import keep

settings.register_profile("momlint", deadline=None)
settings.load_profile("momlint")

# Compile the current models for the installed pydantic-core, as hatch_build.py does for a wheel.
keep()
