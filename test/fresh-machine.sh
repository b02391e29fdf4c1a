#!/usr/bin/env bash
# Runs a command after `npm ci` as a new user would: in a copy of the last commit whose path has a space, without root,
# kubectl and dig, and with the Node.js and npm that the options name. The script itself needs root, to become that user.
set -euo pipefail
usage='Usage: test/fresh-machine.sh [--node 26] [--npm 11] [--archive] [--ignore-scripts] [--no-ipv6] COMMAND...

  --archive         use an archive without the Git history, instead of a clone
  --ignore-scripts  set ignore-scripts=true for npm
  --no-ipv6         run the command in a network namespace that has only 127.0.0.1'

node=26 npm=11 is_archive=false ignores_scripts=false
network=()
while [[ ${1:---help} = --* ]]; do
  case "${1:-}" in
    --node) node=$2 && shift ;;
    --npm) npm=$2 && shift ;;
    --archive) is_archive=true ;;
    --ignore-scripts) ignores_scripts=true ;;
    --no-ipv6) network=(unshare --net sh -ec 'ip link set lo up; ip -6 address flush dev lo; exec "$@"' sh) ;;
    *) echo "$usage" >&2 && exit 2 ;;
  esac
  shift
done

cd "$(dirname "$0")/.."
home=$(mktemp -d /tmp/causeway-user-XXXXXX)
trap 'rm -rf "$home"' EXIT
copy="$home/my projects/causeway"
mkdir -p "$copy"
if $is_archive; then git archive HEAD | tar -x -C "$copy"; else git clone --quiet --no-hardlinks . "$copy"; fi

npm install --silent --prefix "$home/tools" --no-audit --no-fund "node-linux-$(node --print process.arch)@$node" "npm@$npm"
printf '%s\n' "registry=$(npm config get registry)" "ignore-scripts=$ignores_scripts" update-notifier=false > "$home/.npmrc"
for program in kubectl dig; do ln -s /bin/false "$home/tools/node_modules/.bin/$program"; done
chown -R nobody: "$home"

as_user=(setpriv --reuid nobody --regid nogroup --clear-groups env --ignore-environment
  "HOME=$home" "PATH=$home/tools/node_modules/.bin:/usr/bin:/bin")
for name in FAIL_ON_SKIP NODE_EXTRA_CA_CERTS HTTPS_PROXY NO_PROXY; do
  [ -z "${!name:-}" ] || as_user+=("$name=${!name}")
done

cd "$copy"
"${as_user[@]}" sh -ec 'echo "Node.js $(node --version), npm $(npm --version), user $(id -un), in $PWD"; npm ci --no-audit --no-fund'
"${network[@]}" "${as_user[@]}" "$@"
