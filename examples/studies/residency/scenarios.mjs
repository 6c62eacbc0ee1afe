// Builds the scenarios of docs/studies/residency.md.
import { demandAt, MINUTES } from './day.mjs';

/** The region to which each policy confines a country's requests. Countries with the same region share their servers. */
export const POLICIES = {
  country: ({ region }) => region,
  continent: ({ region }) => region.split('/')[0],
  anywhere: () => 'anywhere',
};

/** Returns the window, in minutes after 00:00 UTC, that is centred on the countries' highest total demand. */
export function peakWindow(countries, minutes) {
  const totals = MINUTES.map((minute) => countries.reduce((sum, one) => sum + demandAt(one, minute), 0));
  return { start: totals.indexOf(Math.max(...totals)) - minutes / 2, minutes };
}

/** Spreads servers evenly. The first countries get the remainder. */
export function spread(countries, servers) {
  return countries.map((country, i) => ({
    ...country,
    servers: Math.ceil((servers - i) / countries.length),
  }));
}

export function buildScenario(name, policy, fleet, { start, minutes, resample }) {
  const server = {
    models: ['meta/llama-2-70b'],
    profile: 'llama2-70b-a100-tp2',
    gpuMemory: '160GB',
    slots: 32,
  };
  return {
    scenario: name,
    // The replay starts after 10 s, and the last answers need time to finish.
    duration: `${minutes + 3}min`,
    include: ['regions.yaml', 'gpus.yaml'],
    objective: { firstToken: '5s', perToken: '200ms' },
    templates: {
      entry: { types: ['gateway', 'index', 'bridge'], trust: 'verified' },
      server: { types: ['compute'], trust: 'verified', ...server },
    },
    clusters: Object.fromEntries(
      fleet.map((one) => [
        one.name,
        { region: one.region, exports: 'all', nodes: { entry: 1, server: one.servers } },
      ]),
    ),
    ...(fleet.length > 1 ? { peerings: 'full-mesh' } : {}),
    traces: fleet.map((country) => ({
      file: `${country.name}.csv`,
      in: country.name,
      model: 'meta/llama-2-70b',
      regions: policy === 'anywhere' ? 'anywhere' : [POLICIES[policy](country)],
      streamed: '100%',
      resample,
      start: `${start}min`,
      until: `${60 * minutes + 10}s`,
    })),
  };
}
