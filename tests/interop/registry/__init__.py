"""Clients of the schema registry."""
