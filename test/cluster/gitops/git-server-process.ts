/** `node git-server-process.ts REPOSITORY PORT` serves one repository for fetches by Git's smart HTTP protocol, which Flux needs. */
import { spawn } from "node:child_process";
import { createServer } from "node:http";

const [repository = "", port] = process.argv.slice(2);

createServer((request, response) => {
  const isListing = request.method === "GET";
  response.setHeader(
    "content-type",
    `application/x-git-upload-pack-${isListing ? "advertisement" : "result"}`,
  );
  if (isListing) response.write("001e# service=git-upload-pack\n0000");
  const args = ["upload-pack", "--stateless-rpc", ...(isListing ? ["--advertise-refs"] : []), repository];
  const git = spawn("git", args, { stdio: ["pipe", "pipe", "inherit"] });
  request.pipe(git.stdin);
  git.stdout.pipe(response);
}).listen(Number(port), "127.0.0.1");
