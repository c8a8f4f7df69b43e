# A cluster of three silos, with Prometheus and Grafana:
#   docker compose -f deploy/docker/compose.yaml up --build
# Clients connect to localhost:2181, :2182 and :2183; Grafana is at http://localhost:3000 (admin, admin).
name: coord

x-silo: &silo
  image: coord
  # Only silo1 builds it. Three builds of one tag at the same time can collide.
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  stop_grace_period: 60s
  ulimits:
    nofile: 65536
  depends_on:
    key:
      condition: service_completed_successfully

x-settings: &settings
  Coord__Cluster: silo1,silo2,silo3
  Coord__EnsembleKeyFile: /key/ensemble.key
  # Only this project's containers and this machine reach the ports. If you publish them further, name networks here.
  Coord__AllowAnonymous: any
  Coord__AdminHosts: silo1,silo2,silo3

services:
  # Creates the members' key, once, for the user of the silos' image. It is what `coord key new` writes.
  key:
    image: busybox
    command:
      - sh
      - -ec
      - cd /key; umask 077; test -s ensemble.key || head -c 32 /dev/urandom | base64 >ensemble.key; chown 1654 *
    volumes: ["key:/key"]
    network_mode: none

  silo1:
    <<: *silo
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    pull_policy: build
    environment: {<<: *settings, Coord__MemberAddress: silo1}
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["silo1:/data", "key:/key:ro"]
    networks: [silos]

  silo2:
    <<: *silo
    environment: {<<: *settings, Coord__MemberAddress: silo2}
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["silo2:/data", "key:/key:ro"]
    networks: [silos]

  silo3:
    <<: *silo
    environment: {<<: *settings, Coord__MemberAddress: silo3}
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["silo3:/data", "key:/key:ro"]
    networks: [silos]

  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../grafana/alerts.yml:/etc/prometheus/alerts.yml:ro
    networks: [silos]

  grafana:
    image: grafana/grafana
    restart: unless-stopped
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-source.yaml:/etc/grafana/provisioning/datasources/coord.yaml:ro
      - ./grafana-boards.yaml:/etc/grafana/provisioning/dashboards/coord.yaml:ro
      - ../grafana/board.json:/var/lib/grafana/dashboards/board.json:ro
    networks: [silos]

networks: {silos: {}}

volumes: {key: {}, silo1: {}, silo2: {}, silo3: {}}
