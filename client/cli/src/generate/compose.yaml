# Printed by `highwater generate compose`. Clients in the same network connect to <inside>, and
# clients on this host to <outside>. The first node serves HTTP on port 8080, or HTTP_PORT.
# #if tls
# Create the certificates in the directory `tls` first: #if tls
#   docker run --rm -u "$(id -u):0" -v "$PWD:/here" -w /here <image> certificates tls --nodes <hosts> #if tls
x-node: &node
  image: ${IMAGE:-<image>}
  restart: unless-stopped
  stop_grace_period: 30s
x-environment: &environment
  HIGHWATER_NODES: <hosts>
  HIGHWATER_TLS: /run/tls #if tls

services:
<services>

volumes: { <volumes> }
