"""What tests/run and tests/long share."""
