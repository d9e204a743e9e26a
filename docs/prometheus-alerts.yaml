# Alerts for Prometheus: name this file under rule_files.
groups:
  - name: keyferry
    rules:
      - alert: KeysNotOnEnoughNodes
        expr: max by (slot) (keyferry_slot_keys{ready="false"}) > 0
        for: 5m
        annotations: { summary: "Keys of slot {{ $labels.slot }} that are not on enough nodes: {{ $value }}. Key coverage says why, and what to do." }
      - alert: SlotClosed
        expr: min by (slot, node) (keyferry_slot_open) == 0
        for: 5m
        annotations: { summary: "Slot {{ $labels.slot }} is closed on {{ $labels.node }}: applications there may not be able to use its keys." }
      - alert: KeysNotListed
        expr: max by (node, name) (keyferry_overdue_seconds{what="keys"}) > 60
        annotations: { summary: "{{ $labels.node }} cannot list the keys of slot {{ $labels.name }}. Its status page says why." }
      - alert: NodeAway
        expr: up{job="keyferry"} == 0 or keyferry_member == 0
        for: 2m
        annotations: { summary: "{{ $labels.instance }} does not answer, or is sealed, new or removed." }
      - alert: BackupOld
        expr: min by (node) (keyferry_backup_age_seconds) > 2 * 86400 or max by (node, target) (keyferry_backup_ok) == 0
        for: 15m
        annotations: { summary: "{{ $labels.node }} has no recent good backup, or the last one failed. The page Backups says why." }
      - alert: BackupIncomplete
        expr: min(keyferry_backup_complete{where="anywhere"}) == 0
        for: 15m
        annotations: { summary: "A key, a guard or a code is in no backup that can be restored. The page Backups says which." }
      - alert: BackupDrillDue
        expr: min(keyferry_backup_drill_age_seconds) > 180 * 86400
        annotations: { summary: "The last successful drill of a backup was more than 180 days ago." }
