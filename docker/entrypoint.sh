#!/bin/sh
# Creates a configuration if there is none, then runs ipfs-cluster-service with the container's arguments.
set -eu

ipfs-cluster-service --version

# Peers that share a folder form one cluster. The first peer generates the secret, and each peer writes its address there.
shared=${IPFS_CLUSTER_SHARED:-}
host=${HOSTNAME:-$(hostname)}

# Succeeds if the arguments start the daemon without --bootstrap.
is_plain_daemon() {
  case " $* " in
    *" --bootstrap"* | *" -bootstrap"* | *" -j"*) return 1 ;;
    *" daemon "*) return 0 ;;
    *) return 1 ;;
  esac
}

has_init_peerset() {
  [ -n "${CLUSTER_RAFT_INITPEERSET:-}" ] || tr -d ' \t\r\n' < "$IPFS_CLUSTER_PATH/service.json" | grep -q '"init_peerset":\["'
}

init() {
  ipfs-cluster-service init --consensus "$IPFS_CLUSTER_CONSENSUS" --ipfs "$IPFS_CLUSTER_IPFS"
}

# Prints the path of the public key of the member list that belongs to the secret in this file.
key_file() {
  echo "$shared/member-list-$(sha256sum < "$1" | cut -c 1-16)"
}

# The secret with which this peer tries to found the cluster.
offer="$shared/$host.secret"

# Sets this peer up as the first one, and as the manager of the member list. A follower cannot create that list.
prepare_offer() {
  (umask 077 && od -An -vtx1 -N32 /dev/urandom | tr -d ' \n' > "$offer")
  (export CLUSTER_SECRET="$(cat "$offer")" && init)
  [ "$IPFS_CLUSTER_CONSENSUS" != crdt ] || ipfs-cluster-service member-list new --mode open > "$(key_file "$offer")" || true
}

# If several peers start at once, only one of them succeeds in writing the secret, and the others undo their set-up.
settle_offer() {
  ln "$offer" "$shared/secret" 2> /dev/null || cmp -s "$offer" "$shared/secret" \
    || (cd "$IPFS_CLUSTER_PATH" && rm -f service.json manager.key members-*.json "$(key_file "$offer")")
  rm "$offer"
}

# Finish a first start that was interrupted.
if [ -n "$shared" ] && [ -s "$offer" ]; then settle_offer; fi

if [ -e "$IPFS_CLUSTER_PATH/service.json" ]; then
  echo "Found IPFS cluster configuration at $IPFS_CLUSTER_PATH"
else
  echo "Initializing default configuration..."
  if [ -n "$shared" ] && [ -z "${CLUSTER_SECRET:-}" ]; then
    if [ ! -e "$shared/secret" ]; then
      prepare_offer
      settle_offer
    fi
    if [ ! -e "$IPFS_CLUSTER_PATH/service.json" ]; then
      key=$(cat "$(key_file "$shared/secret")" 2> /dev/null) || true
      (export CLUSTER_SECRET="$(cat "$shared/secret")" CLUSTER_MEMBERLISTKEY="${CLUSTER_MEMBERLISTKEY:-$key}" && init)
    fi
  else
    init
  fi
fi

if [ -n "$shared" ]; then
  id=$(sed -n 's/.*"id": *"\([^"]*\)".*/\1/p' "$IPFS_CLUSTER_PATH/identity.json")
  echo "/dns4/$host/tcp/9096/p2p/$id" > "$shared/$host.address"
  # Write this peer's address before reading the others, so that of any two peers at least one knows the other.
  others=$(cat "$shared"/*.address | grep -v "/p2p/$id\$" | paste -sd, -) || true
  if [ -n "$others" ] && [ -z "${CLUSTER_PEERADDRESSES:-}" ]; then export CLUSTER_PEERADDRESSES="$others"; fi

  # With Raft, addresses are not enough: the first peer creates the cluster, and the others join with --bootstrap.
  if grep -q '"raft": *{' "$IPFS_CLUSTER_PATH/service.json" && is_plain_daemon "$@" && ! has_init_peerset; then
    echo "$id" > "$shared/$host.new"
    ln "$shared/$host.new" "$shared/founder" 2> /dev/null || true
    rm "$shared/$host.new"
    if [ "$(cat "$shared/founder")" != "$id" ]; then
      # Read again, since the founder may have written its address only now.
      others=$(cat "$shared"/*.address | grep -v "/p2p/$id\$" | paste -sd, -) || true
      if [ -z "$others" ]; then
        echo "error: the Raft cluster in $shared was founded by another peer, and no other member has an address there." \
          "Start a member first, or delete $shared/founder to found a new cluster" >&2
        exit 1
      fi
      set -- "$@" --bootstrap "$others"
    fi
  fi
fi

exec ipfs-cluster-service "$@"
