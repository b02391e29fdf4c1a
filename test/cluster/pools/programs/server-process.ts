/** A grpc-js server with the manual's recipe. It responds with the name of its cluster, which is its argument. */
import { type handleUnaryCall, Server, ServerCredentials } from "@grpc/grpc-js";

/** Writes a short google.protobuf.StringValue. */
const encode = (text: string): Buffer => Buffer.from([0x0a, text.length, ...Buffer.from(text)]);
const respond: handleUnaryCall<object, string> = (_call, done) => done(null, process.argv[2]);

const server = new Server({ "grpc.max_connection_age_ms": 30000, "grpc.max_connection_age_grace_ms": 10000 });
server.register("/test.Cart/Call", respond, encode, () => ({}), "unary");
server.bindAsync("[::]:9090", ServerCredentials.createInsecure(), (error) => {
  if (error) throw error;
});
