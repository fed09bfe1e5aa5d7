"""Exports what momlint has read and found as tables for SQL queries. `export` writes them, and `rows` defines them."""
