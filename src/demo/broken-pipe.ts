/**
 * Ends the program without an error when its standard output is closed, for example by `| head` or together with its terminal.
 * @param end called instead of `process.exit`
 */
export function exitOnBrokenPipe(end: () => void = () => process.exit()): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    // For a file, EIO means a fault of the disk.
    if (error.code !== (process.stdout.isTTY ? "EIO" : "EPIPE")) throw error;
    end();
  });
}
