import { matchesSelector, type SelectorObject } from "../../model/selector.ts";
import { badRequest } from "./errors.ts";
import type { Json, JsonObject, KubeObject } from "./objects.ts";
import { isObject } from "./schema/schema.ts";
import type { Selection } from "./storage.ts";

type Requirement = NonNullable<SelectorObject["matchExpressions"]>[number];

const TERM =
  /^\s*(?:!\s*(?<absent>[\w./-]+)|(?<key>[\w./-]+)\s*(?:(?<op>==?|!=)\s*(?<value>[\w.-]*)|(?<set>in|notin)\s*\((?<list>[^)]*)\))?)\s*(?:,|$)/;

/**
 * Compiles a label selector such as `app=web,tier in (front, back),!legacy` and a field selector such as `spec.nodeName!=n1`.
 * @throws StatusError BadRequest for an invalid selector
 */
export function matcherOf({ labelSelector, fieldSelector }: Selection): (object: KubeObject) => boolean {
  if (!labelSelector && !fieldSelector) return () => true;
  const matchExpressions = parseLabelSelector(labelSelector ?? "");
  const terms = parseFieldSelector(fieldSelector ?? "");
  return (object) =>
    matchesSelector(object.metadata.labels, { matchExpressions }) &&
    terms.every(({ path, value, isEqual }) => (textOf(valueAt(object, path)) === value) === isEqual);
}

function parseLabelSelector(text: string): readonly Requirement[] {
  const requirements: Requirement[] = [];
  for (let rest = text; rest.trim() !== "";) {
    const term = TERM.exec(rest);
    if (!term?.groups) throw badRequest(`unable to parse requirement: ${rest.trim()}`);
    requirements.push(requirementOf(term.groups));
    rest = rest.slice(term[0].length);
  }
  return requirements;
}

function requirementOf(groups: Readonly<Record<string, string | undefined>>): Requirement {
  const { absent, key = "", op, value = "", set, list = "" } = groups;
  if (absent !== undefined) return { key: absent, operator: "DoesNotExist" };
  if (set !== undefined)
    return {
      key,
      operator: set === "in" ? "In" : "NotIn",
      values: list.split(",").map((part) => part.trim()),
    };
  if (op === undefined) return { key, operator: "Exists" };
  return { key, operator: op === "!=" ? "NotIn" : "In", values: [value] };
}

/** A LabelSelector object as text: `app=web,tier in (a,b)`. */
export function labelSelectorText({ matchLabels = {}, matchExpressions = [] }: SelectorObject): string {
  const equal = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`);
  const sets = matchExpressions.map(({ key, operator, values = [] }) => {
    if (operator === "Exists") return key;
    return operator === "DoesNotExist" ? `!${key}` : `${key} ${operator.toLowerCase()} (${values.join(",")})`;
  });
  return [...equal.sort(), ...sets].join(",");
}

function parseFieldSelector(text: string) {
  const terms = text.split(",").filter((term) => term !== "");
  return terms.map((term) => {
    const [, path = "", operator, value = ""] = /^\s*([^=!]+?)\s*(!=|==?)(.*)$/.exec(term) ?? [];
    if (operator === undefined) throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
    return { path, value, isEqual: operator !== "!=" };
  });
}

/** @param path such as `spec.nodeName` */
export function valueAt(object: KubeObject, path: string): Json | undefined {
  let value: Json | undefined = object as KubeObject & JsonObject;
  for (const step of path.split(".")) value = isObject(value) ? value[step] : undefined;
  return value;
}

function textOf(value: Json | undefined): string {
  if (value === undefined || value === null) return "";
  return typeof value === "string" ? value : JSON.stringify(value);
}
