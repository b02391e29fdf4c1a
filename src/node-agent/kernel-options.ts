/** Explains why the agent cannot start. For a missing option, the kernel reports only errors such as "No such file or directory". */
import { ProgramError } from "./programs.ts";
import { runBatch } from "./reset-table.ts";
import { addTrialRule } from "./rules.ts";

interface KernelOption {
  readonly name: string;
  readonly module: string;
}

/** Each option has a rule that needs only it and the earlier ones. */
const NFT_OPTIONS: readonly (KernelOption & { readonly rule: string })[] = [
  { name: "CONFIG_NF_TABLES_INET", module: "nf_tables", rule: "accept" },
  { name: "CONFIG_NFT_CT", module: "nft_ct", rule: "ct direction original" },
  { name: "CONFIG_NFT_REJECT_INET", module: "nft_reject_inet", rule: "reject with tcp reset" },
  { name: "CONFIG_NFT_COUNTER", module: "nft_counter", rule: "counter" },
];
const CONNTRACK_OPTION: KernelOption = { name: "CONFIG_NF_CT_NETLINK", module: "nf_conntrack_netlink" };
/** The pod lacks a right, or the image lacks the program. */
const OTHER_CAUSES = /not permitted|Permission denied|must be root|spawn \w+ E[A-Z]+/;

/** Throws the error of `nft` again, with the first option whose rule the kernel refuses. */
export async function explainNftError(error: unknown): Promise<never> {
  for (const option of NFT_OPTIONS)
    await runBatch([addTrialRule(option.rule)], "--check").catch(() => throwWithOption(error, option));
  throw error;
}

export function explainConntrackError(error: unknown): never {
  throwWithOption(error, CONNTRACK_OPTION);
}

function throwWithOption(error: unknown, { name, module }: KernelOption): never {
  if (!(error instanceof ProgramError) || OTHER_CAUSES.test(error.message)) throw error;
  throw new ProgramError(
    `the kernel probably lacks ${name}, or may not load the module ${module}: ${error.message}`,
  );
}
