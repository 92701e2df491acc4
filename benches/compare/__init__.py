"""Comparisons with Apache Kafka, NATS and a bare server."""
