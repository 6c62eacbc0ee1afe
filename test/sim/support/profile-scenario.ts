import { stringify } from 'yaml';
import { loadScenarioText } from '../../../sim/run/load.ts';

/** One request at the given time, with 100 prompt tokens and 101 answer tokens. Alone, it takes 100 ms + 100 × 10 ms. */
export const ask = (atMs: number, fields = {}) => ({
  in: 'lab',
  people: 1,
  rate: '1000/s',
  from: `${atMs - 1}ms`,
  until: `${atMs}.5ms`,
  demand: 'equal',
  asks: [{ model: 'llm' }],
  ...fields,
});

export function scenarioOf(
  users: object[],
  {
    gpu = {},
    model = {},
    lab = {},
    tokens = 101,
    ...sections
  }: { gpu?: object; model?: object; lab?: object; [section: string]: unknown } = {},
) {
  const written = {
    scenario: 'profile',
    duration: '60s',
    regions: { here: { label: 'Here', latitude: 0, longitude: 0 } },
    models: { llm: { memory: '1GB', reads: 1, writes: 1, ...model } },
    profiles: { gpu: { prefill: { 100: '100ms' }, decode: { 1: '10ms', 2: '20ms' } } },
    demands: {
      equal: { gaps: ['100%', '100%'], contextTokens: [100, 100], generatedTokens: [tokens, tokens] },
    },
    clusters: {
      lab: {
        region: 'here',
        ...lab,
        nodes: {
          front: { types: ['gateway', 'index'] },
          gpu: { types: ['compute'], gpuMemory: '4GB', models: ['llm'], profile: 'gpu', slots: 4, ...gpu },
        },
      },
    },
    users,
    ...sections,
  };
  return loadScenarioText(stringify(written, { aliasDuplicateObjects: false }), 'profile.yaml');
}
