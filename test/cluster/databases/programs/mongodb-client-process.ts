/**
 * The client of ../members.ts for MongoDB. It runs in the image of ../images.ts, which has the driver.
 *
 * Usage: node mongodb-client-process.ts URI write WRITER | node mongodb-client-process.ts URI read
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

interface Order {
  readonly _id: string;
}

/** The parts of the package `mongodb` that this program uses. */
interface Driver {
  readonly MongoClient: new (
    uri: string,
    options: object,
  ) => {
    db(name: string): { collection(name: string): Orders };
    close(): Promise<void>;
  };
}

interface Orders {
  insertOne(order: Order): Promise<unknown>;
  find(): AsyncIterable<Order>;
}

const [uri, action, writer] = process.argv.slice(2);
const { MongoClient } = createRequire(import.meta.url)("mongodb") as Driver;
const client = new MongoClient(uri!, { w: "majority" });
const orders = client.db("shop").collection("orders");

if (action === "write") {
  for (;;) {
    const key = `${writer}-${Date.now()}`;
    await orders.insertOne({ _id: key }).then(
      () => console.log(key),
      (error: unknown) => console.error(`${key}: ${String(error)}`),
    );
    await sleep(200);
  }
}
for await (const { _id } of orders.find()) console.log(_id);
await client.close();
