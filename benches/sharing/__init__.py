"""What a greedy caller costs the others."""
