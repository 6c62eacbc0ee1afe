import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { PREDICTIONS, summarizeErrors, type Basis } from '../../bench/estimate/errors.ts';
import { DATA_FILES, llamaServer, readServers } from '../../bench/estimate/published.ts';
import { classOf, HELD_OUT_ERRORS } from '../../sim/scenario/estimate/accuracy.ts';
import { formatEstimate } from '../../sim/scenario/estimate/include-file.ts';
import { requireData } from '../support/outside-data.ts';
import { ROOT } from '../support/repository.ts';

describe('estimated profiles', () => {
  it('have the stated errors on held-out benchmarks', function () {
    this.timeout(240_000);
    const [file] = DATA_FILES.map((name) => requireData(this, name));
    const heldOut = readServers(join(file, '../..')).filter(({ isHeldOut }) => isHeldOut);
    for (const [serverClass, stated] of Object.entries(HELD_OUT_ERRORS)) {
      const servers = heldOut.filter(({ server }) => classOf(server) === serverClass);
      for (const [basis, errors] of Object.entries(stated)) {
        const { median, p90 } = summarizeErrors(servers.flatMap(PREDICTIONS[basis as Basis]));
        expect([median, p90].map(Math.round), `${serverClass}, ${basis}`).to.deep.equal(errors);
      }
    }
  });

  it('in gpus-70b.yaml are what the estimator writes', () => {
    const shipped = parse(readFileSync(join(ROOT, 'scenarios/gpus-70b.yaml'), 'utf8'));
    for (const gpu of ['a100', 'h100']) {
      const name = `${gpu}x4`;
      const written = parse(
        formatEstimate(llamaServer('Llama-3.1-70B', gpu, 4), { name, model: 'meta/llama-3.1-70b' }),
      );
      expect(shipped.profiles).to.deep.include(written.profiles);
      expect(shipped.templates).to.deep.include(written.templates);
    }
  });
});
