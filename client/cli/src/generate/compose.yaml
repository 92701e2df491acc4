# Printed by `highwater generate compose`. Clients in the same network connect to <inside>, and
# clients on this host to <outside>. The first node serves HTTP on port 8080, or HTTP_PORT.
# #if tls
# Create the certificates in the directory `tls` first: #if tls
#   docker run --rm -u "$(id -u):0" -v "$PWD:/here" -w /here <image> certificates tls --nodes <hosts> #if tls
# #if keys
# Put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the bucket into your environment, or into the file `.env`. #if keys
# #if folder
# Create the bucket first, for the user of the nodes: install -d -o 1000 -m 750 <folder> #if folder
x-node: &node
  image: ${IMAGE:-<image>}
  restart: unless-stopped
  stop_grace_period: 30s
x-environment: &environment
  HIGHWATER_NODES: <hosts><bucket>
  # There are no logins, so the ports are published on loopback only. For a node, this host is another one. #if open
  HIGHWATER_HTTP__OPEN: all #if open
  HIGHWATER_TLS: /run/tls #if tls
  AWS_ACCESS_KEY_ID: ${AWS_ACCESS_KEY_ID:-} #if keys
  AWS_SECRET_ACCESS_KEY: ${AWS_SECRET_ACCESS_KEY:-} #if keys
  AWS_SESSION_TOKEN: ${AWS_SESSION_TOKEN:-} #if keys

services:
<services>

volumes: { <volumes> }
