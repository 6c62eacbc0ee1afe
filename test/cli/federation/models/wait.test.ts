import { expect } from 'chai';
import { awaitOrder, describeWait, type Wait } from '../../../../cli/federation/models/wait.ts';
import { CallFailed } from '../../../../live/client/caller.ts';
import type { ListedModel, ListedVersion } from '../../../../live/http/models/listed-models.ts';

const PATIENCE = { lookMs: 2, stallMs: 40 };

describe('waiting for a model order', () => {
  it('prints the status once, and fails with that status when progress stops', async () => {
    const reported: string[] = [];
    const never = new Promise<never>(() => undefined);
    let looks = 0;
    // The wait may exceed `stallMs` as long as there is progress.
    const look = (): Promise<Wait> => {
      const progress = String(Math.min(++looks, 30));
      return Promise.resolve({ what: 'it is being fetched', progress });
    };
    const end: unknown = await awaitOrder(never, look, (what) => reported.push(what), PATIENCE).catch(
      (error: unknown) => error,
    );
    expect(end).to.be.instanceOf(CallFailed);
    expect((end as Error).message).to.match(/^no progress for 0 s .*: it is being fetched$/);
    expect(reported).to.deep.equal(['it is being fetched']);
    expect(looks).to.be.greaterThan(30);
  });

  it("returns the order's result, or rejects with its error", async () => {
    const look = (): Promise<Wait> => Promise.resolve({ what: '', progress: '' });
    const later = new Promise((resolve) => setTimeout(() => resolve('done'), 10));
    expect(await awaitOrder(later, look, () => undefined, { ...PATIENCE, stallMs: 60_000 })).to.equal('done');
    const refused = Promise.reject(new CallFailed('NOT_ADMITTED'));
    const end: unknown = await awaitOrder(refused, look, () => undefined, PATIENCE).catch(
      (error: unknown) => error,
    );
    expect((end as Error).message).to.equal('NOT_ADMITTED');
  });

  it('distinguishes a download, a download without a source, and a trial', () => {
    const version = { id: 'b', version: 2, chunks: 3, held: 1 } as ListedVersion;
    const stable = { id: 'b', sequence: 2, previous: '' };
    const model: ListedModel = { name: 'm', stable, runs: null, versions: [version] };
    const whatOf = (one: ListedModel | undefined, holders: number | null): string =>
      describeWait(one, holders).what;
    expect(whatOf(model, 1)).to.equal('version 2 is being fetched');
    const progressAt = (fetchedBytes: number): string =>
      describeWait({ ...model, versions: model.versions.map((one) => ({ ...one, fetchedBytes })) }, 1)
        .progress;
    expect(progressAt(2), 'bytes of an unfinished chunk are progress').not.to.equal(progressAt(1));
    expect(whatOf(model, 0)).to.equal(
      'version 2 is being fetched, but no other reachable node has all of it',
    );
    const onTrial = { ...model, runs: { id: 'b', isTrial: true, isLoaded: true } };
    expect(whatOf(onTrial, 1)).to.match(/^version 2 is on trial/);
    expect(whatOf({ ...model, versions: [{ ...version, held: 3 }] }, 0)).to.match(
      /waiting for its turn in the rollout$/,
    );
    // If no node has tried the version, the node waits for the previous one, unless that is revoked.
    const before = { ...version, id: 'a', version: 1, held: 0, verdict: null, withdrawnFrom: null };
    const untried = {
      ...model,
      stable: { ...stable, previous: 'a' },
      versions: [{ ...version, held: 3 }, before],
    };
    expect(whatOf(untried, 0)).to.match(
      /starts with version 1, which is .* to start with 2, revoke version 1/,
    );
    const versions = [untried.versions[0]!, { ...before, withdrawnFrom: 'now' }];
    expect(whatOf({ ...untried, versions }, 0)).to.match(/^version 2 is downloaded/);
    expect(whatOf(undefined, null)).to.equal('the node knows no stable version');
  });
});
