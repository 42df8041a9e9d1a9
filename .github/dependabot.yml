# Dependabot cannot resolve Hangar's own module paths, so workflows/modules.yml updates the Go modules.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
