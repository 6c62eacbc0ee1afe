/** A cluster whose operators decide something within a minute. */
export const DECISIONS = `
scenario: decisions
duration: 4min
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
clusters:
  france:
    region: eu/fr
    operators: { count: 4 }
    nodes: { node: { types: [gateway, index], count: 4 } }
    governance:
      ballot: 20s
      proposals: [{ at: 10s, by: 2, parameters: { retries: 5 } }]
`;

const inCouncil = (name: string, region: string): string => `
  ${name}:
    region: ${region}
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index, bridge], count: 3 } }
    governance: { proposals: [{ at: 20s, name: ready, ready: { overflow: true } }] }`;

/** A council changes the protocol as fast as it can. */
export const PROTOCOL = `
scenario: one-change-of-the-protocol
duration: 90s
include: [regions.yaml]
clusters:${inCouncil('france', 'eu/fr')}${inCouncil('brazil', 'americas/brazil')}${inCouncil('japan', 'asia-pac/japan')}
peerings: full-mesh
governance:
  ballot: 8s
  council:
    proposals:
      - { at: 24s, name: overflow, protocol: { overflow: true } }
      - { at: 24s, by: 1, name: first, implements: { overflow: acme-2 } }
      - { at: 24s, by: 4, name: second, implements: { overflow: other-7 } }
`;
