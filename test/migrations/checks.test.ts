import { expect } from 'chai';
import { upgradeCheckNames, upgradeSummary } from '../../migrations/results/checks.ts';
import { loadScenarioText } from '../../sim/run/load.ts';

describe('the names of checks that no longer exist', () => {
  it('are accepted in a scenario, with a note', () => {
    const { expectations, notes } = loadScenarioText(
      `scenario: old
about: Names a retired check.
duration: 10s
regions: { eu/fr: { label: France, latitude: 48, longitude: 2 } }
clusters: { town: { region: eu/fr, nodes: { door: { types: [gateway, index] } } } }
expect: { always: [one-outcome, member-probing] }
`,
      'old.yaml',
    );
    expect(expectations.always).to.deep.equal(['one-outcome']);
    expect(notes!.join()).to.contain('member-probing');
  });

  it('are replaced in a saved run', () => {
    expect(upgradeCheckNames(['tellers-true', 'probes-kept'], 'always')).to.deep.equal(['validator-safety']);
    const invariants = {
      'validator-safety': { checked: 1 },
      'tellers-true': { aliasOf: 'validator-safety' },
    };
    expect(upgradeSummary({ invariants })).to.deep.equal({
      invariants: { 'validator-safety': { checked: 1 } },
    });
  });
});
