"""Installers, builds, lints, and the runner of all subjects."""
