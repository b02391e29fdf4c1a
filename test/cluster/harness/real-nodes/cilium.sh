#!/bin/sh
# Usage: cilium.sh FOLDER
#
# Starts Cilium in a node, as a child of boot.sh. FOLDER has the files that cilium.ts writes. The agent is made for a whole machine, so
# this script refuses to start it unless it can reach only the node. The init containers of Cilium's chart do not run.
set -eu
folder=$1
cgroup=/run/cilium/cgroupv2

refuse() {
  echo "Cilium was not started, because it could change the machine: $1" >&2
  exit 2
}

require_namespaces() {
  [ "$(readlink /proc/self/ns/net)" != "${HOST_NETWORK:?}" ] || refuse "this is the machine's network namespace"
  [ /var/run -ef /run ] || refuse "/var/run is not the node's /run"
}

require_confinement() {
  # The agent attaches its socket programs to this cgroup (pkg/socketlb).
  [ "$(stat -c %i $cgroup)" = "$(cat "$folder/../cgroup-inode.txt")" ] || refuse "$cgroup is not the node's own cgroup of version 2"
  # It tries to write these settings of the whole machine, and continues if that fails (pkg/datapath/loader/base.go).
  for setting in unprivileged_bpf_disabled timer_migration; do
    [ ! -w /proc/sys/kernel/$setting ] || refuse "kernel.$setting is writable in the node"
  done
  for setting in bpf_jit_enable fb_tunnels_only_for_init_net; do
    [ ! -e /proc/sys/net/core/$setting ] || refuse "net.core.$setting exists in the node"
  done
}

# Runs a program once the cluster exists, and again whenever it ends, as the kubelet would.
keep_running() {
  program=$1
  shift
  while sleep 1; do
    [ -f "$folder/kubeconfig" ] || continue
    require_confinement
    "$PROGRAMS/$program" --config-dir="$folder/config" --k8s-kubeconfig-path="$folder/kubeconfig" --enable-gops=false "$@" \
      >> "$folder/../../$program-$K8S_NODE_NAME.log" 2>&1 || true
  done
}

require_namespaces
set -a
. "$folder/environment"
set +a
mkdir -p $cgroup /run/netns /var/lib/cilium
mount -t cgroup2 cgroup2 $cgroup
require_confinement
mount -t bpf bpf /sys/fs/bpf
# The agent compiles these sources, and adds a header to them.
cp -r "$SOURCES/bpf" /var/lib/cilium/
# It closes sockets in the namespaces of this folder, which are those of the node's pods.
ln -s /run/netns /run/cilium/netns
ln -sf "$PROGRAMS/cilium-cni" /usr/lib/cni/

[ "$HAS_OPERATOR" = false ] || keep_running cilium-operator &
keep_running cilium-agent --cgroup-root=$cgroup --bpf-root=/sys/fs/bpf --procfs=/proc \
  --write-cni-conf-when-ready=/etc/cni/test.d/05-cilium.conflist &
