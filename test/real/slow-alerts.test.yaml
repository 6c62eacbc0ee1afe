# The alerts that take days to fire. Evaluating them every minute would take too long.
rule_files: [../../deploy/alerts.yaml]
evaluation_interval: 1h

tests:
  - name: an upgrade may take a week
    interval: 1h
    input_series:
      - { series: 'watershed_build_info{instance="a",version="0.2.0"}', values: 1x170 }
      - { series: 'watershed_build_info{instance="b",version="0.3.0"}', values: 1x170 }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 6d, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7d1h
        exp_samples: [{ labels: '{alertname="WatershedReleasesMixed"}', value: 1 }]
