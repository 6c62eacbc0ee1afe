import { expect } from 'chai';
import fc from 'fast-check';
import { numberOfChange } from '../../../core/governance/documents/changes.ts';
import { beginChain } from '../../../core/governance/log/chain.ts';
import { findActiveEffects, configure } from '../../../core/governance/rules/effects.ts';
import { sortEffects } from '../../../core/governance/rules/rules.ts';
import type { NodeConfig } from '../../../core/schema/config.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { itProperty } from '../../support/property.ts';
import { TestPeers } from '../../support/test-peers.ts';

const time = fc.nat(4);
const retries = fc.nat(4);
const decisions = (...names: string[]) =>
  fc.array(
    fc.record({
      name: fc.constantFrom(...names),
      value: fc.option(retries),
      fromWallUs: time,
      lastsUs: fc.constantFrom(1, 2, 100),
    }),
    { maxLength: 4 },
  );
const cases = fc.record({
  own: decisions('retries'),
  limits: decisions('retries.least', 'retries.most'),
  local: retries,
  wallUs: time,
});

describe('effective settings against an independent model', () => {
  itProperty(
    'a parameter has its latest decided value, or else the local value within the limits in force',
    cases,
    ({ own, limits, local, wallUs }) => {
      const all = [...own, ...limits];
      const valueOf = (name: string, atUs: number): number | null => {
        const active = all.filter(
          (one) => one.name === name && one.fromWallUs <= atUs && atUs < one.fromWallUs + one.lastsUs,
        );
        const latestUs = Math.max(...active.map(({ fromWallUs }) => fromWallUs));
        return active.findLast(({ fromWallUs }) => fromWallUs === latestUs)?.value ?? null;
      };
      const expectedAt = (atUs: number): number =>
        valueOf('retries', atUs) ??
        Math.min(
          valueOf('retries.most', atUs) ?? Infinity,
          Math.max(valueOf('retries.least', atUs) ?? 0, local),
        );

      const effects = all.map(({ name, value, fromWallUs, lastsUs }, height) => ({
        change: {
          what: numberOfChange(name === 'retries' ? 'parameter' : 'limit'),
          name,
          value,
          subject: null,
          validator: null,
        },
        decision: `${height}`,
        height,
        fromWallUs,
        untilWallUs: fromWallUs + lastsUs,
        votesFromWallUs: 0,
      }));
      const charter = {
        scope: 'cluster',
        genesis: '',
        wallUs: 0,
        validators: [],
        tracks: [],
        council: null,
        signatures: [],
      };
      const chain = {
        ...beginChain(new TestPeers([]), { threshold: 1 }, charter),
        effects: sortEffects(effects),
      };
      const active = findActiveEffects(chain, wallUs);
      const { parameters } = configure(
        active,
        { parameters: { ...DEFAULT_PARAMETERS, retries: local } } as NodeConfig,
        0,
      );
      // A node keeps this value until the time at which it recomputes its configuration.
      expect(active.untilWallUs).to.be.above(wallUs);
      for (let atUs = wallUs; atUs < Math.min(active.untilWallUs, 8); atUs++)
        expect(parameters!.retries).to.equal(expectedAt(atUs));
      return active.settled.length > 0;
    },
    { seed: 1, runs: 2_000 },
  );
});
