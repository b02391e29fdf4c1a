import { homedir } from "node:os";
import { fileURLToPath } from "node:url";

/** A home folder with a kuberc, for Causeway's commands. kubectl 1.34 ignores a path in the variable KUBERC. */
export const KUBERC_HOME = fileURLToPath(new URL("home", import.meta.url));

/** Variables for a shell, in which only Causeway's commands then get that kuberc. Its own calls of kubectl would not work under it. */
export const KUBERC_IN_SHELL = {
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(
    `if (process.argv[1]?.endsWith("cli/main.ts")) (await import(${JSON.stringify(import.meta.url)})).useKuberc()`,
  )}`,
};

/** Makes {@link KUBERC_HOME} the home folder of this process, unless kubectl needs the present one for its kubeconfig. */
export function useKuberc(): Disposable | undefined {
  if (process.env.KUBECONFIG === undefined) return undefined;
  const HOME = homedir();
  process.env.KUBECACHEDIR ??= `${HOME}/.kube/cache`;
  process.env.HOME = KUBERC_HOME;
  return { [Symbol.dispose]: () => void Object.assign(process.env, { HOME }) };
}
