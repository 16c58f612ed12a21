# Connects the first peer to the public IPFS network, where it serves and announces the shared files that it holds.
#   docker compose -f docker/compose.yaml -f docker/compose.public-ipfs.yaml up --detach --wait
services:
  one:
    environment:
      CLUSTER_HELIA_NETWORK: public
      CLUSTER_HELIA_SERVE: shared
      CLUSTER_HELIA_ANNOUNCE: "true"
    ports:
      # The peer learns its public IP address from the network, but assumes that the port is the same outside.
      - 4011:4011
