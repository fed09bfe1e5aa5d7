"""Times the checks of repositories and of large deployments."""
