"""Kafka clients and tools of other projects."""
