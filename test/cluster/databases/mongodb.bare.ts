/** Runs the recipe for MongoDB of deploy/manual/topics/databases.md. It needs `--clusters 3`. */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { addMongoImage } from "./images.ts";
import { Members } from "./members.ts";
import { THREE_CLUSTERS, testScenes } from "./scenes.ts";

const mongo = new Members({
  title: "MongoDB in three clusters",
  namespace: "db",
  name: "mongo",
  portName: "mongodb",
  address: /mongodb\+srv:\/\/admin[^"]+/,
  addImage: addMongoImage,
  assertInSync(output) {
    // East has the highest priority, so the loss of east is that of the primary.
    assert.deepEqual(output.match(/\S+$/gm), ["PRIMARY", "SECONDARY", "SECONDARY"], output);
  },
});

describe("MongoDB", THREE_CLUSTERS, () => testScenes(mongo));
