import { createIntegerSampler, createRoots } from '../../sim/engine/seeds.ts';

const REGIONS = [
  'eu/fr',
  'eu/de',
  'americas/us-east',
  'americas/us-west',
  'asia-pac/japan',
  'asia-pac/korea',
];
export const INCLUDES = 'include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]';
export const SMALL_MODEL = 'lifeos/memory-retriever-v1';
export const LARGE_MODEL = 'meta/llama-2-70b';
/** Requests a second under the Azure conversation demand: of a `helper`'s slot, and of the batching servers. */
export const CAPACITY = { slot: 0.545, a100: 2.3, h100: 3.7 };

type Draw = (most: number) => number;

function drawNode(draw: Draw, isBatched: boolean): { fields: string; capacity: number } {
  if (isBatched) {
    const like = draw(1) === 0 ? 'a100' : 'h100';
    return { fields: `like: ${like}`, capacity: CAPACITY[like] };
  }
  const speed = [25, 50, 100, 200][draw(3)];
  const slots = 1 + draw(3);
  const fields = `like: ${draw(4) === 0 ? 'front' : 'helper'}, speed: ${speed}%, slots: ${slots}`;
  return { fields, capacity: (CAPACITY.slot * slots * speed) / 100 };
}

/**
 * Returns a scenario with one to four clusters of unequal nodes, at 30 to 80 % of their total capacity. A fifth of the
 * load must stay in its cluster and a fifth on its continent. The rest may go anywhere, and arises unevenly.
 */
export function generateFederation(seed: number): string {
  const draw = createIntegerSampler(createRoots(seed).nemesis, 0);
  const isBatched = seed % 4 === 0;
  const load = (3 + draw(5)) / 10;
  const regions = [...REGIONS];
  const clusters = Array.from({ length: 1 + draw(3) }, (_, i) => {
    const nodes = Array.from({ length: 1 + draw(isBatched ? 1 : 4) }, () => drawNode(draw, isBatched));
    const [region] = regions.splice(draw(regions.length - 1), 1);
    const capacity = nodes.reduce((sum, node) => sum + node.capacity, 0);
    return { name: `c${i}`, region, nodes, capacity, weight: 1 + draw(4) };
  });
  const perWeight =
    clusters.reduce((sum, one) => sum + one.capacity, 0) / clusters.reduce((sum, one) => sum + one.weight, 0);
  const places = clusters.map(({ name, region, nodes }) => {
    const groups = nodes.map(({ fields }, i) => `n${i}: { ${fields} }`).join(', ');
    return `  ${name}: { region: ${region}, exports: all, nodes: { gateway: ${1 + draw(1)}, index: 1, bridge: 1, ${groups} } }`;
  });
  const users = clusters.flatMap(({ name, region, capacity, weight }) =>
    Object.entries({
      home: 0.2 * capacity,
      [`[${region.split('/')[0]}]`]: 0.2 * capacity,
      anywhere: 0.6 * weight * perWeight,
    }).map(
      ([allowed, rate]) =>
        `  - { in: ${name}, people: 30, rate: ${(load * rate).toFixed(4)}/s, deadline: 60s, demand: azure-conversation-2023, ` +
        `asks: [{ model: ${isBatched ? LARGE_MODEL : SMALL_MODEL}, regions: ${allowed} }] }`,
    ),
  );
  const peerings = clusters.length > 1 ? ['peerings: full-mesh'] : [];
  return [
    'scenario: routing',
    'duration: 260s',
    INCLUDES,
    'clusters:',
    ...places,
    ...peerings,
    'users:',
    ...users,
  ].join('\n');
}
