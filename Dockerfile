# The server image. Build it with `docker build -t pinswarm .`, and see docs/containers.md.
FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY . .
RUN npm run build

# Runtime dependencies, at the versions in the lock file.
FROM node:26-bookworm-slim AS packages
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --no-audit --no-fund

FROM node:26-bookworm-slim
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates tini \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /app
COPY package.json LICENSE-MIT LICENSE-APACHE ./
COPY --from=packages /app/node_modules ./node_modules
COPY --from=build /build/dist ./dist
COPY --chmod=755 docker/entrypoint.sh docker/healthcheck.mjs /usr/local/bin/
# The user ID matches the Go IPFS Cluster image, so that its volumes work unchanged.
RUN for program in service ctl follow; do ln -s "/app/dist/bin/ipfs-cluster-$program.js" "/usr/local/bin/ipfs-cluster-$program"; done \
  && ln -s /app/dist/bin/pinswarm.js /usr/local/bin/pinswarm \
  && install -d -o node -g node -m 700 /data/ipfs-cluster /data/shared
ENV NODE_ENV=production IPFS_CLUSTER_PATH=/data/ipfs-cluster IPFS_CLUSTER_CONSENSUS=crdt IPFS_CLUSTER_IPFS=kubo
USER node
VOLUME /data/ipfs-cluster
# REST API, IPFS proxy, swarm, Pinning Service API, swarm for browsers (WebSocket; WebRTC)
EXPOSE 9094 9095 9096 9097 9098 9098/udp
# The gateway and the node on the public IPFS network, which are both off by default
EXPOSE 8090 4011
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=30s --timeout=5s --start-period=60s CMD ["node", "/usr/local/bin/healthcheck.mjs"]
ENTRYPOINT ["/usr/bin/tini", "--", "/usr/local/bin/entrypoint.sh"]
CMD ["daemon"]
