const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const SUBDOMAIN_MAX_LENGTH = 253;

/** Checks a key of a label or annotation: `[<DNS subdomain>/]<name>` (kubernetes/apimachinery, IsQualifiedName). */
export function isQualifiedName(text: string): boolean {
  const slash = text.indexOf("/");
  if (slash < 0) return NAME.test(text);
  return isDnsSubdomain(text.slice(0, slash)) && NAME.test(text.slice(slash + 1));
}

/** Checks the name of an object such as a ServiceAccount (kubernetes/apimachinery, IsDNS1123Subdomain). */
export function isDnsSubdomain(text: string): boolean {
  return text.length <= SUBDOMAIN_MAX_LENGTH && SUBDOMAIN.test(text);
}

/** Checks a label value, which can be empty (kubernetes/apimachinery, IsValidLabelValue). */
export function isLabelValue(text: string): boolean {
  return text === "" || NAME.test(text);
}
