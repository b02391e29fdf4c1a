import { escapeText } from "../../text/printable.ts";
import { type CaseResult, caseName } from "./cases.ts";

/** Formats the results as JUnit XML, which CI systems display. */
export function junitReport(cases: readonly CaseResult[]): string {
  const count = (result: CaseResult["result"]) => cases.filter((each) => each.result === result).length;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuite name="causeway verify" tests="${cases.length}" failures="${count("failed")}" skipped="${count("skipped")}">`,
    ...cases.map(testCase),
    "</testsuite>\n",
  ].join("\n");
}

function testCase(each: CaseResult): string {
  const { test, result, message, seconds } = each;
  const child =
    result === "passed"
      ? ""
      : `<${result === "failed" ? "failure" : "skipped"} message=${attribute(message)}/>`;
  return `  <testcase classname="${test}" name=${attribute(caseName(each))} time="${seconds}">${child}</testcase>`;
}

function attribute(text: string): string {
  return `"${escapeText(text).replace(/["&<>]/g, (character) => `&#${character.charCodeAt(0)};`)}"`;
}
