import assert from "node:assert/strict";
import { test } from "node:test";
import type { GrantEntry } from "../../src/config/setting-types.ts";
import type { Grants } from "../../src/model/member.ts";
import { parseServiceName, type ServiceName } from "../../src/model/names.ts";
import { AddressRanges } from "../../src/model/network/ranges.ts";
import { Translations } from "../../src/model/network/translation.ts";
import type { ServiceExportState } from "../../src/model/record.ts";
import { ImportGrants, isGranted } from "../../src/trust/import-grants.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST } from "../resolve/builders.ts";

const OWN_RANGES = {
  Services: new AddressRanges(["10.96.0.0/16"]),
  pods: new AddressRanges(["10.10.0.0/16"]),
};

/** Creates the grants of cluster east, and collects the refusals that they report. */
function grantsOf(
  configured: readonly GrantEntry[] = [],
  memberGrants: () => Grants | undefined = () => undefined,
) {
  const refused: string[] = [];
  const grants = new ImportGrants({
    self: EAST,
    ownNamespace: "causeway-system",
    configured,
    memberGrantsOf: (cluster) => (cluster === WEST ? memberGrants() : undefined),
    localOwnerOf: (endpoint) => Object.entries(OWN_RANGES).find(([, ranges]) => ranges.has(endpoint))?.[0],
    refused: (cluster, reason, message) => refused.push(`${cluster} ${reason} ${message}`),
    defaultMaxServices: () => 1_000,
    isImported: () => false,
    namespaceExists: (namespace) => !namespace.startsWith("missing"),
    isServedOutside: (namespace) => namespace === "missing-but-public",
  });
  return { grants, refused };
}

function exported(
  service: string,
  addresses: readonly string[] = ["10.20.0.1"],
  seq = 1n,
): ServiceExportState {
  const state = makeState(
    WEST,
    { service: parseServiceName(service) },
    addresses.map((address) => makeEndpoint(address)),
  );
  return { ...state, version: { epoch: 1n, seq } };
}

function admits(grants: ImportGrants, state: ServiceExportState): boolean {
  return grants.admit(state.record.service, [state]).length === 1;
}

const NAMESPACES: readonly {
  readonly when: string;
  readonly configured?: readonly GrantEntry[];
  readonly memberGrants?: Grants;
  readonly granted: readonly string[];
  readonly denied: readonly string[];
}[] = [
  {
    when: "nothing is configured",
    granted: ["shop", "default", "kubernetes", "open"],
    denied: ["kube-system", "kube-public", "openshift", "openshift-dns", "causeway-system"],
  },
  {
    when: "the ClusterSetMember lists some",
    memberGrants: { namespaces: ["shop", "team-*", "kube-system"] },
    granted: ["shop", "team-a", "kube-system"],
    denied: ["shops", "team", "kube-public", "causeway-system"],
  },
  {
    when: "the ClusterSetMember lists all",
    memberGrants: { namespaces: ["*", "kube-*"] },
    granted: ["shop"],
    denied: ["kube-system", "causeway-system"],
  },
  {
    when: "the ClusterSetMember lists none",
    memberGrants: { namespaces: [] },
    granted: [],
    denied: ["shop"],
  },
  {
    when: "the configuration has an entry for the cluster and one for all",
    configured: [
      { clusters: ["*"], namespaces: ["shop"] },
      { clusters: [NORTH], namespaces: ["*"] },
      { clusters: [WEST], namespaces: ["db"] },
    ],
    granted: ["db"],
    denied: ["shop"],
  },
  {
    when: "the ClusterSetMember differs from the configuration",
    configured: [{ clusters: [WEST], namespaces: ["db"] }],
    memberGrants: { namespaces: ["shop"] },
    granted: ["shop"],
    denied: ["db"],
  },
  {
    when: "the ClusterSetMember grants only addresses",
    configured: [{ clusters: ["*"], namespaces: ["db"] }],
    memberGrants: { addresses: ["10.0.0.0/8"] },
    granted: ["db"],
    denied: ["shop"],
  },
];

for (const { when, configured, memberGrants, granted, denied } of NAMESPACES) {
  test(`ImportGrants.admit checks namespaces when ${when}`, () => {
    const { grants } = grantsOf(configured, () => memberGrants);
    for (const namespace of granted) assert.ok(admits(grants, exported(`${namespace}/cart`)), namespace);
    for (const namespace of denied) assert.ok(!admits(grants, exported(`${namespace}/cart`)), namespace);
    const all = [...granted, ...denied];
    assert.deepEqual(
      all.filter((namespace) => grants.isNamespaceGranted(WEST, namespace)),
      granted,
    );
    const listed = memberGrants?.namespaces;
    if (listed)
      assert.deepEqual(
        all.filter((namespace) => isGranted(listed, namespace, "causeway-system")),
        granted,
      );
  });
}

test("ImportGrants.admit removes invalid endpoint addresses", () => {
  const { grants, refused } = grantsOf([
    { clusters: ["*"], addresses: ["10.0.0.0/8", "fd00::/8", "169.254.0.0/16"] },
  ]);
  const good = ["10.20.0.1", "fd00::1"];
  const bad = [
    "0.0.0.0",
    "127.0.0.1",
    "169.254.169.254",
    "224.0.0.1",
    "255.255.255.255",
    "10.96.0.10",
    "192.0.2.1",
  ];
  const badIpv6 = ["::", "::1", "::ffff:7f00:1", "::ffff:a14:1", "fe80::1", "ff02::1", "2001:db8::1"];
  const [admitted] = grants.admit(CART, [exported(CART, [...good, ...bad, ...badIpv6])]);
  assert.deepEqual(
    admitted?.endpoints.map(({ address }) => address),
    good,
  );
  assert.equal(admitted.refused?.count, 14);
  assert.match(
    refused.join("\n"),
    /^west AddressNotGranted 14 endpoints are not imported, such as shop\/cart, 0\.0\.0\.0: /,
  );
});

for (const { address, because } of [
  { address: "127.0.0.1", because: /cannot be an endpoint/ },
  { address: "10.96.0.1", because: /this cluster's own Services/ },
  { address: "192.0.2.1", because: /outside the granted ranges/ },
]) {
  test(`ImportGrants.withheldOf gives the reason for ${address}`, () => {
    const { grants } = grantsOf([{ clusters: [WEST], addresses: ["10.0.0.0/8", "127.0.0.0/8"] }]);
    grants.admit(CART, [exported(CART, [address])]);
    assert.match(grants.withheldOf(WEST)[0]?.message ?? "", because);
  });
}

test("ImportGrants.admit accepts all exports of this cluster itself", () => {
  const { grants } = grantsOf([{ clusters: ["*"], namespaces: [], addresses: [] }]);
  const own = { ...exported("kube-system/dns"), cluster: EAST };
  assert.deepEqual(grants.admit(own.record.service, [own]), [own]);
});

test("ImportGrants reports a refusal once for each version of an export", () => {
  const { grants, refused } = grantsOf();
  for (const seq of [1n, 1n, 2n, 2n]) grants.admit(dns, [exported(dns, [], seq)]);
  assert.equal(refused.length, 2);
  assert.match(
    refused[0]!,
    /^west NamespaceNotGranted 1 service is not imported: kube-system\/dns: namespace kube-system/,
  );
});

test("ImportGrants.withheldOf lists a refused export until it is granted or withdrawn", () => {
  let memberGrants: Grants | undefined;
  const { grants } = grantsOf([], () => memberGrants);
  const others = makeState(NORTH, { service: dns });
  assert.deepEqual(grants.admit(dns, [exported(dns), others]), []);
  assert.deepEqual(
    [WEST, NORTH, EAST].map((cluster) =>
      grants.withheldOf(cluster).map(({ reason, count }) => `${reason} ${count}`),
    ),
    [["NamespaceNotGranted 1"], ["NamespaceNotGranted 1"], []],
  );
  memberGrants = { namespaces: ["kube-system"] };
  grants.changed();
  assert.equal(grants.admit(dns, [exported(dns), others]).length, 1);
  assert.deepEqual(grants.withheldOf(WEST), []);
  grants.admit(dns, []);
  assert.deepEqual(grants.withheldOf(NORTH), []);
});

const dns: ServiceName = parseServiceName("kube-system/dns");

test("ImportGrants.withheldOf lists the refusals apart whose namespace is missing here, and not served outside", () => {
  const { grants, refused } = grantsOf([], () => ({ namespaces: [] }));
  for (const service of ["missing/a", "missing/b", "shop/cart", "missing-but-public/web"])
    assert.equal(admits(grants, exported(service)), false);
  assert.deepEqual(
    grants
      .withheldOf(WEST)
      .map(({ reason, count, isUnused, message }) => [
        reason,
        count,
        isUnused,
        /\S+\/\w+/.exec(message)?.[0],
      ]),
    [
      ["NamespaceNotGranted", 2, undefined, "shop/cart"],
      ["NamespaceNotGranted", 2, true, "missing/a"],
    ],
  );
  assert.equal(refused.length, 4);
  assert.deepEqual(
    [CART, parseServiceName("shop/other")].map((each) => grants.notGrantedFrom(each)),
    [[WEST], []],
  );
});

test("ImportGrants.excludedFrom lists clusters whose export is refused", () => {
  const { grants } = grantsOf([], () => ({ namespaces: ["other"] }));
  assert.ok(!admits(grants, exported("shop/cart")));
  const [excluded, ...more] = grants.excludedFrom(CART);
  assert.deepEqual([excluded?.cluster, more.length], [WEST, 0]);
  assert.match(excluded?.because ?? "", /namespace shop is not granted/);
  assert.deepEqual(grants.excludedFrom(parseServiceName("other/cart")), []);
});

/** Grants of east, which reaches the pods of west at 10.101.0.0/16, and those of north at 10.102.0.0/16. */
function translatingGrants(addresses?: readonly string[]): ImportGrants {
  const { grants } = grantsOf([], () => addresses && { addresses });
  const entries = new Map([
    [WEST, [{ from: "10.42.0.0/16", to: "10.101.0.0/16" }]],
    [NORTH, [{ from: "10.42.0.0/16", to: "10.102.0.0/16" }]],
  ]);
  grants.translations = new Translations(entries, []);
  return grants;
}

function admittedAddresses(grants: ImportGrants, addresses: readonly string[]): readonly string[] {
  return grants.admit(CART, [exported(CART, addresses)])[0]!.endpoints.map(({ address }) => address);
}

test("ImportGrants translates endpoints, sorts them again, and applies grants.addresses to the result", () => {
  const published = ["10.42.1.5", "10.50.0.1"];
  assert.deepEqual(admittedAddresses(translatingGrants(), published), ["10.50.0.1", "10.101.1.5"]);
  assert.deepEqual(admittedAddresses(translatingGrants(["10.101.0.0/16"]), published), ["10.101.1.5"]);
  assert.deepEqual(admittedAddresses(translatingGrants(["10.42.0.0/16"]), published), []);
});

test("threat: a member cannot export an address that leads to the translated pods of any member", () => {
  const grants = translatingGrants();
  assert.deepEqual(admittedAddresses(grants, ["10.42.1.5", "10.101.1.6", "10.102.1.7"]), ["10.101.1.5"]);
  assert.deepEqual(
    grants.withheldOf(WEST).map(({ reason, count }) => [reason, count]),
    [["PodRangesOverlap", 2]],
  );
  const whyRefused = (address: string) => grants.whyRefused(WEST, { family: "IPv4", address });
  assert.equal(whyRefused("10.101.1.5"), undefined);
  assert.match(whyRefused("10.102.1.5") ?? "", /leads to 10\.42\.0\.0\/16 of north/);
});

test("ImportGrants admits pods and translated ranges in 240.0.0.0/4", () => {
  const { grants } = grantsOf();
  grants.translations = new Translations(
    new Map([[WEST, [{ from: "10.42.0.0/16", to: "242.7.0.0/16" }]]]),
    [],
  );
  const [admitted] = grants.admit(CART, [exported(CART, ["10.42.0.5", "241.3.0.9"])]);
  assert.deepEqual(
    admitted?.endpoints.map(({ address }) => address),
    ["241.3.0.9", "242.7.0.5"],
  );
});

test("ImportGrants allows the local pod range only to this cluster, and reports an overlap first", () => {
  const { grants } = grantsOf([{ clusters: ["*"], addresses: [] }]);
  const why = (address: string, cluster = EAST) => grants.whyRefused(cluster, { family: "IPv4", address });
  assert.deepEqual([why("10.10.0.1"), why("192.0.2.1")], [undefined, undefined]);
  assert.match(why("10.96.0.1")!, /own Services/);
  assert.match(why("10.10.0.1", WEST)!, /in a pod range of this cluster/);
  grants.admit(CART, [exported(CART, ["10.1.0.1", "10.10.0.1", "10.10.0.2"])]);
  assert.match(
    JSON.stringify(grants.withheldOf(WEST)),
    /PodRangesOverlap.*3 endpoints .* 10\.10\.0\.1: it is in/,
  );
  assert.deepEqual([...grants.excludedFrom(CART), ...grants.refusedServices()], []);
});

test("ImportGrants applies maxServices, and lists the exports that it refuses as a whole", () => {
  let maxServices: number | undefined;
  const { grants, refused } = grantsOf([{ clusters: [WEST], maxServices: 1 }], () =>
    maxServices ? { maxServices } : {},
  );
  const cart = exported(CART);
  assert.equal(grants.admit(CART, [cart])[0], cart);
  assert.equal(grants.noticesOf(WEST).length, 1);
  for (const service of ["shop/more", dns, "kube-system/more", CART]) admits(grants, exported(service));
  assert.match(refused[0]!, /^west TooManyServices /);
  assert.deepEqual(
    Array.from(grants.refusedServices(), ({ service, reason }) => `${service} ${reason}`),
    [
      "kube-system/dns NamespaceNotGranted",
      "kube-system/more NamespaceNotGranted",
      "shop/more TooManyServices",
    ],
  );
  maxServices = 2;
  assert.deepEqual(grants.takeFreed(), []);
  grants.changed();
  assert.deepEqual(grants.takeFreed(), ["shop/more"]);
});

test("ImportGrants reports a refusal again for another epoch or address, but not for another exporter", () => {
  const { grants, refused } = grantsOf();
  const north = makeState(NORTH);
  const restored = (address: string) => makeState(WEST, {}, [makeEndpoint(address)]);
  const inEpoch = (epoch: bigint) => ({ ...restored("::1"), version: { epoch, seq: 1n } });
  const counts = [restored("::"), restored("::"), restored("::1"), inEpoch(1n), inEpoch(2n)].map((state) => {
    grants.admit(CART, [state, north]);
    return refused.length;
  });
  assert.deepEqual(counts, [1, 1, 2, 3, 4]);
  grants.admit(CART, [north]);
  assert.deepEqual(grants.withheldOf(WEST), []);
});
