# Three silos that find each other through PostgreSQL, with Prometheus and Grafana:
#   docker compose -f deploy/docker/compose.yaml up --build
# Clients connect to localhost:2181, :2182 and :2183; Grafana is at http://localhost:3000 (admin, admin).
# The silos trust their private network. On several machines, give them certificates: docs/DEPLOYMENT.md.
name: coord

x-silo: &silo
  image: coord
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  stop_grace_period: 60s
  ulimits:
    nofile: 65536
  depends_on:
    prepare:
      condition: service_completed_successfully

x-settings: &settings
  Coord__Voters: 1,2,3
  Coord__Database: &database Host=postgres;Username=coord;Password=coord;Database=coord
  Coord__TrustNetwork: "true"
  Coord__SiloPort: "11111"
  Coord__GrainClientPort: "30000"
  Coord__LinkPort: "2888"
  Coord__AdminHosts: silo1,silo2,silo3

services:
  postgres:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_USER: coord
      POSTGRES_PASSWORD: coord
    volumes: ["postgres:/var/lib/postgresql/data"]
    networks: {silos: {ipv4_address: 172.31.81.10}}
    healthcheck:
      test: [CMD-SHELL, pg_isready -U coord]
      interval: 2s
      retries: 30

  # Creates Orleans' tables, once.
  prepare:
    image: coord
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    command: [init-db]
    environment:
      Coord__Database: *database
    networks: [silos]
    depends_on:
      postgres:
        condition: service_healthy

  silo1:
    <<: *silo
    environment: {<<: *settings, Coord__ReplicaId: "1", Coord__SiloAddress: 172.31.81.11}
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["silo1:/data"]
    networks: {silos: {ipv4_address: 172.31.81.11}}

  silo2:
    <<: *silo
    environment: {<<: *settings, Coord__ReplicaId: "2", Coord__SiloAddress: 172.31.81.12}
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["silo2:/data"]
    networks: {silos: {ipv4_address: 172.31.81.12}}

  silo3:
    <<: *silo
    environment: {<<: *settings, Coord__ReplicaId: "3", Coord__SiloAddress: 172.31.81.13}
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["silo3:/data"]
    networks: {silos: {ipv4_address: 172.31.81.13}}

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

networks:
  silos:
    ipam:
      config: [{subnet: 172.31.81.0/24}]

volumes: {postgres: {}, silo1: {}, silo2: {}, silo3: {}}
