# A venue with PostgreSQL, Redis, Prometheus and Grafana: docker compose --file deploy/compose.yaml up --build
name: seriatim

x-memory: &memory {type: volume, source: memory, target: /dev/shm, volume: {nocopy: true}}

services:
  venue: # clients connect over the host's loopback, at the addresses that `seriatim up` prints
    image: seriatim
    build: {context: .., dockerfile: deploy/Dockerfile}
    command: up venue ${RETENTION_OPTIONS:-}
    network_mode: host
    volumes: ["venue:/var/lib/seriatim", *memory]
    restart: unless-stopped
    stop_grace_period: 1m

  metrics:
    image: seriatim
    command: metrics --listen 0.0.0.0:9464
    volumes: [*memory]
    restart: unless-stopped
    depends_on: [venue]
    healthcheck:
      test: ["CMD", "python3", "-c", "import urllib.request; urllib.request.urlopen('http://localhost:9464/ready')"]
      interval: 10s

  sink-postgres:
    image: seriatim
    command: sink postgres venue/log --to postgresql://postgres@postgres/postgres
    volumes: ["venue:/var/lib/seriatim", *memory]
    restart: unless-stopped
    depends_on: {metrics: {condition: service_healthy}, postgres: {condition: service_healthy}}

  sink-redis:
    image: seriatim
    command: sink redis venue/log --to redis://redis --keep 1000000
    volumes: ["venue:/var/lib/seriatim", *memory]
    restart: unless-stopped
    depends_on: {metrics: {condition: service_healthy}, redis: {condition: service_healthy}}

  postgres: # like Redis, reachable only from the containers in this file
    image: postgres:17.5-bookworm
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    volumes: ["postgres:/var/lib/postgresql/data"]
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "pg_isready", "--username", "postgres"]
      interval: 2s

  redis:
    image: redis:7.4.5-bookworm
    command: redis-server --appendonly yes
    volumes: ["redis:/data"]
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "redis-cli", "ping"]
      interval: 2s

  prometheus:
    image: prom/prometheus:v3.5.0
    volumes: ["./prometheus:/etc/prometheus:ro", "prometheus:/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.0.2
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true"}
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/seriatim.json:/etc/grafana/dashboards/seriatim.json:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped

volumes:
  venue:
  postgres:
  redis:
  prometheus:
  grafana:
  memory: # shared memory of the venue's processes: 17 MiB for the driver, and 6 MiB for each client
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=1g,mode=1777"}
