/** The times within which traffic leaves each failure, as "What fails" in deploy/manual/reference/checks.md promises them. */
export const PROMISED_SECONDS = {
  node: 6,
  unreportedNode: 10,
  pod: 10,
  port: 10,
  externalAddress: 15,
  path: 6,
  cluster: 5,
  relayedCluster: 8,
  afterShutdown: 6,
} as const;
