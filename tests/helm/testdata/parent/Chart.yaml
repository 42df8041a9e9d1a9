apiVersion: v2
name: application
version: 1.0.0
dependencies:
  - {name: hangar, version: ">=0.0.0-0", condition: hangar.enabled}
