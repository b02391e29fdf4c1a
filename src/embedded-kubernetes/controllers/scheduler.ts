import { matchesSelector } from "../../model/selector.ts";
import type { Pod } from "../api/kinds/pod-types.ts";
import { NODES, PODS } from "../api/kinds/resources.ts";
import type { Node } from "../api/kinds/types.ts";
import { type Context, controllerOf, keyOf, parseKey, recordEvent } from "./context.ts";
import { isPodActive } from "./pods.ts";

/** Binds each pod to the node with the fewest pods of the same owner. A pod without a suitable node waits until the nodes change. */
export function startScheduler(context: Context): void {
  const { storage, queue, parts } = context;
  const enqueue = queue.register("scheduler", reconcile);
  const enqueueUnbound = ({ metadata, spec }: Pod) => {
    if (!spec.nodeName) enqueue(keyOf(metadata));
  };
  parts.use(storage.subscribe(PODS, ({ object }) => enqueueUnbound(object), { initial: true }));
  parts.use(storage.subscribe(NODES, () => storage.list(PODS).forEach(enqueueUnbound)));

  function reconcile(key: string): undefined {
    const pod = storage.get(PODS, parseKey(key));
    if (pod === undefined || pod.spec.nodeName || !isPodActive(pod)) return;
    const owner = controllerOf(pod)?.uid;
    const siblings = storage
      .list(PODS, { namespace: pod.metadata.namespace })
      .filter((other) => controllerOf(other)?.uid === owner);
    const countOn = ({ metadata }: Node) =>
      siblings.filter(({ spec }) => spec.nodeName === metadata.name).length;
    const [node] = storage
      .list(NODES)
      .filter(({ metadata, spec }) => {
        const isSelected = matchesSelector(metadata.labels, { matchLabels: pod.spec.nodeSelector ?? {} });
        return isSelected && !spec?.unschedulable;
      })
      .toSorted((a, b) => countOn(a) - countOn(b));
    if (!node) return;
    const { name } = node.metadata;
    storage.patch(PODS, pod.metadata, { spec: { nodeName: name } });
    recordEvent(context, pod, "default-scheduler", "Scheduled", `Successfully assigned ${key} to ${name}`);
  }
}
