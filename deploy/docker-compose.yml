# SPDX-License-Identifier: Apache-2.0
# Three members, Prometheus and Grafana on one machine, to try things out:
#
#   docker compose -f deploy/docker-compose.yml up --build
#
# redis-cli -p 6379 · dashboard http://localhost:8080 · Grafana http://localhost:3000 · Prometheus http://localhost:9090
# Ports are open to this machine alone, which is why no password is asked for.

x-member: &member
  image: kvd
  build: {context: .., dockerfile: deploy/Dockerfile}
  restart: unless-stopped
  command: [--insecure, --http-names, "kvd-0,kvd-1,kvd-2"]
  # Clients are sent away in order, and leadership is handed over first.
  stop_grace_period: 15s

services:
  kvd-0:
    <<: *member
    environment:
      MEMBERS: "kvd-0:7379,kvd-1:7379,kvd-2:7379"
      PLACE: 1
      KVD_ADVERTISE_CLIENT_ADDRESS: "kvd-0:6379"
      KVD_ADVERTISE_HTTP_ADDRESS: "localhost:8080"
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:8080:8080"]
    volumes: ["kvd-0:/data"]
  kvd-1:
    <<: *member
    environment:
      MEMBERS: "kvd-0:7379,kvd-1:7379,kvd-2:7379"
      PLACE: 2
      KVD_ADVERTISE_CLIENT_ADDRESS: "kvd-1:6379"
      KVD_ADVERTISE_HTTP_ADDRESS: "localhost:8081"
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:8081:8080"]
    volumes: ["kvd-1:/data"]
  kvd-2:
    <<: *member
    environment:
      MEMBERS: "kvd-0:7379,kvd-1:7379,kvd-2:7379"
      PLACE: 3
      KVD_ADVERTISE_CLIENT_ADDRESS: "kvd-2:6379"
      KVD_ADVERTISE_HTTP_ADDRESS: "localhost:8082"
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:8082:8080"]
    volumes: ["kvd-2:/data"]

  prometheus:
    image: prom/prometheus:v3.1.0
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "./alerts.yml:/etc/prometheus/alerts.yml:ro"]
  grafana:
    image: grafana/grafana:11.4.0
    ports: ["127.0.0.1:3000:3000"]
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_AUTH_ANONYMOUS_ORG_ROLE: Admin, GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/dashboards/kvd.json}
    volumes:
      - ./grafana/provisioning.yml:/etc/grafana/provisioning/datasources/kvd.yml:ro
      - ./grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/kvd.yml:ro
      - ./grafana/kvd.json:/etc/dashboards/kvd.json:ro

volumes: {kvd-0: {}, kvd-1: {}, kvd-2: {}}
