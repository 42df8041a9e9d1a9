# The services as programs of their own, for clusters whose gateways, metadata and
# block nodes are scaled apart.
name: hangar-services
arch: ${GOARCH}
platform: linux
version: ${VERSION}
version_schema: none
release: "1"
section: net
priority: optional
maintainer: ${MAINTAINER}
description: |
  Services of a Hangar cluster as processes of their own.
  Gateway, metadata, blocks, admin and the message broker between them.
license: Apache-2.0
depends: [hangar]
contents:
  - {src: "${BUILT}/gateway", dst: /usr/lib/hangar/gateway, file_info: {mode: 0755}, expand: true}
  - {src: "${BUILT}/meta", dst: /usr/lib/hangar/meta, file_info: {mode: 0755}, expand: true}
  - {src: "${BUILT}/blocks", dst: /usr/lib/hangar/blocks, file_info: {mode: 0755}, expand: true}
  - {src: "${BUILT}/admin", dst: /usr/lib/hangar/admin, file_info: {mode: 0755}, expand: true}
  - {src: "deploy/packages/systemd/hangar-*.service", dst: /usr/lib/systemd/system/, packager: deb}
  - {src: "deploy/packages/systemd/hangar-*.service", dst: /usr/lib/systemd/system/, packager: rpm}
  # systemd has a folder of this name belong to all units that begin so.
  - {src: deploy/packages/systemd/sandbox.conf, dst: /usr/lib/systemd/system/hangar-.service.d/sandbox.conf, packager: deb}
  - {src: deploy/packages/systemd/sandbox.conf, dst: /usr/lib/systemd/system/hangar-.service.d/sandbox.conf, packager: rpm}
  - {src: deploy/packages/openrc/hangar-service, dst: /etc/init.d/hangar-gateway, packager: apk, file_info: {mode: 0755}}
  - {src: deploy/packages/openrc/hangar-service, dst: /etc/init.d/hangar-meta, packager: apk, file_info: {mode: 0755}}
  - {src: deploy/packages/openrc/hangar-service, dst: /etc/init.d/hangar-blocks, packager: apk, file_info: {mode: 0755}}
  - {src: deploy/packages/openrc/hangar-service, dst: /etc/init.d/hangar-admin, packager: apk, file_info: {mode: 0755}}
  - {src: deploy/packages/openrc/hangar-service, dst: /etc/init.d/hangar-nats, packager: apk, file_info: {mode: 0755}}
  - {src: deploy/packages/openrc/hangar-renew, dst: /etc/periodic/daily/hangar-renew, packager: apk, file_info: {mode: 0755}}
  - {dst: /etc/hangar, type: dir, file_info: {mode: 0750}}
  - {src: deploy/packages/cluster.env, dst: /etc/hangar/cluster.env, type: config|noreplace, file_info: {mode: 0640}}
  - {src: LICENSE, dst: /usr/share/doc/hangar-services/copyright}
  - {src: "${NOTICES}", dst: /usr/share/doc/hangar-services/THIRD-PARTY-NOTICES, file_info: {mode: 0644}, expand: true}
scripts:
  postinstall: deploy/packages/services/after-install.sh
  preremove: deploy/packages/services/before-remove.sh
rpm:
  buildhost: localhost # the default is the name of the build machine
apk:
  scripts:
    postupgrade: deploy/packages/services/after-install.sh
