/** An `import` of `node:http` would also load Node's WebSocket client with its copy of undici, which costs memory and time at every start. */
export const http: typeof import("node:http") = process.getBuiltinModule("node:http");
