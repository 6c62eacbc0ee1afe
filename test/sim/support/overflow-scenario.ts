import { fileURLToPath } from 'node:url';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { load } from './scenario-text.ts';

/** Loads a scenario that may include the bundled files. */
export function loadWithBundled(text: string): ResolvedScenario {
  const head =
    'scenario: test\nstart: settled\ninclude: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]';
  return load(head + text, fileURLToPath(new URL('../../../scenarios/test.yaml', import.meta.url)));
}

/** An overloaded cluster with short queues, and a slower peer with long ones. */
export function overflowScenario({
  local = 1,
  remote = 1,
  seed = 1,
  parameters = '',
} = {}): ResolvedScenario {
  return loadWithBundled(`
seed: ${seed}
duration: 70s
clusters:
  small: { region: eu/fr, nodes: { gateway: 2, index: 1, bridge: 1, helper: { count: ${local}, queue: 2 } } }
  big:
    region: eu/de
    exports: all
    nodes: { hub: { types: [gateway, index, bridge], trust: verified }, helper: { count: ${remote || 1}, slots: 16 } }
peerings: ${remote === 0 ? '[]' : 'full-mesh'}
parameters: { ${parameters} }
users:
  - { in: small, people: 8, rate: 3/s, until: 35s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1, regions: anywhere }] }
faults: [{ at: 1s, slowAccelerator: { nodes: big/helper, to: 40% } }]
`);
}
