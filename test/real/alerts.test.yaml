# Unit tests of deploy/alerts.yaml, for `promtool test rules`. Node `good` must never raise an alert.
rule_files: [../../deploy/alerts.yaml]
evaluation_interval: 1m

tests:
  - name: every alert fires for the node that has the problem
    interval: 1m
    input_series:
      - { series: 'up{job="watershed",instance="bad"}', values: 0x400 }
      - { series: 'up{job="watershed",instance="good"}', values: 1x398 0 1 }
      - { series: 'up{job="other",instance="good"}', values: 0x400 }
      - { series: 'watershed_ready{instance="bad"}', values: 0x400 }
      - { series: 'watershed_ready{instance="good"}', values: 1x397 0 0 0 }
      - { series: 'process_start_time_seconds{job="watershed",instance="bad"}', values: 1x390 2 3 4x7 }
      - { series: 'process_start_time_seconds{job="watershed",instance="good"}', values: 1x390 2x9 }
      - { series: 'watershed_members_known{instance="bad"}', values: 3x400 }
      - { series: 'watershed_members_reachable{instance="bad"}', values: 2x400 }
      - { series: 'watershed_members_known{instance="good"}', values: 3x400 }
      - { series: 'watershed_members_reachable{instance="good"}', values: 3x400 }
      - { series: 'watershed_peering_up{instance="bad",partner="brazil"}', values: 0x400 }
      - { series: 'watershed_peering_up{instance="good",partner="brazil"}', values: 1x400 }
      - { series: 'watershed_clock_offset_seconds{instance="bad"}', values: -12x400 }
      - { series: 'watershed_clock_offset_seconds{instance="good"}', values: 0.5x400 }
      # These dates are in 20 days, in the past, and in 100 days.
      - {
          series: 'watershed_expiry_timestamp_seconds{instance="bad",document="admission"}',
          values: 1752000x400,
        }
      - {
          series: 'watershed_expiry_timestamp_seconds{instance="bad",document="trust attestation"}',
          values: 1x400,
        }
      - {
          series: 'watershed_expiry_timestamp_seconds{instance="good",document="admission"}',
          values: 8664000x400,
        }
      - { series: 'watershed_disk_free_bytes{instance="bad"}', values: 5x400 }
      - { series: 'watershed_disk_size_bytes{instance="bad"}', values: 100x400 }
      - { series: 'watershed_disk_free_bytes{instance="good"}', values: 20x400 }
      - { series: 'watershed_disk_size_bytes{instance="good"}', values: 100x400 }
      - { series: 'watershed_disk_full{instance="bad"}', values: 1x400 }
      - { series: 'watershed_disk_full{instance="good"}', values: 0x400 }
      - { series: 'watershed_disk_stalled{instance="bad"}', values: 1x400 }
      - { series: 'watershed_disk_stalled{instance="good"}', values: 0x400 }
      - { series: 'watershed_questions_total{instance="bad",outcome="OK"}', values: 0+8x400 }
      - { series: 'watershed_questions_total{instance="bad",outcome="OVERLOADED"}', values: 0+2x400 }
      - { series: 'watershed_questions_total{instance="good",outcome="OK"}', values: 0+50x400 }
      - { series: 'watershed_questions_total{instance="good",outcome="OVERLOADED"}', values: 0+1x400 }
      - { series: 'watershed_questions_total{instance="good",outcome="CANCELLED"}', values: 0+50x400 }
      - { series: 'watershed_key_refusals_total{instance="bad",reason="unverified"}', values: 0+1x400 }
      - { series: 'watershed_key_refusals_total{instance="good",reason="revoked"}', values: 0+9x400 }
      - { series: 'watershed_models_unavailable{instance="bad"}', values: 1x400 }
      - { series: 'watershed_models_unavailable{instance="good"}', values: 0x390 1x9 }
      - { series: 'watershed_problems{instance="bad",area="replicas",severity="warning"}', values: 2x400 }
      - {
          series: 'watershed_problems{instance="good",area="replicas",severity="warning"}',
          values: 0x390 2x9,
        }
      - { series: 'watershed_problems{instance="bad",area="routing",severity="error"}', values: 1x400 }
      - { series: 'watershed_problems{instance="good",area="routing",severity="error"}', values: 0x397 1x2 }
      - { series: 'watershed_problems{instance="bad",area="governance",severity="warning"}', values: 1x400 }
      - { series: 'watershed_problems{instance="good",area="expiry",severity="warning"}', values: 1x400 }
      - { series: 'watershed_pods_damaged{instance="bad"}', values: 1x400 }
      - { series: 'watershed_pods_damaged{instance="good"}', values: 0x395 1x4 }
      - { series: 'watershed_pods_keyless{instance="bad"}', values: 1x400 }
      - { series: 'watershed_pods_keyless{instance="good"}', values: 0x395 1x4 }
      - { series: 'watershed_pod_damage_total{instance="bad"}', values: 0x380 1x19 }
      - { series: 'watershed_pod_damage_total{instance="good"}', values: 3x400 }
      - { series: 'watershed_pods_behind{instance="bad"}', values: 7x400 }
      - { series: 'watershed_pods_behind{instance="good"}', values: 900-2x400 }
      - { series: 'watershed_pods_scrubbed_ratio{instance="bad"}', values: 0x400 }
      - { series: 'watershed_pods_scrubbed_ratio{instance="good"}', values: 0+0.002x400 }
      - { series: 'watershed_pods_missing{instance="bad",node="lyon"}', values: 1x400 }
      - { series: 'watershed_pods_missing{instance="good",node="lyon"}', values: _x300 1x100 }
      - {
          series: 'watershed_vote_deadline_timestamp_seconds{instance="a",proposal="open"}',
          values: 90000x400,
        }
      - {
          series: 'watershed_vote_deadline_timestamp_seconds{instance="b",proposal="open"}',
          values: 90000x400,
        }
      - { series: 'watershed_vote_deadline_timestamp_seconds{proposal="counting"}', values: 23900x400 }
      - { series: 'watershed_vote_deadline_timestamp_seconds{proposal="stuck"}', values: 600x400 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 400m
        exp_samples:
          - { labels: '{alertname="WatershedNodeDown",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedNodeNotReady",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedNodeRestarting",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedMembersUnreachable",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedPeeringDown",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedClockWrong",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedExpiresSoon",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedExpiresThisWeek",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedDiskLow",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedDiskFull",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedDiskStalled",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedRequestsFailing",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedPodsUnderReplicated",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedStatusError",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedStatusWarning",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedPodsDamaged",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedPodsKeyless",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedDiskDamagesPods",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedPodsBehind",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedScrubStalled",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedDeletionStuck",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedKeysUnverified",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedModelUnavailable",instance="bad"}', value: 1 }
          - { labels: '{alertname="WatershedVoteOpen"}', value: 1 }
          - { labels: '{alertname="WatershedVoteUncounted"}', value: 1 }
    alert_rule_test:
      - alertname: WatershedExpiresSoon
        eval_time: 400m
        exp_alerts:
          - exp_labels: { severity: warning, instance: bad, document: admission }
            exp_annotations:
              summary: On bad, the admission has 20 days left.
              remedy: Run `watershed node status`, which names the remedy for each deadline.

  - name: a certificate is judged by the share of its lifetime that is left
    interval: 1m
    input_series:
      - series: 'watershed_expiry_timestamp_seconds{instance="fresh-160h",document="user port certificate"}'
        values: 572400x1
      - series: 'watershed_certificate_lifetime_seconds{instance="fresh-160h"}'
        values: 576000x1
      - series: 'watershed_expiry_timestamp_seconds{instance="renewing-64d",document="user port certificate"}'
        values: 1814400x1
      - series: 'watershed_certificate_lifetime_seconds{instance="renewing-64d"}'
        values: 5529600x1
      - series: 'watershed_expiry_timestamp_seconds{instance="valid-820d",document="user port certificate"}'
        values: 8640000x1
      - series: 'watershed_certificate_lifetime_seconds{instance="valid-820d"}'
        values: 70848000x1
      - series: 'watershed_expiry_timestamp_seconds{instance="late-160h",document="user port certificate"}'
        values: 108000x1
      - series: 'watershed_certificate_lifetime_seconds{instance="late-160h"}'
        values: 576000x1
      - series: 'watershed_expiry_timestamp_seconds{instance="late-90d",document="user port certificate"}'
        values: 1728000x1
      - series: 'watershed_certificate_lifetime_seconds{instance="late-90d"}'
        values: 7776000x1
      - series: 'watershed_expiry_timestamp_seconds{instance="last-160h",document="user port certificate"}'
        values: 43200x1
      - series: 'watershed_certificate_lifetime_seconds{instance="last-160h"}'
        values: 576000x1
      - series: 'watershed_expiry_timestamp_seconds{instance="last-90d",document="user port certificate"}'
        values: 86400x1
      - series: 'watershed_certificate_lifetime_seconds{instance="last-90d"}'
        values: 7776000x1
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="WatershedCertificateNotRenewed",instance="late-160h"}', value: 1 }
          - { labels: '{alertname="WatershedCertificateNotRenewed",instance="late-90d"}', value: 1 }
          - { labels: '{alertname="WatershedCertificateNotRenewed",instance="last-160h"}', value: 1 }
          - { labels: '{alertname="WatershedCertificateNotRenewed",instance="last-90d"}', value: 1 }
          - { labels: '{alertname="WatershedCertificateExpiring",instance="last-160h"}', value: 1 }
          - { labels: '{alertname="WatershedCertificateExpiring",instance="last-90d"}', value: 1 }
