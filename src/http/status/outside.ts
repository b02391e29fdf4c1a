export type { OutsideFacts } from "../../problems/outside-problems.ts";
