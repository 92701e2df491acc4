"""The parts of the script `sweep`. docs/internals/sweep.md explains the draws and the laws."""
