"""The benchmark of the archiver."""
