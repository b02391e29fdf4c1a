import { unknownNameText } from "../../config/suggest.ts";
import { usageError } from "../../setup/usage-error.ts";
import { listText } from "../../text/printable.ts";

const MAX_LISTED = 20;

export function isPattern(item: string | undefined): boolean {
  return item?.includes("*") === true;
}

/** Users often write the id of a cluster, which is only a part of the long name of its context. */
export function unknownContextText(written: string, known: readonly string[]): string {
  if (isPattern(written)) return `No context is called ${written}: a pattern needs --contexts, not --context`;
  const containing = known.filter((context) => context.includes(written));
  return containing.length === 1
    ? `No context is called ${written}: did you mean ${containing[0]}?`
    : unknownNameText("context", written, known);
}

/**
 * Replaces each pattern by the contexts that it matches. Unlike in a shell, `*` also matches `/` and `:`, which the contexts of
 * EKS and OpenShift contain. An item that is the name of a context is no pattern.
 * @param known the contexts of the kubeconfig
 * @throws DaemonError CONFIG_INVALID if a pattern matches no context
 */
export function expandContexts(items: readonly string[], known: readonly string[]): readonly string[] {
  const contexts = items.flatMap((item) => {
    if (!isPattern(item) || known.includes(item)) return item;
    const parts = item.split(/\*+/).map((part) => RegExp.escape(part));
    const pattern = new RegExp(`^${parts.join(".*")}$`, "s");
    const matches = known.filter((context) => pattern.test(context));
    if (matches.length > 0) return matches;
    throw usageError(
      `No context matches ${item}; the kubeconfig has ${listText(known, MAX_LISTED) || "none"}`,
    );
  });
  return [...new Set(contexts)];
}
