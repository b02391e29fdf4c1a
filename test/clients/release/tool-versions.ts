/** Versions in conda-forge, and for cosign that of its Go module. The release workflow installs the same cosign and oras. */
export const TOOL_VERSIONS = {
  actionlint: "1.7.12",
  cosign: "3.1.3",
  oras: "1.2.3",
  syft: "1.44.0",
  trivy: "0.70.0",
} as const;
