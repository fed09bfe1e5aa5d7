"""Evaluates settings as Spring Boot, Quarkus and .NET do. Start with `reading`. ``frameworks.toml`` has the rules."""
