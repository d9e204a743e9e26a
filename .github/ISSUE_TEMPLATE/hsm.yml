name: Report about an HSM
description: Tell us what works with your HSM, or what does not.
title: "HSM: "
body:
  - type: markdown
    attributes:
      value: |
        Keyferry has not been tested with hardware, so a report also helps when everything works.

        **This issue is public.** Leave out authentication codes (PINs), keys, backups and configuration files.
        Report a vulnerability [in private](https://github.com/keyferry/keyferry/security/policy).
  - type: input
    id: hsm
    attributes:
      label: HSM
      description: Its maker and model, the version of its client software, and any mode such as FIPS.
    validations:
      required: true
  - type: input
    id: system
    attributes:
      label: System
      description: The Linux distribution, its version, and the output of `uname -m`.
    validations:
      required: true
  - type: textarea
    id: probe
    attributes:
      label: Output of `keyferry hsm probe`
      description: |
        Run `keyferry hsm probe LIBRARY -o json` with the path of the HSM's PKCS#11 module. It needs no daemon, and changes nothing.

        If you have an empty token, add `--try TOKEN` with its label. The probe then asks for that token's PIN and tries it once.
        It creates, copies, backs up and restores test keys, and removes them. `--with TOKEN` names a second token for the copies.

        The report has versions, models, the number of tokens, their mechanisms and the state of their PINs.
        It has no serial numbers, labels, paths or codes. If the command fails, paste its message. That can name a path or a label, so read it first.
      render: json
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What you did, and what happened
      description: If something failed, give the commands, the exact message, and what you expected.
