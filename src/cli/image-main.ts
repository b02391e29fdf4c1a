/** Entry point of the container image: `causeway COMMAND …`, where the default command is `daemon`. */
const [first] = process.argv.slice(2);
if (first === "daemon") process.argv.splice(2, 1);
if (first === undefined || first === "daemon" || first.startsWith("-")) await import("../main.ts");
else if (first === "node-agent") await import("../node-agent/main.ts");
else await import("./main.ts");
