# The sensitivity check of docs/studies/quorum-and-turnout.md. The bloc is about an eighth of the operators, like the bloc of
# two in scenarios/quorum-and-turnout.yaml, and the proposals have the same appeal.

scenario: quorum-large
about: Most of 100 operators rarely vote, while a bloc of twelve always does.
fidelity: aggregate
duration: 1mo
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 100 }, nodes: { gateway: 1, index: 1 } }

governance:
  quorum: 33%
  people:
    - votes: 20%
      operators:
        [
          1,
          2,
          3,
          4,
          5,
          6,
          7,
          8,
          9,
          10,
          11,
          12,
          13,
          14,
          15,
          16,
          17,
          18,
          19,
          20,
          21,
          22,
          23,
          24,
          25,
          26,
          27,
          28,
          29,
          30,
          31,
          32,
          33,
          34,
          35,
          36,
          37,
          38,
          39,
          40,
          41,
          42,
          43,
          44,
          45,
          46,
          47,
          48,
          49,
          50,
          51,
          52,
          53,
          54,
          55,
          56,
          57,
          58,
          59,
          60,
          61,
          62,
          63,
          64,
          65,
          66,
          67,
          68,
          69,
          70,
          71,
          72,
          73,
          74,
          75,
          76,
          77,
          78,
          79,
          80,
          81,
          82,
          83,
          84,
          85,
          86,
          87,
          88,
          89,
          90,
          91,
          92,
          93,
          94,
          95,
          96,
          97,
          98,
          99,
          100,
        ]
    - { operators: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], are: colluding, votes: 100% }
  proposals:
    - { name: for-few-1, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-2, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-3, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-4, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-1, at: 1d, against: 1, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-2, at: 1d, against: 1, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-3, at: 1d, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-4, at: 1d, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
