import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { parseClusterId } from "../../src/model/names.ts";
import * as peers from "../support/grpc-peer.ts";
import { LAST_RELEASE } from "./released.ts";
import { extractRelease, whyNoRelease } from "./source.ts";

test("a peer of the last release connects in both directions", { skip: whyNoRelease() }, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
  extractRelease(folder.path, LAST_RELEASE, ["proto", "test/support"]);
  const released = (await import(`${folder.path}/test/support/grpc-peer.ts`)) as typeof peers;
  const [ofEast, ofWest] = await Promise.all([createAuthority("east"), createAuthority("west")]);
  const trust = [
    { authority: ofEast, clusters: [parseClusterId("east")] },
    { authority: ofWest, clusters: [parseClusterId("west")] },
  ];
  await using east = await released.startPeer({ cluster: "east", authority: ofEast, trust });
  await using west = await peers.startPeer({ cluster: "west", authority: ofWest, trust });
  assert.equal((await east.dial({ address: west.address }).listener.opening).cluster, "west");
  assert.equal((await west.dial({ address: east.address }).listener.opening).cluster, "east");
});
