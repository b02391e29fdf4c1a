import { shell, west } from "../kubelet/shop.ts";

/**
 * In mode nftables, the hourly full synchronization of kube-proxy can empty its map of ClusterIPs on these nodes, also without Causeway.
 * A restart in that mode has the same effect.
 */
export async function useIptablesInWest(): Promise<void> {
  await shell.run(
    `kubectl -n kube-system get configmap kube-proxy -o yaml | sed 's/mode: nftables/mode: iptables/' | kubectl replace -f -
    kubectl -n kube-system rollout restart daemonset/kube-proxy
    kubectl -n kube-system rollout status daemonset/kube-proxy`,
    west,
  );
}
