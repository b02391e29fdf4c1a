import "reflect-metadata"; // @peculiar/x509 needs it loaded first.
import { KeyObject } from "node:crypto";
import * as x509 from "@peculiar/x509";

export interface RsaSignature {
  readonly name: "RSA-PSS" | "RSASSA-PKCS1-v1_5";
  readonly hash: string;
}

const ECDSA = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const SPIFFE_ID = "spiffe://causeway.dev/clusterset/default/cluster/east";

/** Creates an RSA root, an intermediate CA that it signs in the given way, and the certificate of the cluster east. */
export async function createRsaChain(
  signature: RsaSignature,
  pathLength?: number,
): Promise<Readonly<Record<"rootPem" | "chainPem" | "keyPem", string>>> {
  const rsa = { ...signature, saltLength: 32, modulusLength: 2_048, publicExponent: Uint8Array.of(1, 0, 1) };
  const createKeys = (algorithm: typeof rsa | typeof ECDSA) =>
    crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const [rootKeys, intermediateKeys, leafKeys] = await Promise.all([
    createKeys(rsa),
    createKeys(ECDSA),
    createKeys(ECDSA),
  ]);
  const dates = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 86_400_000) };
  const byRoot = { ...dates, issuer: "CN=root", signingKey: rootKeys.privateKey, signingAlgorithm: rsa };
  const root = await x509.X509CertificateGenerator.create({
    ...byRoot,
    subject: "CN=root",
    publicKey: rootKeys.publicKey,
    extensions: [new x509.BasicConstraintsExtension(true, pathLength)],
  });
  const intermediate = await x509.X509CertificateGenerator.create({
    ...byRoot,
    subject: "CN=intermediate",
    publicKey: intermediateKeys.publicKey,
    extensions: [new x509.BasicConstraintsExtension(true)],
  });
  const leaf = await x509.X509CertificateGenerator.create({
    ...dates,
    issuer: "CN=intermediate",
    signingKey: intermediateKeys.privateKey,
    signingAlgorithm: ECDSA,
    subject: "CN=east",
    publicKey: leafKeys.publicKey,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: "url", value: SPIFFE_ID }])],
  });
  return {
    rootPem: `${root.toString("pem")}\n`,
    chainPem: `${leaf.toString("pem")}\n${intermediate.toString("pem")}\n`,
    keyPem: KeyObject.from(leafKeys.privateKey).export({ type: "pkcs8", format: "pem" }),
  };
}
