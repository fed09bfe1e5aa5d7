"""Times the checks of large topology files."""
