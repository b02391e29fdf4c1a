import { testSeeds } from "./seeds.ts";

// Each of these seeds has found a bug that seeds 1 to 200 do not find.
for (const seed of [660, 1_064, 2_182, 2_841, 3_600, 4_357, 4_647, 4_766, 9_517, 9_544, 17_300_080])
  testSeeds(seed, seed);
