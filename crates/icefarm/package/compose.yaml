# Three nodes, a gateway, the history service and the archiver on one machine. In the unpacked archive:
#
#   docker compose run --rm --build setup    # once: keys and configurations
#   echo ICEFARM_KEY_FILE=/etc/icefarm/backup.key >> .env
#   docker compose up --detach
#   docker compose run --rm found            # once: the world
#
# The page is then at http://localhost:8080. docs/kubernetes.md has more.

name: icefarm

x-container: &container
  image: icefarm
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]

x-server: &server
  <<: *container
  restart: unless-stopped
  stop_grace_period: 1m
  mem_limit: 2g

# The image has no HTTP client but the shell.
x-ready: &ready
  test:
    - CMD
    - bash
    - -c
    - exec 3<>/dev/tcp/$$HOSTNAME/8080 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && head -1 <&3 | grep ' 200 '
  interval: 5s
  timeout: 3s

x-node: &node
  <<: *server
  command:
    - node
    - --config=/etc/icefarm/node.toml
    - --data=/data
    - --listen=0.0.0.0:4400
    - --listen-http=0.0.0.0:8080
    - --await-founding
    - --watch-config
  healthcheck: *ready

# A server sees only its own part of the cluster's folder, and never the keys in `ca`.
x-config: &config
  type: volume
  source: config
  target: /etc/icefarm
  read_only: true

services:
  n1:
    <<: *node
    volumes: [n1:/data, { <<: *config, volume: { subpath: farm/n1 } }]
  n2:
    <<: *node
    volumes: [n2:/data, { <<: *config, volume: { subpath: farm/n2 } }]
  n3:
    <<: *node
    volumes: [n3:/data, { <<: *config, volume: { subpath: farm/n3 } }]

  gateway:
    <<: *server
    command: [gateway, --config=/etc/icefarm/gateway.toml, "--listen-http=0.0.0.0:8080", --watch-config]
    ports: ["${ICEFARM_PUBLISH:-127.0.0.1:8080}:8080"]
    healthcheck: *ready
    volumes: [{ <<: *config, volume: { subpath: farm/g1 } }]

  history:
    <<: *server
    command: [history, --data=/data, --cluster=/etc/icefarm/client.toml]
    volumes: [history:/data, { <<: *config, volume: { subpath: farm/services } }]

  archiver:
    <<: *server
    command: [admin, backup, create, /data/archive, --follow, --cluster=/etc/icefarm/client.toml]
    environment:
      # `admin backup verify` restores the world there.
      TMPDIR: /data
      # It is passed on from the file `.env`. Without it, the archive is not encrypted.
      ICEFARM_KEY_FILE:
    volumes: [archive:/data, { <<: *config, volume: { subpath: farm/services } }]

  # The others run only with `docker compose run`.
  setup:
    <<: *container
    profiles: [tools]
    build: { context: ., dockerfile: Containerfile }
    volumes: [config:/data]
    entrypoint:
      - sh
      - -ec
      - |
        icefarm cluster init farm --node n1:4400,8080 --node n2:4400,8080 --node n3:4400,8080 "$$@" >/dev/null
        for node in farm/n?; do
          cp farm/world.toml $$node/
          sed -i 's|"../world.toml"|"world.toml"|' $$node/node.toml
          printf '[http]\ntell_nodes = false\noperators_only = true\n' >$$node/live.toml
        done
        icefarm cluster add-gateway farm --http gateway:8080 >/dev/null
        icefarm cluster token --backup --save farm/services --cluster farm/client.toml
        icefarm admin backup keygen farm/services/backup.key
      - setup

  found:
    <<: *container
    profiles: [tools]
    command: [cluster, found, /data/n1, /data/n2, /data/n3]
    volumes: [n1:/data/n1, n2:/data/n2, n3:/data/n3]

  # The command line, as in `docker compose run --rm cli admin status`.
  cli:
    <<: *container
    profiles: [tools]
    command: [admin, status]
    environment: { ICEFARM_CLUSTER: /data/farm/client.toml }
    volumes: [config:/data]

volumes:
  config:
  n1:
  n2:
  n3:
  history:
  archive:
