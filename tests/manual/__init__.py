"""The commands and links of the documentation."""
