# What the .deb and the .rpm contain (https://nfpm.goreleaser.com). deploy/pack reads it in its own directory, fills in STAGE, ARCH and VERSION, and adds the manual.
name: raftmq
arch: ${ARCH}
version: ${VERSION}
section: net
priority: optional
maintainer: The raftmq authors <raftmq@users.noreply.github.com>
vendor: raftmq
homepage: https://github.com/raftmq/raftmq
license: Apache-2.0
description: |-
  message broker for RocketMQ clients, replicated by Raft
  Unmodified Apache RocketMQ clients send and consume. Every broker group is
  a Raft group, so that no acknowledged message is lost when a machine fails.
  The package starts nothing by itself.

scripts:
  postinstall: ../system/postinstall.sh
  preremove: ../system/preremove.sh
  postremove: ../system/postremove.sh

contents:
  - {src: "${STAGE}/raftmq", dst: /usr/bin/raftmq, expand: true, file_info: {mode: 0755}}
  - {src: "${STAGE}/systemd/*.service", dst: /usr/lib/systemd/system/, expand: true, file_info: {mode: 0644}}
  - {dst: /etc/raftmq, type: dir, file_info: {mode: 0755}}
  - {src: ../system/node.env, dst: /etc/raftmq/node.env, type: config|noreplace, file_info: {mode: 0644}}
  - {src: ../system/sysctl.conf, dst: /usr/lib/sysctl.d/10-raftmq.conf, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/raftmq", dst: /usr/share/bash-completion/completions/raftmq, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/raftmq.fish", dst: /usr/share/fish/vendor_completions.d/raftmq.fish, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/_raftmq", dst: /usr/share/zsh/vendor-completions/_raftmq, packager: deb, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/_raftmq", dst: /usr/share/zsh/site-functions/_raftmq, packager: rpm, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/examples/*.hcl", dst: /usr/share/doc/raftmq/examples/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/examples/*.yaml", dst: /usr/share/doc/raftmq/examples/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/examples/*.conf", dst: /usr/share/doc/raftmq/examples/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/monitoring/*", dst: /usr/share/doc/raftmq/monitoring/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/man/man1/*", dst: /usr/share/man/man1/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/LICENSES-OF-PARTS", dst: /usr/share/doc/raftmq/LICENSES-OF-PARTS, expand: true, file_info: {mode: 0644}}
  - {src: ../system/copyright, dst: /usr/share/doc/raftmq/copyright, packager: deb, file_info: {mode: 0644}}
  - {src: "${STAGE}/LICENSE", dst: /usr/share/licenses/raftmq/LICENSE, packager: rpm, expand: true, file_info: {mode: 0644}}
  # rpm removes only the directories that a package lists.
  - {dst: /usr/share/doc/raftmq, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/raftmq/examples, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/raftmq/monitoring, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {dst: /usr/share/licenses/raftmq, type: dir, packager: rpm, file_info: {mode: 0755}}

deb:
  compression: gzip
rpm:
  buildhost: localhost
  compression: gzip
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [shadow-utils]
