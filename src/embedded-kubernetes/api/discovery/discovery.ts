import { rankOf } from "../kinds/custom.ts";
import { apiVersionOf, type KindDefinition, type KindVersion } from "../kinds/definition.ts";
import type { JsonObject } from "../objects.ts";
import type { Registry } from "../registry.ts";

const VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];
const SUBRESOURCE_VERBS = ["get", "patch", "update"];
const SCALE = { group: "autoscaling", version: "v1", kind: "Scale" };

/** Returns the discovery document for `/api`, `/apis` or a path below them; undefined for any other path. */
export function discover(path: string, registry: Registry): JsonObject | undefined {
  const [root, first, second, ...more] = path.split("/").filter((part) => part !== "");
  if (more.length > 0) return undefined;
  if (root === "api" && second === undefined)
    return first === undefined
      ? { kind: "APIVersions", versions: ["v1"] }
      : resourceList("", first, registry);
  if (root !== "apis") return undefined;
  if (first !== undefined && second !== undefined) return resourceList(first, second, registry);
  const groups = groupsOf(registry);
  if (first === undefined) return { kind: "APIGroupList", apiVersion: "v1", groups };
  const group = groups.find(({ name }) => name === first);
  return group && { kind: "APIGroup", apiVersion: "v1", ...group };
}

/** As in kube-apiserver, the groups of CRDs come last, sorted by name. kubectl gives a name without a group to the first that has it. */
function groupsOf(registry: Registry) {
  const sortKey = ({ custom, group }: KindDefinition): string => (custom === undefined ? "" : group);
  const kinds = [...registry.kinds()].sort((a, b) => sortKey(a).localeCompare(sortKey(b)));
  const versions = new Map<string, Set<string>>();
  for (const { group, versions: served } of kinds)
    for (const { name } of served) versions.set(group, (versions.get(group) ?? new Set()).add(name));
  versions.delete("");
  return [...versions].map(([name, names]) => {
    const sorted = [...names].sort((a, b) => rankOf(b) - rankOf(a));
    const all = sorted.map((version) => ({ groupVersion: `${name}/${version}`, version }));
    return { name, versions: all, preferredVersion: all[0] ?? null };
  });
}

function resourceList(group: string, version: string, registry: Registry): JsonObject | undefined {
  const resources = [...registry.kinds()]
    .filter((kind) => kind.group === group)
    .flatMap((kind) => {
      const served = kind.versions.find(({ name }) => name === version);
      return served ? resourcesOf(kind, served) : [];
    });
  if (resources.length === 0) return undefined;
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion: apiVersionOf(group, version), resources };
}

function resourcesOf(definition: KindDefinition, { hasStatus, scale }: KindVersion): readonly JsonObject[] {
  const { plural, singular, namespaced, kind, shortNames, categories } = definition;
  const subresource = { singularName: "", namespaced, verbs: SUBRESOURCE_VERBS };
  return [
    { name: plural, singularName: singular, namespaced, kind, verbs: VERBS, shortNames, categories },
    ...(hasStatus ? [{ ...subresource, name: `${plural}/status`, kind }] : []),
    ...(scale ? [{ ...subresource, name: `${plural}/scale`, ...SCALE }] : []),
  ];
}
