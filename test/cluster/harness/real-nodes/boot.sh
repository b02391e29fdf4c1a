#!/bin/sh
# Usage: boot.sh NAME DISK PACKAGES [COMMAND…]
#
# Process 1 of a node, which must have its own namespaces. It gives the node its own files, and then runs containerd and the kubelet,
# or COMMAND. The folder DISK keeps all changes across a reboot. PACKAGES has the unpacked Debian packages.
set -eu
if [ $$ != 1 ] || [ "$(readlink /proc/self/ns/net)" = "$HOST_NETWORK" ]; then
  echo "boot.sh must be process 1 of new namespaces, and outside of the machine's network" >&2
  exit 2
fi
name=$1 disk=$2 packages=$3
shift 3
mount --make-rprivate /

# With these mounts, the node sees only its own cgroups.
mount -t sysfs -o ro sysfs /sys
hierarchies=$(cut -d: -f2 /proc/self/cgroup)
if [ -z "$hierarchies" ]; then
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  # A cgroup of version 2 can pass its controllers on only if it has no processes.
  mkdir /sys/fs/cgroup/init
  echo $$ > /sys/fs/cgroup/init/cgroup.procs
  sed 's/[^ ]*/+&/g' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
else
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for controllers in $hierarchies; do
    folder=/sys/fs/cgroup/${controllers#name=}
    mkdir "$folder"
    case $controllers in name=*) controllers=none,$controllers ;; esac
    mount -t cgroup -o "$controllers" cgroup "$folder"
  done
fi

mount -t tmpfs tmpfs /run
overlay() {
  mkdir -p "$disk/$1" "$disk/work/$1"
  mount -t overlay -o "lowerdir=$2,upperdir=$disk/$1,workdir=$disk/work/$1" overlay "/$1"
}
overlay etc /etc
overlay opt /opt
mkdir -p "$packages/usr"
overlay usr "$packages/usr:/usr"
# The snapshots of containerd cannot lie on an overlay.
for folder in /var/lib /var/log; do
  mkdir -p "$disk$folder"
  mount --bind "$disk$folder" "$folder"
done

# These settings belong to the whole machine. The kubelet reads the values that it requires from ordinary files instead.
hostname "$name"
for folder in vm kernel fs; do mount --bind -o ro "/proc/sys/$folder" "/proc/sys/$folder"; done
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --make-rshared /

# The network namespace outlives a reboot, so remove what a real machine would forget.
for link in /sys/class/net/veth*; do ip link delete "${link##*/}" 2> /dev/null || true; done
nft flush ruleset
conntrack --flush 2> /dev/null

[ $# = 0 ] || exec "$@"
[ ! -d "$disk/cilium" ] || "${0%/*}/cilium.sh" "$disk/cilium"
touch /run/booted
containerd >> "$disk/../containerd-$name.log" 2>&1 &
# The kubelet exits until containerd is ready and kubeadm has written its files.
while sleep 0.5; do
  [ -f /var/lib/kubelet/config.yaml ] && [ -f /var/lib/kubelet/kubeadm-flags.env ] || continue
  . /var/lib/kubelet/kubeadm-flags.env
  kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf \
    --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf $KUBELET_KUBEADM_ARGS || true
done
