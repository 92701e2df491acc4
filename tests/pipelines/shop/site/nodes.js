// The HTTP addresses of the nodes.
export const NODES = ["http://127.0.0.1:8080"];
