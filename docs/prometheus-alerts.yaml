# Alert rules for Prometheus 2.42 or later: list this file under rule_files. See guides/notifications.md.
#
# Each cluster has its own scrape job, whose name starts with "keyferry". Every node reports the whole
# cluster, so the rules take the worst report and drop only the label "instance".
#
# severity: critical  something fails now, or is about to
#           warning   it can wait for working hours
groups:
  - name: keyferry
    rules:
      - alert: KeyferryNotScraped
        expr: absent(up{job=~"keyferry.*"})
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "No scrape job has a name that starts with keyferry, so a node that stops would go unnoticed." }
      - alert: NodeAway
        expr: up{job=~"keyferry.*"} == 0 or keyferry_member == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not answer, or is sealed, new or removed." }
      - alert: NodeUnreachable
        expr: min without (instance) (keyferry_node_answers) == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Another node cannot reach {{ $labels.node }}." }
      - alert: NoMajority
        expr: keyferry_cluster_quorum == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot reach a majority of the cluster. Applications can still sign, but new keys are not copied." }
      - alert: ModuleDown
        expr: keyferry_module_up == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The PKCS#11 module {{ $labels.module }} is not running on {{ $labels.instance }}." }
      - alert: SlotClosed
        expr: min without (instance) (keyferry_slot_open unless keyferry_slot_deactivated == 1) == 0
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "Slot {{ $labels.slot }} is closed on {{ $labels.node }}: applications there may not be able to use its keys." }
      # The best report counts here: a node that is cut off does not see the nodes that still sign.
      - alert: KeysUnusable
        expr: min without (instance) (keyferry_keys_unusable) > 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "Keys of slot {{ $labels.slot }} that no node can use: {{ $value }}. WebConf names them, and says what to do." }
      - alert: KeysNotOnEnoughNodes
        expr: max without (instance, ready) (keyferry_slot_keys{ready="false"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Keys of slot {{ $labels.slot }} that are not on enough nodes: {{ $value }}. Key coverage says why, and what to do." }
      - alert: KeysNotListed
        expr: max without (instance, what) (keyferry_overdue_seconds{what="keys"}) > 60
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.node }} cannot list the keys of slot {{ $labels.name }}. WebConf on that node says why." }

  - name: keyferry-backups
    rules:
      # The age of a backup that does not exist is not reported, so this rule looks for its absence.
      - alert: BackupMissing
        expr: max without (instance) (keyferry_member == 1 unless on (job, instance) keyferry_backup_age_seconds)
        for: 1h
        labels: { severity: critical }
        annotations: { summary: "The cluster has no backup. The page Backups says what to do." }
      # Old is more than two days, and more than twice the planned interval.
      - alert: BackupOld
        expr: |
          max without (instance) (
            min without (target) (keyferry_backup_age_seconds) > 2 * 86400
            unless
            min without (target) (keyferry_backup_age_seconds) <= on (job, instance) group_left () 2 * keyferry_backup_interval_seconds
          )
          or min without (instance) (keyferry_backup_ok) == 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.node }} has no recent good backup, or the last one failed. The page Backups says why." }
      - alert: BackupIncomplete
        expr: min without (instance, where) (keyferry_backup_complete{where="anywhere"}) == 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "A key, a setting or an authentication code is in no backup that can be restored. The page Backups says which." }
      - alert: BackupOnNodesOnly
        expr: |
          min without (instance, where) (
            keyferry_backup_complete{where="elsewhere"} == 0 and ignoring (where) keyferry_backup_complete{where="anywhere"} == 1
          )
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "Some backups are only on the machines of nodes, and would be lost with them." }
      # Until the first drill, the age of the recovery code counts.
      - alert: BackupDrillDue
        expr: max without (instance) (keyferry_backup_drill_age_seconds or keyferry_backup_code_age_seconds) > 180 * 86400
        labels: { severity: warning }
        annotations: { summary: "No drill of a backup has passed in the last 180 days." }

  - name: keyferry-certificates
    rules:
      # People renew owner and identity certificates. A node renews its TLS certificate 20 days before it expires.
      - alert: ClusterCertificateRenewalDue
        expr: |
          min without (instance) (keyferry_certificate_expiry_timestamp_seconds{kind!="tls"}) - time() < 90 * 86400
          or min without (instance) (keyferry_certificate_expiry_timestamp_seconds{kind="tls"}) - time() < 10 * 86400
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The {{ $labels.kind }} certificate of {{ or $labels.node \"the cluster\" }} is due for renewal. WebConf says what to do." }
      - alert: ClusterCertificateExpiring
        expr: min without (instance) (keyferry_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "The {{ $labels.kind }} certificate of {{ or $labels.node \"the cluster\" }} expires within a week or has expired. Nodes reject an expired one." }
      # The node decides when renewal is due, because some certificates are valid for a day only.
      - alert: ConsoleCertificateRenewalDue
        expr: |
          keyferry_console_certificate_expiry_timestamp_seconds - time() > 0
          and on (job, instance) keyferry_problem{kind="console_certificate_expires"}
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The certificate of WebConf on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}." }
      - alert: ConsoleCertificateExpired
        expr: keyferry_console_certificate_expiry_timestamp_seconds <= time()
        labels: { severity: critical }
        annotations: { summary: "The certificate of WebConf on {{ $labels.instance }} has expired." }
      - alert: SlotCertificateRenewalDue
        expr: max without (instance, state) (keyferry_slot_certificates{state="expiring"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Certificates in slot {{ $labels.slot }} that are due for renewal: {{ $value }}. WebConf names their keys." }
      - alert: CACertificateExpiring
        expr: |
          min without (instance) (
            keyferry_ca_certificate_expiry_timestamp_seconds - time() < 30 * 86400
            and ignoring (state) keyferry_slot_certificates{state="expiring"}
          )
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "A CA certificate in slot {{ $labels.slot }} expires in {{ $value | humanizeDuration }}." }
      - alert: SlotCertificateExpired
        expr: max without (instance, state) (keyferry_slot_certificates{state="expired"}) > 0
        labels: { severity: critical }
        annotations: { summary: "Certificates in slot {{ $labels.slot }} that have expired: {{ $value }}. WebConf names their keys." }

  # Everything else under Alerts, such as a full disk, a failed restart or notifications that cannot be delivered.
  # The kinds that are left out have a rule above. reference/alerts.md lists all kinds.
  - name: keyferry-problems
    rules:
      - alert: StatusProblem
        expr: |
          max without (instance, severity) (keyferry_problem{severity="bad",
            kind!~"no_majority|module_down|slot_closed|keys_unusable|owner_expires|identity_expires|console_certificate_expires|certificate_expires"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "Problem {{ $labels.kind }} on {{ or $labels.node \"the cluster\" }}. WebConf says what to do." }
      - alert: StatusWarning
        expr: |
          max without (instance, severity) (keyferry_problem{severity="warn",
            kind!~"node_offline|slot_closed|no_backups|drill_due|owner_expires|identity_expires|tls_certificate_expires|console_certificate_expires|certificate_expires"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "Warning {{ $labels.kind }} on {{ or $labels.node \"the cluster\" }}. WebConf says what to do." }
