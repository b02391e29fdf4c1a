import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../commands.ts";

// Each client takes a name and a count. That many times, it resolves the name, connects to port 42 and prints the response.

const C = `#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>
int main(int argc, char **argv) {
  for (int left = atoi(argv[2]); left > 0; left--) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    char response[200];
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    if (getaddrinfo(argv[1], "42", &hints, &found) || connect(connection, found->ai_addr, found->ai_addrlen)) return 1;
    write(1, response, read(connection, response, sizeof response));
    close(connection);
    freeaddrinfo(found);
  }
}`;

const GO = `package main
import ("io"; "net"; "os"; "strconv")
func main() {
  for left, _ := strconv.Atoi(os.Args[2]); left > 0; left-- {
    connection, err := net.Dial("tcp4", os.Args[1]+":42")
    if err != nil { panic(err) }
    io.Copy(os.Stdout, connection)
    connection.Close()
  }
}`;

const JAVA = `public class Client {
  public static void main(String[] args) throws Exception {
    if (args.length > 2) java.security.Security.setProperty("networkaddress.cache.ttl", args[2]);
    for (int left = Integer.parseInt(args[1]); left > 0; left--)
      try (var connection = new java.net.Socket(args[0], 42)) { connection.getInputStream().transferTo(System.out); }
  }
}`;

export type Resolver = "glibc" | "musl" | "go" | "java";

/** Compiles the clients. @returns the command that starts each */
export async function buildClients(folder: string): Promise<Readonly<Record<Resolver, string>>> {
  for (const [file, text] of Object.entries({ "client.c": C, "client.go": GO, "Client.java": JAVA }))
    writeFileSync(join(folder, file), text);
  const build =
    "gcc -w -o glibc client.c; musl-gcc -w -o musl client.c; CGO_ENABLED=0 go build -o go client.go; javac Client.java";
  await run("sh", ["-ec", build], { folder, timeoutMs: 300_000 });
  return {
    glibc: `${folder}/glibc`,
    musl: `${folder}/musl`,
    go: `${folder}/go`,
    java: `java -cp ${folder} Client`,
  };
}
