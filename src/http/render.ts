import type { FastifyReply, FastifyRequest } from "fastify";
import { escapeStrings, toJson } from "../text/safe-text.ts";
import { chooseType } from "./accept.ts";

/** Chooses JSON or text, and sets the headers of the response. */
export function negotiateType(
  { headers }: FastifyRequest,
  reply: FastifyReply,
): "application/json" | "text/plain" {
  const type = chooseType(headers.accept, ["application/json", "text/plain"]);
  reply.header("vary", "accept").type(`${type}; charset=utf-8`);
  return type;
}

export function render<T>(
  request: FastifyRequest,
  reply: FastifyReply,
  value: T,
  toText: (value: T) => string,
): string {
  const isText = negotiateType(request, reply) === "text/plain";
  return isText ? toText(escapeStrings(value)) : `${toJson(value)}\n`;
}
