# Three members with gateways, Prometheus and Grafana: docker compose --file deploy/compose.cluster.yaml up --build
name: seriatim-cluster

x-member: &member
  image: seriatim
  network_mode: host # each member has its own address on the host's loopback, where its gateways need no TLS
  shm_size: 1g
  init: true
  restart: unless-stopped
  stop_grace_period: 1m
  entrypoint: # runs the service's command, which changes nothing after the first start, and then the member
    - sh
    - -ec
    - |
      if [ ! -e /former/cluster.toml ]; then
        seriatim "$$@" --host $$ADDRESS
      elif [ ! -e venue ]; then # continue the cluster of release 0.3.0, whose journals and logs stay in their volume
        rm -rf venue.new && mkdir -m 700 venue.new
        find /former -mindepth 1 -maxdepth 1 ! -name 'member-*' ! -name http.key -exec cp -a {} venue.new ';'
        own=/former/member-$${ADDRESS##*.}
        [ -e $$own/log ] || mkdir -m 700 $$own/log
        ln -s $$own $$own/log venue.new
        sync -f venue.new && mv venue.new venue
      fi
      exec seriatim up venue --http $$ADDRESS:8080 --http-market-data $$ADDRESS:8081 \
        --fix $$ADDRESS:9878 --fix-market-data $$ADDRESS:9978 --metrics $$ADDRESS:9464 ${RETENTION_OPTIONS:-}
    - member

services:
  member-1: # has the API key, in venue/api.key
    <<: *member
    build: {context: .., dockerfile: deploy/Dockerfile}
    command: cluster create venue --token-dir /tokens
    environment: {ADDRESS: 127.0.0.1}
    volumes: ["member-1:/var/lib/seriatim", "tokens:/tokens", "cluster:/former"]

  member-2:
    <<: *member
    command: cluster join venue --token-file /tokens/1.token
    environment: {ADDRESS: 127.0.0.2}
    volumes: ["member-2:/var/lib/seriatim", "tokens:/tokens:ro", "cluster:/former"]
    depends_on: [member-1]

  member-3:
    <<: *member
    command: cluster join venue --token-file /tokens/2.token
    environment: {ADDRESS: 127.0.0.3}
    volumes: ["member-3:/var/lib/seriatim", "tokens:/tokens:ro", "cluster:/former"]
    depends_on: [member-1]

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
  member-1:
  member-2:
  member-3:
  tokens:
  cluster: # empty, unless the file of release 0.3.0 has run
  prometheus:
  grafana:
