# One Watershed node, and optionally a Prometheus server that evaluates alerts.yaml. Run these commands in this folder:
#
#   docker compose run --rm watershed node init node --name paris --region eu/fr --address a.example.org --metrics 0.0.0.0:7490
#   docker compose up --detach
#   docker compose exec watershed watershed node join node INVITATION
#   docker compose exec watershed watershed node status node
#
# Add `--profile monitoring` to `docker compose` to start Prometheus too.
#
# Back up daily to storage on another machine, here /mnt/backups, which user 1000 must be able to write. Export
# WATERSHED_PASSPHRASE first. Encrypted pods cannot be restored without the key file, node-ID.keys, which each backup updates there.
#
#   docker compose run --rm --env WATERSHED_PASSPHRASE --volume /mnt/backups:/backups watershed \
#     node backup node "/backups/node-$(date +%F-%H%M%S).backup"
name: watershed

services:
  watershed:
    build: { context: .., dockerfile: deploy/Dockerfile }
    image: watershed
    restart: unless-stopped
    init: true
    # The node drains for up to 10 min (`drainTimeout` in node.yaml), and then stops within 5 s.
    stop_grace_period: 610s
    ports:
      - '7400:7400' # other nodes
      - '7443:7443' # users and operators
      - '127.0.0.1:7490:7490' # metrics and health checks, which have no authentication
    volumes: ['data:/var/lib/watershed']
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    logging:
      driver: local

  prometheus:
    image: prom/prometheus:v2.53.0
    profiles: [monitoring]
    restart: unless-stopped
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']

volumes:
  data:
  prometheus:
