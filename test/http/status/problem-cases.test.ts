import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatus } from "../../../src/http/status/status.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { StatusFacts } from "../../../src/problems/facts.ts";
import { exporter, facts, imported, member, NOW_MS } from "../facts.ts";

const FAILING_ZONE = { zone: "clusterset.local", servers: ["10.96.0.10:53"], reason: "no reply" };
const base = facts();
const problemCases: readonly {
  readonly what: string;
  readonly given: Partial<StatusFacts>;
  readonly found: string;
}[] = [
  {
    what: "a silent peer",
    given: { members: [member("west", { verdict: "unreachable" })] },
    found: "PeerSilent west",
  },
  {
    what: "a peer that lags",
    given: { members: [member("west", { lagMs: 31_000 })] },
    found: "PeerLags west",
  },
  {
    what: "a peer that lags because it refuses this cluster's changes",
    given: { members: [member("west", { lagMs: 31_000, changesRefused: "Cluster west refuses" })] },
    found: "ChangesRefused west",
  },
  {
    what: "a peer that has not connected since the start",
    given: {
      members: [
        member("west", {
          verdict: "unknown",
          dialProblem: { address: "west.example:7300", message: "refused", atMs: NOW_MS },
        }),
      ],
    },
    found: "PeerNotConnected west",
  },
  {
    what: "a peer whose first connection attempt has no result yet",
    given: { members: [member("west", { verdict: "unknown" })] },
    found: "PeerNotConnected west",
  },
  {
    what: "a zone that the cluster's DNS does not forward",
    given: { dns: { ...facts().dns, forwarding: [{ ...FAILING_ZONE, state: "broken" }] } },
    found: "ClusterDnsNotForwarding clusterset.local",
  },
  {
    what: "a zone that the cluster's DNS does not forward yet",
    given: { dns: { ...facts().dns, forwarding: [{ ...FAILING_ZONE, state: "unverified" }] } },
    found: "ClusterDnsNotVerified clusterset.local",
  },
  {
    what: "an unknown cluster in the default failover policy",
    given: {
      defaultPolicyWarnings: [
        { reason: "UnknownCluster", message: "No member of the clusterset is called wset" },
      ],
    },
    found: "UnknownCluster failover.default",
  },
  {
    what: "a configured address that does not answer",
    given: {
      seeds: [
        {
          address: "west.example:7300",
          problem: { address: "west.example:7300", message: "ECONNREFUSED", atMs: NOW_MS },
        },
      ],
    },
    found: "PeerNotFound west.example:7300",
  },
  {
    what: "the last refusal of a peer",
    given: {
      members: [
        member("west", {
          lastRefusal: { reason: "WrongCluster", message: "speaks for north", atMs: NOW_MS - 60_000 },
        }),
      ],
    },
    found: "WrongCluster west",
  },
  {
    what: "a cluster close to its limit of services",
    given: { members: [member("west", { notices: [{ reason: "NearServiceLimit", message: "9 of 10" }] })] },
    found: "NearServiceLimit west",
  },
  {
    what: "a refused connection of an unverified cluster",
    given: {
      strangers: {
        refused: 1,
        last: { reason: "UntrustedAuthority", message: "of another CA", atMs: NOW_MS },
      },
    },
    found: "UntrustedAuthority unverified cluster",
  },
  {
    what: "omitted DNS records",
    given: {
      dns: { ...base.dns, omissions: [{ service: "shop/large", recordCount: 200, isTableFull: false }] },
    },
    found: "DnsRecordsOmitted shop/large",
  },
  {
    what: "an API that does not answer",
    given: { api: { ...base.api, available: false, lastError: "ECONNREFUSED" } },
    found: "ApiUnavailable east",
  },
  { what: "isolation", given: { self: { ...base.self, isolated: true } }, found: "Isolated east" },
  {
    what: "a certificate that expires within a day",
    given: { self: { ...base.self, certificateNotAfterMs: NOW_MS + 3_600_000 } },
    found: "CertificateExpires east",
  },
  {
    what: "certificate files that cannot be used",
    given: { self: { ...base.self, certificateProblems: ["key and certificate do not fit together"] } },
    found: "CertificateProblem east",
  },
  {
    what: "DNS before the first lists",
    given: { dns: { ...base.dns, synced: false } },
    found: "Starting east",
  },
  {
    what: "a start that has taken over five minutes",
    given: { dns: { ...base.dns, synced: false }, self: { ...base.self, startedAtMs: NOW_MS - 301_000 } },
    found: "DnsNotSynced east",
  },
  {
    what: "a failed DNS self-check",
    given: { dns: { ...base.dns, selfCheck: { ok: false, message: "no answer over TCP" } } },
    found: "DnsSelfCheckFailed east",
  },
  {
    what: "a kind that the API lacks",
    given: {
      api: {
        ...base.api,
        kinds: [
          {
            kind: "serviceexports",
            state: "absent",
            optional: false,
            objects: 0,
            version: "v1beta1",
            restarts: 0,
          },
        ],
      },
    },
    found: "KindAbsent serviceexports",
  },
  {
    what: "a kind without a complete list",
    given: {
      api: {
        ...base.api,
        kinds: [
          { kind: "services", state: "unknown", optional: false, objects: 0, version: "v1", restarts: 0 },
        ],
      },
    },
    found: "KindUnknown services",
  },
  {
    what: "an optional kind that may not be listed",
    given: {
      api: {
        ...base.api,
        kinds: [
          {
            kind: "failoverpolicies",
            state: "forbidden",
            optional: true,
            objects: 0,
            version: "v1alpha1",
            restarts: 3,
          },
        ],
      },
    },
    found: "KindForbidden failoverpolicies",
  },
  {
    what: "a kind that may be listed but not watched",
    given: {
      api: {
        ...base.api,
        kinds: [
          {
            kind: "services",
            state: "synced",
            optional: false,
            objects: 3,
            version: "v1",
            restarts: 9,
            problem: "HTTP 403: no",
          },
        ],
      },
    },
    found: "KindNotWatched services",
  },
  {
    what: "an API that does not answer as one problem for all kinds",
    given: {
      api: {
        ...base.api,
        available: false,
        kinds: [
          { kind: "services", state: "unknown", optional: false, objects: 0, version: "v1", restarts: 0 },
        ],
      },
    },
    found: "ApiUnavailable east",
  },
  {
    what: "a missing leader",
    given: {
      self: {
        ...base.self,
        replica: { name: "a", cause: "The Lease cannot be had: no right", sinceMs: 0, siblings: [] },
      },
    },
    found: "NoSequencer east",
  },
  {
    what: "a missing leader in the first seconds of an outage of the API",
    given: {
      self: { ...base.self, replica: { name: "a", cause: "No response", sinceMs: 0, siblings: [] } },
      api: { ...base.api, available: false, downSeconds: 2 },
    },
    found: "NoSequencer east",
  },
  {
    what: "a failed epoch claim",
    given: { self: { ...base.self, numberingProblem: "the kind is not installed" } },
    found: "NotNumbered east",
  },
  {
    what: "lost revocations",
    given: { self: { ...base.self, memberPoliciesLost: true } },
    found: "RevocationsLost east",
  },
  {
    what: "a cluster id that other clusters refuse",
    given: {
      members: [
        member("east", {
          self: true,
          latestRefusals: new Map([
            ["DuplicateClusterId", { reason: "DuplicateClusterId", message: "taken", atMs: NOW_MS - 1 }],
          ]),
        }),
      ],
    },
    found: "DuplicateClusterId east",
  },
  {
    what: "an invalid export",
    given: {
      exports: [
        {
          service: parseServiceName("shop/cart"),
          valid: false,
          conflict: false,
          held: false,
          reason: "NoService",
          message: "no Service shop/cart",
          published: false,
          ackedBy: 0,
          peers: 1,
        },
      ],
    },
    found: "NoService shop/cart",
  },
  {
    what: "an export whose ServiceExport was deleted with its CRD",
    given: {
      exports: [
        {
          service: parseServiceName("shop/cart"),
          valid: true,
          conflict: false,
          held: true,
          reason: "",
          message: "",
          published: true,
          ackedBy: 1,
          peers: 1,
        },
      ],
    },
    found: "ExportHeld shop/cart",
  },
  {
    what: "objects that were deleted with their CRD",
    given: {
      api: { ...base.api, kinds: [{ ...base.api.kinds[0]!, kind: "policies", held: { count: 2 } }] },
    },
    found: "ObjectsHeld policies",
  },
  {
    what: "a FailoverPolicy with a misspelt cluster",
    given: {
      policies: {
        inEffect: 1,
        idle: 0,
        warnings: [{ policy: "shop/cart", reason: "UnknownCluster", message: "wset" }],
      },
    },
    found: "UnknownCluster FailoverPolicy shop/cart",
  },
  {
    what: "a missing namespace",
    given: { imports: [{ imported: imported("shop/cart", { namespaceExists: false }) }] },
    found: "NamespaceMissing shop/cart",
  },
  {
    what: "an import without a ready endpoint",
    given: { imports: [{ imported: imported("shop/cart", { clusters: [exporter("west")] }) }] },
    found: "NothingReady shop/cart",
  },
  {
    what: "an import that the API server rejects",
    given: { imports: [{ imported: imported("shop/cart"), refusal: "exceeded quota" }] },
    found: "ImportRefused shop/cart",
  },
  {
    what: "an import whose IP families this cluster lacks",
    given: {
      imports: [
        {
          imported: imported("shop/cart", {
            problem: { reason: "IPFamilyNotSupported", message: "IPv6 only" },
          }),
        },
      ],
    },
    found: "IPFamilyNotSupported shop/cart",
  },
];

for (const { what, given, found } of problemCases) {
  test(`buildStatus reports ${what}`, () => {
    const { problems } = buildStatus(facts(given));
    assert.deepEqual(
      problems.map(({ code, object }) => `${code} ${object}`),
      [found],
    );
  });
}

test("buildStatus reports no address of a member that has answered at another one", () => {
  const addresses = ["203.0.113.7:7300", "10.0.0.7:7300"] as const;
  const west = member("west", { addresses });
  const failing = (address: string) => ({ address, problem: { address, message: "timeout", atMs: NOW_MS } });
  const seeds = [
    { address: addresses[0], cluster: west.cluster },
    failing(addresses[1]),
    failing("typo:7300"),
  ];
  assert.deepEqual(
    buildStatus(facts({ members: [west], seeds })).problems.map(({ code, object }) => `${code} ${object}`),
    ["PeerNotFound typo:7300"],
  );
});
