"""The pipeline of docs/pipelines/shop.md."""
