const GRACE_MS = 60_000;

/**
 * A test that fails can leave a socket or a timer open. Its process then never ends, and the runner waits without printing the
 * failure. Call this after the last test: it ends such a process with an error.
 */
export function failIfStillRunning(): void {
  setTimeout(() => {
    console.error(
      `The tests have ended, but these are still open: ${process.getActiveResourcesInfo().join(", ")}`,
    );
    process.exit(1);
  }, GRACE_MS).unref();
}
