import { test } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { expectWorkingDemo } from "./installed.ts";

test("npm start runs the demo, and leaves no process behind", () =>
  expectWorkingDemo(PROJECT, "npm", "start", "--"));
