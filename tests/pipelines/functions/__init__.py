"""The pipeline with push subscriptions."""
