import { testSeeds } from "./seeds.ts";

testSeeds(1, 50); // `.ci/run` continues with the next seeds.
