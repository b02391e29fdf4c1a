/** Runs the recipe for Kafka of deploy/manual/topics/databases.md. It needs `--clusters 3`. */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { step } from "../with/pages.ts";
import { addKafkaImage } from "./images.ts";
import { east, Members, until, west } from "./members.ts";
import { THREE_CLUSTERS, testScenes } from "./scenes.ts";

const kafka = new Members({
  title: "Kafka in three clusters",
  namespace: "kafka",
  name: "kafka",
  portName: "broker",
  address: /bootstrap\.[\w.]+:9092/,
  addImage: addKafkaImage,
  assertInSync(output) {
    assert.equal(output.match(/Topic: orders\t.*\tIsr: \d+,\d+,\d+\b/g)?.length, 3, output);
  },
});

describe("Kafka", THREE_CLUSTERS, () => {
  testScenes(kafka);

  step("a cluster's second pod joins as a broker", async () => {
    await kafka.createVolume(west, 1);
    await kafka.kubectl(west, "scale", "--replicas=2");
    await kafka.kubectl(west, "rollout status");
    const server = "kafka-1.west.kafka.kafka.svc.clusterset.local:9092";
    const create = `/opt/kafka/bin/kafka-topics.sh --bootstrap-server ${server} --create --if-not-exists --topic wide --replication-factor 4`;
    await until("a topic with four replicas", () => kafka.inClient(east, create));
  });
});
