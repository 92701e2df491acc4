"""A move from Apache Kafka."""
