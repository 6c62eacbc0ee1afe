import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { problemsOf } from '../support/scenario-text.ts';

type Section = Record<string, object>;

describe('an invalid section', () => {
  for (const [name, section] of [
    ['dear-tariff', 'economy'],
    ['dear-tariff', 'parameters'],
    ['seat-recalled', 'clusters'],
    ['rolling-restart', 'clusters'],
    ['untrusted-newcomer', 'faults'],
    ['model-rollout', 'models'],
    ['own-data', 'pods'],
  ])
    it(`causes no errors in the sections that refer to it: ${section} of ${name}`, () => {
      const file = `scenarios/${name}.yaml`;
      const data = parse(readFileSync(file, 'utf8')) as Record<string, Section>;
      const entry = ['economy', 'parameters'].includes(section)
        ? data[section]
        : Object.values(data[section])[0];
      Object.assign(entry, { mistake: 1 });
      const found = problemsOf(stringify(data), file).map((problem) => problem.found);
      expect([...new Set(found)]).to.deep.equal(['unknown key "mistake"']);
    });
});
