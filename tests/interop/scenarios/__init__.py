"""Running clients whose topics change."""
