const REDACTED = "REDACTED";

/** Each pattern has one group: the text before the secret. */
const SECRET_PATTERNS: readonly RegExp[] = [
  /()-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z0-9 ]*PRIVATE KEY-----|$)/g,
  /(:\/\/)[^\s/"]+(?=@)/g,
  /(\b(?:Bearer|Basic)(?: |%20))[\w.~+/=-]{8,}/g,
  /()(?<![\w-])eyJ[\w-]+\.[\w-]+\.[\w-]+/g,
  /((?:password|token|api[-_]?key)\\?["']?[:=] ?\\?["']?)[^\s"'&\\]+/gi,
];

/** Only these annotations are kept. Those of other tools can contain secrets, for example in a copy of the whole object. */
const KEPT_ANNOTATION = /^(causeway\.dev|multicluster\.kubernetes\.io)\//;

/** Removes private keys, tokens and passwords that ended up in a log or a setting. */
export function redactText(text: string): string {
  return SECRET_PATTERNS.reduce((rest, pattern) => rest.replace(pattern, `$1${REDACTED}`), text);
}

/** Parses JSON, and removes the values of environment variables and of other tools' annotations. All texts are redacted. */
export function parseRedacted(json: string): unknown {
  return JSON.parse(json, (key, value: unknown) => {
    if (typeof value === "string") return redactText(value);
    if (key === "managedFields") return undefined;
    if (key === "env" && Array.isArray(value))
      return value.map((variable: object) =>
        "value" in variable ? { ...variable, value: REDACTED } : variable,
      );
    if (key === "annotations" && typeof value === "object" && value !== null)
      return Object.fromEntries(
        Object.entries(value).map(([name, text]) => [name, KEPT_ANNOTATION.test(name) ? text : REDACTED]),
      );
    return value;
  });
}
