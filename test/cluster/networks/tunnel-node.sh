#!/bin/sh
# Usage: tunnel-node.sh PACKAGES
#
# Process 1 of the namespaces in which a test configures a node's tunnel. It adds the unpacked Debian packages to /usr, and keeps
# all changes of /etc and /run in memory. When it ends, wireguard-go ends too.
set -eu
if [ $$ != 1 ] || [ "$(readlink /proc/self/ns/net)" = "$HOST_NETWORK" ]; then
  echo "tunnel-node.sh must be process 1 of new namespaces, and outside of the machine's network" >&2
  exit 2
fi
mount --make-rprivate /
mount -t tmpfs tmpfs /run
mkdir /run/etc /run/work /run/bin
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work overlay /etc
[ ! -d "$1/usr" ] || mount -t overlay -o "lowerdir=$1/usr:/usr" overlay /usr
mkdir -p /etc/wireguard /etc/systemd/system
# No systemd runs here. This stand-in records the units that are enabled.
printf '#!/bin/sh\ncase $1 in enable) shift; echo "$@" ;; disable) ;; *) exit 1 ;; esac > /run/enabled-units\n' > /run/bin/systemctl
chmod +x /run/bin/systemctl
# wg-quick starts wireguard-go if the kernel has no WireGuard. Debian 12 installs that program under another name.
[ ! -x /usr/bin/wireguard ] || ln -s /usr/bin/wireguard /run/bin/wireguard-go
# Its package of ping has the program outside of /usr.
[ ! -x "$1/bin/ping" ] || ln -s "$1/bin/ping" /run/bin/ping
touch /run/tunnel-node-ready
exec sleep infinity
