"""Nodes whose clocks step through a year."""
