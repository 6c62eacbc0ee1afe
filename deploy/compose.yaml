# One Watershed node, and optionally Ollama and a Prometheus server that evaluates alerts.yaml. Run these commands in
# this folder:
#
#   docker compose run --rm watershed node init node --name paris --region eu/fr --address a.example.org --metrics 0.0.0.0:7490
#   docker compose up --detach
#   docker compose exec watershed watershed node join node INVITATION
#   docker compose exec watershed watershed node status node
#
# To serve a model from Ollama, first run `export COMPOSE_PROFILES=ollama`, and add these options to `node init`:
#
#   --model europe/assistant=http://127.0.0.1:11434/v1 --upstream-model smollm2:135m
#
# After `up`, download the model:
#
#   docker compose exec ollama ollama pull smollm2:135m
#
# To start Prometheus too, add its profile to that variable, as in `COMPOSE_PROFILES=ollama,monitoring`.
#
# Back up daily to storage on another machine, here /mnt/backups, which user 1000 must be able to write. Export
# WATERSHED_PASSPHRASE first. Encrypted pods cannot be restored without the key file, node-ID.keys, which each backup updates there.
#
#   docker compose run --rm --env WATERSHED_PASSPHRASE --volume /mnt/backups:/backups watershed \
#     node backup node "/backups/node-$(date +%F-%H%M%S).backup"
name: watershed

services:
  # The node sends prompts unencrypted only over loopback, so it shares a network namespace with Ollama. This idle
  # container holds the namespace. If either of them held it, its restart would disconnect the other.
  network:
    image: busybox:stable
    command: [sleep, infinity]
    restart: unless-stopped
    init: true
    user: nobody
    networks:
      default: { aliases: [watershed] }
    ports:
      - '7400:7400' # other nodes
      - '7443:7443' # users and operators
      - '127.0.0.1:7490:7490' # metrics and health checks, which have no authentication
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']

  watershed:
    build: { context: .., dockerfile: deploy/Dockerfile }
    image: watershed
    restart: unless-stopped
    init: true
    network_mode: service:network
    depends_on:
      network: { condition: service_started, restart: true }
    # The node drains for up to 10 min (`drainTimeout` in node.yaml), and then stops within 5 s.
    stop_grace_period: 610s
    volumes: ['data:/var/lib/watershed']
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    logging:
      driver: local

  ollama:
    image: ollama/ollama
    profiles: [ollama]
    restart: unless-stopped
    network_mode: service:network
    depends_on:
      network: { condition: service_started, restart: true }
    # Ollama has no authentication, and its image would listen on every interface.
    environment: { OLLAMA_HOST: '127.0.0.1:11434' }
    volumes: ['ollama:/root/.ollama']
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']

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
  ollama:
  prometheus:
