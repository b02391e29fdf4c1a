export interface LabelRequirement {
  readonly key: string;
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist";
  readonly values: readonly string[];
}

/** All requirements must be met. An empty selector selects everything (metav1.LabelSelector, with matchLabels as `In`). */
export type LabelSelector = readonly LabelRequirement[];

export type Labels = Readonly<Record<string, string>>;

export function isSelected(labels: Labels, selector: LabelSelector): boolean {
  return selector.every((requirement) => isMet(labels, requirement));
}

/** A metav1.LabelSelector as it stands in an object. */
export interface SelectorObject {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly Expression[];
}

type Expression = Omit<LabelRequirement, "values"> & { readonly values?: readonly string[] };

/** An empty selector matches everything. */
export function matchesSelector(labels: Labels = {}, selector: SelectorObject): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector;
  const hasLabels = Object.entries(matchLabels).every(([key, value]) => labels[key] === value);
  return hasLabels && matchExpressions.every((expression) => isMet(labels, expression));
}

function isMet(labels: Labels, { key, operator, values = [] }: Expression): boolean {
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  switch (operator) {
    case "In":
      return value !== undefined && values.includes(value);
    case "NotIn":
      return value === undefined || !values.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
  }
}

/** @returns the syntax of `kubectl --selector`: `tier in (a,b),!legacy` */
export function selectorText(selector: LabelSelector): string {
  return selector.map(requirementText).join(",");
}

function requirementText({ key, operator, values }: LabelRequirement): string {
  switch (operator) {
    case "In":
      return values.length === 1 ? `${key}=${values[0]}` : `${key} in (${values.join(",")})`;
    case "NotIn":
      return values.length === 1 ? `${key}!=${values[0]}` : `${key} notin (${values.join(",")})`;
    case "Exists":
      return key;
    case "DoesNotExist":
      return `!${key}`;
  }
}
