# A cluster of three peers, each with an embedded store. Run these commands in the root of the clone:
#   echo "PINSWARM_PASSWORD=$(openssl rand -hex 16)" > docker/.env
#   docker compose -f docker/compose.yaml up --build --detach --wait
# To share files with the public, add compose.gateway.yaml or compose.public-ipfs.yaml.
name: pinswarm

x-member: &member
  image: pinswarm
  # Service `one` builds the image for all members. It is not in a registry.
  pull_policy: never
  restart: unless-stopped
  # Allows time for a graceful shutdown.
  stop_grace_period: 30s
  environment: &environment
    IPFS_CLUSTER_IPFS: helia
    # The first peer writes the cluster secret to this volume, and every peer writes its address.
    IPFS_CLUSTER_SHARED: /data/shared

services:
  one:
    <<: *member
    build: ..
    pull_policy: build
    hostname: one
    environment:
      <<: *environment
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: /ip4/0.0.0.0/tcp/9094
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: admin:${PINSWARM_PASSWORD:?set the password of the API in docker/.env}
    ports:
      # The REST API and the dashboard, reachable only from the host.
      - 127.0.0.1:9094:9094
    volumes:
      - one:/data/ipfs-cluster
      - shared:/data/shared
  two:
    <<: *member
    hostname: two
    # The peer that starts first becomes the manager.
    depends_on: &first
      one:
        condition: service_healthy
    volumes:
      - two:/data/ipfs-cluster
      - shared:/data/shared
  three:
    <<: *member
    hostname: three
    depends_on: *first
    volumes:
      - three:/data/ipfs-cluster
      - shared:/data/shared

volumes:
  one:
  two:
  three:
  shared:
