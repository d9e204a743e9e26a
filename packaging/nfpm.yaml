# The deb and the RPM. tools/packaging fills the directory "root", sets the variables and runs nfpm.
name: keyferry
version: ${PKG_VERSION}
version_schema: none
arch: ${PKG_ARCH}
section: admin
priority: optional
maintainer: ${PKG_MAINTAINER}
homepage: https://github.com/keyferry/keyferry
license: Apache-2.0
description: |
  daemon that copies keys between the HSMs of a cluster
  Keyferry runs on every node of a cluster of hardware security modules. It
  shows which node has which key, copies keys from HSM to HSM through PKCS#11,
  and backs them up. No key ever leaves an HSM in plaintext.

  This package has the daemon with its web pages (WebConf), the command line,
  and the PKCS#11 module that programs on the node load. The daemon also needs
  the PKCS#11 module of the HSM, which comes from its vendor.
overrides:
  deb:
    depends:
      - libc6 (>= ${PKG_GLIBC})
    recommends:
      - ca-certificates # mail servers, webhooks and S3
      - systemd-timesyncd | time-daemon # nodes refuse packages if their clocks differ
    suggests:
      - softhsm2 # the demo
      - opensc # the demo, smart cards
      - openssl # the demo
      - pcscd # smart cards
      - polkitd # restarts of applications' units
      - p11-kit # a SoftHSM token for applications of other users
  rpm: # the same with the names of RHEL, and what the scripts call
    depends:
      - glibc >= ${PKG_GLIBC}
      - /bin/sh
      - coreutils
      - grep
      - shadow-utils # useradd
      - util-linux # runuser, setsid
    recommends: [ca-certificates, chrony]
    suggests: [softhsm, opensc, openssl, pcsc-lite, polkit, p11-kit-server]
deb:
  compression: gzip
  predepends:
    - adduser
rpm:
  buildhost: localhost # not the machine's name, so that two builds are identical
  group: Unspecified
  summary: Daemon that copies keys between the HSMs of a cluster
scripts: # for both formats
  preinstall: debian/preinst
  postinstall: debian/postinst
  preremove: debian/prerm
  postremove: debian/postrm
contents:
  - {packager: deb, src: root, dst: /, type: tree}
  # An RPM owns the directories of a tree, except the well-known ones. It must not own that of polkit, which has another owner.
  - {packager: rpm, src: root/usr/bin, dst: /usr/bin, type: tree}
  - {packager: rpm, src: root/usr/lib, dst: /usr/lib, type: tree}
  - {packager: rpm, src: root/usr/share/bash-completion, dst: /usr/share/bash-completion, type: tree}
  - {packager: rpm, src: root/usr/share/doc, dst: /usr/share/doc, type: tree}
  - {packager: rpm, src: root/usr/share/fish, dst: /usr/share/fish, type: tree}
  - {packager: rpm, src: root/usr/share/man, dst: /usr/share/man, type: tree}
  - {packager: rpm, src: root/usr/share/polkit-1/rules.d/*, dst: /usr/share/polkit-1/rules.d/}
  - {packager: rpm, src: root/usr/share/zsh/vendor-completions, dst: /usr/share/zsh/site-functions, type: tree}
  - {packager: rpm, src: LICENSE, dst: /usr/share/doc/keyferry/LICENSE, type: license}
  - dst: /etc/keyferry
    type: dir
    file_info: {mode: 0755}
  - dst: /etc/keyferry/restart.d
    type: dir
    file_info: {mode: 0755}
  - src: keyferry.toml
    dst: /etc/keyferry/keyferry.toml
    type: config|noreplace
    file_info: {mode: 0640, owner: root, group: keyferry}
