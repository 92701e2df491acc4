# Printed by `highwater generate archiver compose`. To run it in the network of the nodes:
#   docker compose --file compose.yaml --file <name>.yaml up --detach <name>
# #if secrets
# Write <secrets> into the file <name>.env. #if secrets
# #if folder
# Create the folder first, for the user of the image: install -d -o 1000 <folder> #if folder
services:
  "<name>":
    image: ${IMAGE:-<image>}
    command: [<command>]
    environment: { HIGHWATER_BOOTSTRAP: "hw-1:9092,hw-2:9092,hw-3:9092" } #if default-bootstrap
    env_file: ["<name>.env"] #if secrets
    volumes: #if volumes
      - "<folder>:<folder>" #if folder
      - "<tls>:<tls>:ro" #if tls
    restart: unless-stopped
    # A stop commits what has been read.
    stop_grace_period: 90s
    # The check of the image is for a node.
    healthcheck: { disable: true }
