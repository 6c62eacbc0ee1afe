import { mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { TINY_EMBED } from '../inference/tiny-models.ts';

describe('a model that loads slowly', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setInterval'] }));
  afterEach(() => mock.timers.reset());

  it('is reported every ten seconds, until it has loaded', async () => {
    const reports: string[] = [];
    let isLoading = true;
    const loading = Accelerator.create({
      provider: 'cpu',
      models: [{ name: 'slow', path: TINY_EMBED }],
      onLoading: (model, seconds) => reports.push(`${model} ${seconds}`),
    }).finally(() => (isLoading = false));
    const isUnreported = (): boolean => isLoading && reports.length === 0;
    while (isUnreported()) {
      await sleep(1);
      mock.timers.tick(20_000);
    }
    const accelerator = await loading;
    mock.timers.tick(20_000);
    await accelerator.close();
    expect(reports).to.deep.equal(['slow 10', 'slow 20']);
  });
});
