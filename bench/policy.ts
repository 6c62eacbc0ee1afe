import { allowsStorage, compilePolicy, isDurablePlace } from '../core/schema/location-policy.ts';
import type { BenchmarkResults } from './main.ts';

const DECISIONS = 1_000_000;
const ROUNDS = 5;
const REGIONS = ['eu/fr', 'eu/de', 'americas/br', 'asia/jp', 'eu/fr/paris', 'europe', 'eu', 'africa/ke'];

/**
 * Times one data location check against a compiled policy. The baseline is a map lookup of the region, which does no
 * prefix matching.
 */
export function measure(): BenchmarkResults {
  const rule = compilePolicy('eu/fr', {
    allowedRegions: ['asia/jp', 'asia/kr', 'americas/br', 'eu'],
    requiredRegion: 'eu/fr',
    crossBorderAllowed: true,
    encryptionRequired: false,
    retention: { maxDays: null, legalHold: false },
  });
  const known = new Map(REGIONS.map((region, i) => [region, i < 5]));
  let allowed = 0;
  const decide = bestOf((region) => {
    if (allowsStorage(rule, region)) allowed++;
    if (isDurablePlace(rule, region)) allowed++;
  });
  const lookUp = bestOf((region) => {
    if (known.get(region) === true) allowed++;
  });
  return {
    decisionUs: Math.round((decide / 2) * 10_000) / 10_000,
    lookUpUs: Math.round(lookUp * 10_000) / 10_000,
    ratioToLookUp: Math.round((decide / 2 / lookUp) * 10) / 10,
    allowed,
  };
}

function bestOf(call: (region: string) => void): number {
  let bestUs = Infinity;
  for (let round = 0; round < ROUNDS; round++) {
    const start = process.hrtime.bigint();
    for (let i = 0; i < DECISIONS; i++) call(REGIONS[i & 7]);
    bestUs = Math.min(bestUs, Number(process.hrtime.bigint() - start) / 1_000 / DECISIONS);
  }
  return bestUs;
}
