import { X509Certificate } from "node:crypto";
import { readFileAtMost } from "../runtime/read-file.ts";
import { yamlText } from "../text/plain-scalar.ts";
import { decodeText } from "../text/text-file.ts";
import type { Config } from "./config.ts";

const MAX_CERTIFICATE_BYTES = 256 * 1_024;
const IDENTITY_URI =
  /URI:spiffe:\/\/(?<trustDomain>[^/]+)\/clusterset\/(?<clusterset>[^/]+)\/cluster\/(?<clusterId>[^,\s]+)/;

/**
 * Keeps the identity of a cluster that joined with an older version of the daemon. Older versions parsed the unquoted
 * `clusterId: 1.10` as the number 1.1. If the certificate names "1.1", the cluster joined with this id, and must keep it.
 * @param raw the values as they were written, by key
 */
export function keepJoinedIdentity(config: Config, raw: ReadonlyMap<string, unknown>): Config {
  const keys = ["trustDomain", "clusterset", "clusterId"] as const;
  const numbers = keys.flatMap((key) => {
    const text = yamlText(raw.get(key));
    return text === undefined || text === config[key] ? [] : [{ key, text }];
  });
  if (numbers.length === 0) return config;
  const certified = IDENTITY_URI.exec(readAlternativeNames(config.tls.certificateFile))?.groups;
  const kept = numbers
    .filter(({ key, text }) => certified?.[key] === text)
    .map(({ key, text }) => [key, text]);
  return { ...config, ...Object.fromEntries(kept) };
}

/** @returns "" if the file cannot be read. That error is reported elsewhere. */
function readAlternativeNames(certificateFile: string): string {
  try {
    return (
      new X509Certificate(decodeText(readFileAtMost(certificateFile, MAX_CERTIFICATE_BYTES)))
        .subjectAltName ?? ""
    );
  } catch {
    return "";
  }
}
