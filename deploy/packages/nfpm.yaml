# What an installed Hangar consists of; build.sh fills in the variables and calls
# nfpm once for each format.
name: hangar
arch: ${GOARCH}
platform: linux
version: ${VERSION}
version_schema: none
release: "1"
section: net
priority: optional
maintainer: ${MAINTAINER}
description: |
  S3-compatible object store and K2V key-value store for machines you own.
  One program serves one machine or is a node of a cluster over several zones.
license: Apache-2.0
contents:
  - {src: "${BUILT}/hangar", dst: /usr/bin/hangar, file_info: {mode: 0755}, expand: true}
  - {src: deploy/packages/systemd/hangar.service, dst: /usr/lib/systemd/system/hangar.service, packager: deb}
  - {src: deploy/packages/systemd/hangar.service, dst: /usr/lib/systemd/system/hangar.service, packager: rpm}
  - {src: deploy/packages/systemd/sandbox.conf, dst: /usr/lib/systemd/system/hangar.service.d/sandbox.conf, packager: deb}
  - {src: deploy/packages/systemd/sandbox.conf, dst: /usr/lib/systemd/system/hangar.service.d/sandbox.conf, packager: rpm}
  - {src: deploy/packages/openrc/hangar, dst: /etc/init.d/hangar, packager: apk, file_info: {mode: 0755}}
  - {dst: /etc/hangar, type: dir, file_info: {mode: 0750}}
  - {src: deploy/packages/hangar.env, dst: /etc/hangar/hangar.env, type: config|noreplace, file_info: {mode: 0640}}
  - {src: "${MANUAL}/man1/*", dst: /usr/share/man/man1/, expand: true}
  - {src: "${MANUAL}/completion/hangar", dst: /usr/share/bash-completion/completions/hangar, expand: true}
  - {src: "${MANUAL}/completion/_hangar", dst: /usr/share/zsh/site-functions/_hangar, expand: true}
  - {src: "${MANUAL}/completion/hangar.fish", dst: /usr/share/fish/vendor_completions.d/hangar.fish, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/hangar/copyright}
  - {src: "${NOTICES}", dst: /usr/share/doc/hangar/THIRD-PARTY-NOTICES, file_info: {mode: 0644}, expand: true}
  - {src: README.md, dst: /usr/share/doc/hangar/README.md}
  - {src: docs, dst: /usr/share/doc/hangar/docs, type: tree}
scripts:
  postinstall: deploy/packages/after-install.sh
  preremove: deploy/packages/before-remove.sh
  postremove: deploy/packages/after-remove.sh
rpm:
  buildhost: localhost # the default is the name of the build machine
apk:
  scripts:
    postupgrade: deploy/packages/after-install.sh
overrides:
  rpm:
    depends: [/usr/sbin/useradd]
