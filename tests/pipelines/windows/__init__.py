"""The pipeline with windows over event time."""
