"""The comparison with protoc and Python's runtime for Protobuf."""
