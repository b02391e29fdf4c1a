import assert from "node:assert/strict";
import { test } from "node:test";
import { HostChecks } from "../../../src/gossip/membership/host-checks.ts";
import type { Session } from "../../../src/gossip/session/session.ts";
import type { ReportKind, Reports } from "../../../src/wire/frames.ts";
import { NORTH, WEST } from "../test-core.ts";
import { PeerScene } from "./peer-scene.ts";

/** Adds the host checks, for which every report is valid. */
class CheckScene extends PeerScene {
  readonly steps: string[] = [];
  readonly reporters = { losses: new Set<string>(), failedHosts: new Set<string>() };
  neighbourCount = 1;
  readonly checks = new HostChecks(this.context, {
    membership: this.membership,
    sessions: { open: [{ rttMs: 600 }, {}] },
    wantedSessions: this.wantedSessions,
    probes: { probeEarly: () => this.steps.push("probe") },
    failureReports: {
      receive: (_: Session, { losses }: Reports) => losses,
      reportFailedHost: () => this.steps.push("report"),
      reportedLost: [NORTH, WEST],
      reportersOf: (_: string, kind: ReportKind) => this.reporters[kind],
      areEnough: (_: string, count: number) => count >= this.neighbourCount,
    },
  } as never);

  report(kind: ReportKind, reporter = "north", cluster = WEST): void {
    this.reporters[kind].add(reporter);
    this.checks.receiveReports(
      {} as Session,
      { kind, losses: [{ cluster, reporter }] } as unknown as Reports,
    );
  }

  /** Advances the clock. @returns the links whose delivery was requested from the kernel */
  polled(ms: number): readonly number[] {
    this.context.advance(ms);
    return this.context.outbox
      .take()
      .flatMap((effect) => (effect.kind === "readDelivery" ? effect.link : []));
  }
}

test("HostChecks needs retransmissions on all sessions, and leaves four round trips for a dial", () => {
  const scene = new CheckScene();
  const [first, second] = [scene.connect({ link: 1 }), scene.connect({ link: 2, rttMs: 500 })];
  scene.after(2_000);
  scene.report("losses");
  scene.checks.heartbeatLate(WEST);
  assert.deepEqual([scene.polled(499), scene.polled(1)], [[], [1, 2]]);
  scene.checks.receiveDelivery(first, "retransmitting");
  scene.checks.receiveDelivery(second, "pending");
  assert.deepEqual([scene.polled(100), scene.steps, scene.west.state], [[2], ["probe"], "connected"]);
  for (const session of [second, second]) scene.checks.receiveDelivery(session, "retransmitting");
  assert.deepEqual(scene.steps, ["probe", "report"]);
  assert.match(scene.west.cause, /^No message since 2027-01-01T00:00:00Z, and its host/);
  assert.deepEqual([scene.after(1_999)[0], scene.after(1)[0]], ["suspect", "unreachable"]);
});

test("HostChecks ends a check after 3 s, at an acknowledgement or a message, and with the peer", () => {
  const countPolls = (event: (scene: CheckScene, session: Session) => void) => {
    const scene = new CheckScene();
    const session = scene.connect({ link: 1 });
    scene.after(1_000);
    scene.checks.heartbeatLate(WEST);
    event(scene, session);
    return scene.polled(9_000).length;
  };
  assert.equal(
    countPolls(() => {}),
    25,
  );
  assert.equal(
    countPolls(({ checks }, session) => checks.receiveDelivery(session, "acknowledged")),
    0,
  );
  assert.equal(
    countPolls(({ west }) => west.messageReceived()),
    0,
  );
  assert.equal(
    countPolls(({ membership }) => membership.forget(WEST)),
    0,
  );
});

test("HostChecks ends a check after 5 s without a full mesh", () => {
  const scene = new CheckScene();
  scene.wantedSessions.isMesh = false;
  scene.connect({ link: 1 });
  scene.after(1_000);
  scene.checks.heartbeatLate(WEST);
  assert.equal(scene.polled(9_000).length, 45);
});

test("HostChecks starts no check of an unknown, undialable or recently heard peer, or without fast detection", () => {
  const scenes = [
    new CheckScene(),
    new CheckScene({ addresses: [] }),
    new CheckScene({}, { hasFastDetection: false }),
    new CheckScene({ verdict: "unreachable" }),
  ];
  for (const scene of scenes) {
    scene.checks.heartbeatLate(NORTH);
    scene.report("losses", "south", NORTH);
    scene.after(1_000);
    scene.connect(scene === scenes[3] ? { phase: "hello" } : {});
    scene.after(499);
    scene.report("losses");
    assert.deepEqual(scene.steps, []);
    scene.after(1);
    scene.report("losses");
  }
  assert.deepEqual(
    scenes.map(({ steps }) => steps.length),
    [1, 0, 0, 0],
  );
});

test("HostChecks.peerLost counts the reports again after 100 ms, except in a full mesh", () => {
  for (const isMesh of [true, false]) {
    const scene = new CheckScene();
    scene.wantedSessions.isMesh = isMesh;
    const session = scene.connect();
    scene.checks.heartbeatLate(WEST);
    for (let count = 0; count < 2; count += 1) scene.checks.receiveDelivery(session, "retransmitting");
    assert.deepEqual(scene.steps, ["probe", "report"]);
    scene.neighbourCount = 0;
    scene.checks.peerLost();
    assert.equal(scene.after(99)[0], "connected");
    scene.checks.peerLost();
    assert.equal(scene.after(1)[0], isMesh ? "connected" : "suspect");
  }
});

test("HostChecks waits 100 ms for more reports if one report is enough in an overlay", () => {
  for (const hasSecondReport of [false, true]) {
    const scene = new CheckScene();
    Object.assign(scene.wantedSessions, { isMesh: false, isOverlay: true });
    const session = scene.connect();
    scene.after(1_000);
    scene.report("failedHosts");
    scene.checks.receiveDelivery(session, "retransmitting");
    assert.equal(scene.after(99)[0], "connected");
    if (hasSecondReport) scene.report("failedHosts", "south");
    assert.deepEqual(
      [1, 750, 250].map((ms) => scene.after(ms)[0]),
      ["suspect", hasSecondReport ? "unreachable" : "suspect", "unreachable"],
    );
  }
});

test("HostChecks checks a relayed peer once, and takes it to be as distant as the farthest neighbour", () => {
  const scene = new CheckScene();
  scene.wantedSessions.isMesh = false;
  scene.west.onIndirectSignOfLife("nonce");
  scene.checks.heartbeatLate(WEST);
  scene.report("failedHosts");
  assert.deepEqual(scene.steps, []);
  scene.report("losses");
  scene.report("losses", "south");
  scene.checks.peerLost();
  assert.deepEqual(
    [499, 1, 2_399, 1].map((ms) => scene.after(ms)[0]),
    ["relayed", "suspect", "suspect", "unreachable"],
  );
  assert.deepEqual(scene.steps, ["probe"]);
  assert.match(scene.west.cause, /other clusters report that theirs failed/);
});
