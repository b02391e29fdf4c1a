// Calls the target in its argument until its input ends. `grpc-client.ts` describes the output.

import { setTimeout as sleep } from "node:timers/promises";
import { Client, credentials } from "@grpc/grpc-js";
import { register } from "@grpc/grpc-js-xds";

register();
process.stdin.resume().on("end", () => process.exit());
const client = new Client(process.argv[2]!, credentials.createInsecure());
const same = (bytes: Buffer): Buffer => bytes;

for (let number = 0; ; number += 1) {
  const prefix = `${number} ${Date.now()}`;
  const done = new Promise<void>((resolve) => {
    client.makeUnaryRequest("/test.Backend/Name", same, same, Buffer.alloc(0), (error, name) => {
      console.log(`${prefix} ${error ? `failed ${JSON.stringify(error.message)}` : String(name)}`);
      resolve();
    });
  });
  if (number % 8 > 0) continue;
  await Promise.race([done, sleep(50)]);
  await sleep(20);
}
