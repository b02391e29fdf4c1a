# "Unstable interfaces" in src/README.md lists what an update can break.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    commit-message:
      prefix: deps
    # `npm run update:node` updates these together.
    ignore:
      - dependency-name: node-linux-*
      - dependency-name: node-darwin-*
      - dependency-name: node-bin-*
    groups:
      # Causeway uses private parts of these, so they must not delay the other updates.
      private-interfaces:
        patterns: [undici, "@grpc/*"]
      # An update of these also needs `npm run generate`.
      protobuf:
        patterns: ["@bufbuild/*"]
      # Each major update gets its own pull request.
      others:
        patterns: ["*"]
        exclude-patterns: [undici, "@grpc/*", "@bufbuild/*"]
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    commit-message:
      prefix: ci
    groups:
      actions:
        patterns: ["*"]
