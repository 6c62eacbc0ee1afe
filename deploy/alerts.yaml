# Prometheus alert rules for Watershed nodes. The scrape job must be named `watershed`.
groups:
  - name: watershed
    rules:
      - alert: WatershedNodeDown
        expr: up{job="watershed"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not respond.'
          remedy: Check the machine and the node's log, and start the node.

      - alert: WatershedNodeNotReady
        expr: watershed_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} runs, but serves no requests.'
          remedy: /readyz gives the reason. Run `watershed node status DIR` for remedies.

      - alert: WatershedStatusError
        # This includes members who cannot use a model or their files, and a lost quorum.
        expr: watershed_problems{severity="error"} > 0
        for: 5m
        labels: { severity: critical }
        annotations: &status
          summary: '{{ $labels.instance }} reports a problem in the area "{{ $labels.area }}".'
          remedy: Run `watershed node status DIR`, or open the dashboard, for the cause and its remedy.

      - alert: WatershedStatusWarning
        # The omitted areas have their own rules below.
        expr: watershed_problems{severity="warning",area!~"clock|expiry|peering|reachability|replicas"} > 0
        for: 30m
        labels: { severity: warning }
        annotations: *status

      - alert: WatershedNodeRestarting
        expr: changes(process_start_time_seconds{job="watershed"}[30m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes.'
          remedy: Look for fatal errors in the node's log, and for out-of-memory kills in the system's log.

      - alert: WatershedMembersUnreachable
        expr: watershed_members_known - watershed_members_reachable > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach {{ $value }} of the known members.'
          remedy: Run `watershed node status DIR` to list them, and check their machines and firewalls.

      - alert: WatershedPeeringDown
        expr: watershed_peering_up == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reaches no bridge of {{ $labels.partner }}.'
          remedy: Check the firewalls, and contact the operators of that cluster.

      - alert: WatershedClockWrong
        expr: abs(watershed_clock_offset_seconds) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} is {{ $value | printf "%.0f" }} s off.'
          remedy: Turn on NTP. The protocol assumes that clocks differ by less than 30 s.

      - alert: WatershedExpiresSoon
        expr: (watershed_expiry_timestamp_seconds{document!="user port certificate"} - time()) / 86400 < 28 >= 7
        labels: { severity: warning }
        annotations: &expiry
          summary: 'On {{ $labels.instance }}, the {{ $labels.document }} has {{ $value | printf "%.0f" }} days left.'
          remedy: Run `watershed node status`, which names the remedy for each deadline.

      - alert: WatershedExpiresThisWeek
        expr: (watershed_expiry_timestamp_seconds{document!="user port certificate"} - time()) / 86400 < 7
        labels: { severity: critical }
        annotations: *expiry

      - alert: WatershedCertificateNotRenewed
        # Certificates last from days to years, and ACME clients renew them with a third of their lifetime left.
        expr: |
          watershed_expiry_timestamp_seconds{document="user port certificate"} - time()
            < ignoring (document) clamp_max(watershed_certificate_lifetime_seconds / 4, 28 * 86400)
        labels: { severity: warning }
        annotations: &certificate
          summary: 'The certificate that {{ $labels.instance }} serves has {{ $value | humanizeDuration }} left.'
          remedy: Renew it. If it was renewed, `watershed node status DIR` says why the node has not loaded it.

      - alert: WatershedCertificateExpiring
        expr: |
          watershed_expiry_timestamp_seconds{document="user port certificate"} - time()
            < ignoring (document) clamp_max(watershed_certificate_lifetime_seconds / 10, 7 * 86400)
        labels: { severity: critical }
        annotations: *certificate

      - alert: WatershedDiskLow
        expr: watershed_disk_free_bytes / watershed_disk_size_bytes < 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left.'
          remedy: Free some space, or lower `journals` in node.yaml.

      - alert: WatershedDiskFull
        expr: watershed_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes, because its disk is full.'
          remedy: Free some space. The node resumes without a restart.

      - alert: WatershedDiskStalled
        expr: watershed_disk_stalled == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot write, because its disk does not respond.'
          remedy: Check the disk, its load and the kernel log. The node resumes without a restart.

      - alert: WatershedRequestsFailing
        # Invalid and cancelled requests are the client's doing. A few failures at a quiet gateway raise no alert.
        expr: |
          sum without (outcome) (increase(watershed_questions_total{outcome!~"OK|INVALID_REQUEST|CANCELLED"}[15m])) > 5
            and sum without (outcome) (increase(watershed_questions_total{outcome!~"OK|INVALID_REQUEST|CANCELLED"}[15m]))
              > 0.1 * sum without (outcome) (increase(watershed_questions_total[15m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'More than 10 % of the inference requests at {{ $labels.instance }} fail.'
          remedy: Run `watershed cluster dashboard`, and open the traces of the failed requests.

      - alert: WatershedKeysUnverified
        # The other reasons, such as a revoked key, are caused by the client.
        expr: increase(watershed_key_refusals_total{reason="unverified"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses API keys, because it cannot confirm that they are still valid.'
          remedy: Run `watershed node status DIR`, and restore the connection to the other members.

      - alert: WatershedModelUnavailable
        expr: watershed_models_unavailable > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} runs without {{ $value }} of its models.'
          remedy: Run `watershed node status DIR` for the cause.

      - alert: WatershedPodsUnderReplicated
        # Unlike `watershed_pods_short`, this ignores replicas for which the cluster has no eligible host.
        expr: watershed_problems{area="replicas",severity="warning"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reports missing or unusable replicas.'
          remedy: Run `watershed node status DIR`, and restore the pod hosts that it names.

      - alert: WatershedPodsDamaged
        expr: watershed_pods_damaged > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} are damaged, and no host has repaired them.'
          remedy: Run `watershed node status DIR`. Start the other pod hosts, or restore a backup.

      - alert: WatershedPodsKeyless
        expr: watershed_pods_keyless > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} lacks the keys of {{ $value }} pods.'
          remedy: Start the other pod hosts, or restore a backup with its key file.

      - alert: WatershedDiskDamagesPods
        # A repair usually ends between two scrapes, so this is the only sign of a failing disk.
        expr: increase(watershed_pod_damage_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has found damaged pod data on its disk.'
          remedy: Check the disk, and replace the node if this recurs.

      - alert: WatershedPodsBehind
        expr: watershed_pods_behind > 0 and delta(watershed_pods_behind[15m]) >= 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not catching up on {{ $value }} pods.'
          remedy: Check its free disk space, and `podStorage` in node.yaml.

      - alert: WatershedScrubStalled
        expr: watershed_pods_scrubbed_ratio < 1 and changes(watershed_pods_scrubbed_ratio[1h]) == 0
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not verify its replicas.'
          remedy: Check that the parameter `podScrubBytes` is not 0, and that the disk responds.

      - alert: WatershedDeletionStuck
        expr: watershed_pods_missing > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} has not confirmed the deletion of a pod.'
          remedy: Start that pod host. If it is lost, see `watershed pod hosts`.

      - alert: WatershedVoteOpen
        # Every member reports the vote, so this raises one alert per proposal.
        expr: (max by (proposal, track) (watershed_vote_deadline_timestamp_seconds) - time()) / 3600 > 0
        labels: { severity: warning }
        annotations:
          summary: 'Voting on {{ $labels.track }} proposal {{ $labels.proposal }} ends in {{ $value | printf "%.0f" }} hours.'
          remedy: Read it with `watershed decisions`, and vote with `watershed vote`.

      - alert: WatershedVoteUncounted
        expr: time() - max by (proposal, track) (watershed_vote_deadline_timestamp_seconds) > 3600
        labels: { severity: warning }
        annotations:
          summary: 'Proposal {{ $labels.proposal }} has waited over an hour for its count.'
          remedy: Run `watershed decisions`, and start the validators that it waits for.

      - alert: WatershedReleasesMixed
        expr: count(count by (version) (watershed_build_info)) > 1
        for: 7d
        labels: { severity: info }
        annotations:
          summary: 'Nodes have run {{ $value }} different releases for a week.'
          remedy: Stop the remaining nodes, and start them on the newer release.
