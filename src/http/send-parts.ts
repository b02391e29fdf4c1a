import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { FastifyReply } from "fastify";
import type { ErrorLog } from "./listener.ts";

/** A response may be this far ahead of its client. So a slow client delays other requests only if its response is larger. */
const MAX_BUFFERED_BYTES = 32 * 1024 * 1024;

/**
 * Sends a response while its parts are created. Resolves when the last part is created, or when the client has disconnected.
 * After an error, the client receives status 500, or an incomplete response if it has received a part already.
 */
export async function sendParts(
  reply: FastifyReply,
  parts: AsyncIterable<string>,
  log: ErrorLog,
): Promise<void> {
  const { socket, url } = reply.request;
  const body = new PassThrough({ readableHighWaterMark: MAX_BUFFERED_BYTES });
  const stop = () => body.destroy();
  socket.once("close", stop);
  reply.send(body);
  try {
    await pipeline(parts, body);
  } catch (error) {
    const isClosed = (error as NodeJS.ErrnoException).code === "ERR_STREAM_PREMATURE_CLOSE";
    if (!isClosed && reply.raw.statusCode === 200) log.failed(error, url); // The error handler logs a status of 500.
  } finally {
    socket.off("close", stop);
  }
}
