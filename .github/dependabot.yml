version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /bench, /client, /tests]
    schedule:
      interval: weekly
    cooldown:
      default-days: 14
    ignore:
      - dependency-name: hangar.example/* # make pin updates these
    groups:
      go:
        patterns: ["*"]
        # Hangar relies on internals of these two, so each gets its own review.
        exclude-patterns: [github.com/dgraph-io/badger/*, github.com/nats-io/nats-server/*]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
