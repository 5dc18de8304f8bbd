# Three members with gateways, Prometheus and Grafana: docker compose --file deploy/compose.cluster.yaml up --build
name: seriatim-cluster

x-memory: &memory {type: volume, source: memory, target: /dev/shm, volume: {nocopy: true}}

x-process: &process
  image: seriatim
  network_mode: host # every address is on the host's loopback, which needs no TLS
  pid: host # LMDB tells the readers of a journal apart by their process ids
  ipc: host # a member hands its blocks to its recorder in System V shared memory
  volumes: ["cluster:/var/lib/seriatim", *memory]
  restart: unless-stopped
  stop_grace_period: 1m
  depends_on: {create: {condition: service_completed_successfully}}

services:
  create: # prints the API key
    image: seriatim
    build: {context: .., dockerfile: deploy/Dockerfile}
    entrypoint: ["sh", "/create.sh"]
    network_mode: none
    volumes: ["cluster:/var/lib/seriatim", "./cluster/create.sh:/create.sh:ro"]

  member-1:
    <<: *process
    command: node --cluster cluster.toml --member 1 --key-file operator.key ${RETENTION_OPTIONS:-}
  recorder-1:
    <<: *process
    command: >-
      recorder member-1/journal member-1/log --cluster cluster.toml --key-file operator.key ${RETENTION_OPTIONS:-}
      --marketdata='--cluster cluster.toml ${RETENTION_OPTIONS:-}'
  metrics-1:
    <<: *process
    command: metrics --aeron-dir compose-1 --listen 127.0.0.1:9461

  member-2:
    <<: *process
    command: node --cluster cluster.toml --member 2 --key-file operator.key ${RETENTION_OPTIONS:-}
  recorder-2:
    <<: *process
    command: >-
      recorder member-2/journal member-2/log --cluster cluster.toml --key-file operator.key ${RETENTION_OPTIONS:-}
      --marketdata='--cluster cluster.toml ${RETENTION_OPTIONS:-}'
  metrics-2:
    <<: *process
    command: metrics --aeron-dir compose-2 --listen 127.0.0.1:9462

  member-3:
    <<: *process
    command: node --cluster cluster.toml --member 3 --key-file operator.key ${RETENTION_OPTIONS:-}
  recorder-3:
    <<: *process
    command: >-
      recorder member-3/journal member-3/log --cluster cluster.toml --key-file operator.key ${RETENTION_OPTIONS:-}
      --marketdata='--cluster cluster.toml ${RETENTION_OPTIONS:-}'
  metrics-3:
    <<: *process
    command: metrics --aeron-dir compose-3 --listen 127.0.0.1:9463

  driver: # the gateways' media driver, which outlives any member
    <<: *process
    command: driver
  http:
    <<: *process
    command: gateway http --config http.toml --listen 127.0.0.1:8080 --market-data 127.0.0.1:8081
    depends_on: [driver]
  fix:
    <<: *process
    command: gateway fix --config fix.toml --listen 127.0.0.1:9878 --market-data 127.0.0.1:9978
    depends_on: [driver]
  metrics:
    <<: *process
    command: metrics --listen 127.0.0.1:9464
  instrument: # lists OAK, and exits
    <<: *process
    command: admin instrument define 1 OAK --tick-size 0.01 --lot-size 1 --cluster cluster.toml --key-file operator.key
    restart: on-failure
    depends_on: [driver]

  prometheus:
    image: prom/prometheus:v3.5.0
    command: --config.file=/etc/cluster/prometheus.yml --web.listen-address=127.0.0.1:9090
    network_mode: host
    volumes: ["./prometheus:/etc/prometheus:ro", "./cluster:/etc/cluster:ro", "prometheus:/prometheus"]
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.0.2
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_SERVER_HTTP_ADDR: 127.0.0.1}
    network_mode: host
    extra_hosts: ["prometheus:127.0.0.1"]
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/seriatim.json:/etc/grafana/dashboards/seriatim.json:ro
      - grafana:/var/lib/grafana
    restart: unless-stopped

volumes:
  cluster:
  prometheus:
  grafana:
  memory: # shared memory of all processes
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=2g,mode=1777"}
