# Turns on the gateway of the first peer. Anyone who reaches port 8090 of the host can then read shared files.
#   echo PINSWARM_GATEWAY_URL=http://HOST:8090 >> docker/.env
#   docker compose -f docker/compose.yaml -f docker/compose.gateway.yaml up --detach --wait
services:
  one:
    environment:
      CLUSTER_GATEWAY_LISTENMULTIADDRESS: /ip4/0.0.0.0/tcp/8090
      # Share links begin with this address, because a container does not know the address of its host.
      CLUSTER_GATEWAY_URL: ${PINSWARM_GATEWAY_URL:?set the address of the gateway in docker/.env}
    ports:
      - 8090:8090
