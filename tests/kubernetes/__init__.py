"""The Helm chart, and operations on a real Kubernetes."""
