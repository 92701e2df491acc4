"""The tests of archived tables. Each has a network namespace of its own."""
