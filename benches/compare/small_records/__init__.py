"""Small records from many services on three nodes: the leading cases, which share their servers."""
