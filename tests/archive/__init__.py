"""Archived tables, as the readers of other projects see them."""
