# The deb and the RPM for PKCS#11 clients. tools/packaging fills the directory "root", sets the variables and runs nfpm.
name: keyferry-client
version: ${PKG_VERSION}
version_schema: none
arch: ${PKG_ARCH}
section: admin
priority: optional
maintainer: ${PKG_MAINTAINER}
homepage: https://github.com/keyferry/keyferry
license: Apache-2.0
description: |
  PKCS#11 module that uses the HSMs of a Keyferry cluster
  Programs such as EJBCA, step-ca and nginx load this module to use a slot of a
  Keyferry cluster. They keep signing when a node or its HSM fails.

  This package has the module, the agent that talks to the nodes, and the
  command that enrolls the machine. It needs no HSM.
overrides:
  deb:
    depends:
      - libc6 (>= ${PKG_GLIBC})
      - adduser
    recommends:
      - systemd-timesyncd | time-daemon # certificates of nodes and clients
    suggests:
      - opensc # pkcs11-tool
      - p11-kit
  rpm: # the same with the names of RHEL, and what the scripts call
    depends:
      - glibc >= ${PKG_GLIBC}
      - /bin/sh
      - coreutils
      - shadow-utils # useradd
    recommends: [chrony]
    suggests: [opensc, p11-kit]
deb:
  compression: gzip
rpm:
  buildhost: localhost # not the machine's name, so that two builds are identical
  group: Unspecified
  summary: PKCS#11 module that uses the HSMs of a Keyferry cluster
scripts: # for both formats
  postinstall: debian/postinst
  preremove: debian/prerm
  postremove: debian/postrm
contents:
  - {packager: deb, src: root, dst: /, type: tree}
  # An RPM owns the directories of a tree, except the well-known ones. It must not own that of p11-kit.
  - {packager: rpm, src: root/usr/bin, dst: /usr/bin, type: tree}
  - {packager: rpm, src: root/usr/lib, dst: /usr/lib, type: tree}
  - {packager: rpm, src: root/usr/share/bash-completion, dst: /usr/share/bash-completion, type: tree}
  - {packager: rpm, src: root/usr/share/doc, dst: /usr/share/doc, type: tree}
  - {packager: rpm, src: root/usr/share/fish, dst: /usr/share/fish, type: tree}
  - {packager: rpm, src: root/usr/share/man, dst: /usr/share/man, type: tree}
  - {packager: rpm, src: root/usr/share/p11-kit/modules/*, dst: /usr/share/p11-kit/modules/}
  - {packager: rpm, src: root/usr/share/zsh/vendor-completions, dst: /usr/share/zsh/site-functions, type: tree}
  - {packager: rpm, src: LICENSE, dst: /usr/share/doc/keyferry-client/LICENSE, type: license}
  - src: default
    dst: /etc/default/keyferry-client
    type: config|noreplace
    file_info: {mode: 0644}
