import { expect } from 'chai';
import { POD_FOUND, POD_READ, REFUSED } from '../../../../core/schema/kinds.ts';
import { DELEGATED, EMERGENCY, STANDING } from '../../../../core/schema/consent-documents.ts';
import { AGENT_REVOKED } from '../../../../core/schema/agent-plan.ts';
import type { Receipt } from '../../../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, OK } from '../../../../core/schema/outcomes.ts';
import type { ResolvedConsent } from '../../../../sim/scenario/pods/resolved-pods.ts';
import { simulate, type Simulation } from '../../../../sim/run/simulate.ts';
import { witnessesOfConsent } from '../../../../sim/people/consent/consent-intentions.ts';
import type { Watcher } from '../../../../sim/world/watcher.ts';
import { podScenario, withPodUsers } from '../../support/pod-scenario.ts';

const ALWAYS = 1_000_000;
/** The first request number that a forger uses. */
const FORGED_N = 2 ** 40;

function passed(simulation: Simulation): Simulation {
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  return simulation;
}

const run = (consent: Partial<ResolvedConsent>): Simulation => passed(simulate(withPodUsers(consent)));

/** Like `run`, with a higher rate of pod requests. */
const runOften = (consent: Partial<ResolvedConsent>): Simulation => {
  const scenario = withPodUsers(consent);
  const pods = scenario.pods!.map((group) => ({ ...group, meanGapUs: 200_000 }));
  return passed(simulate({ ...scenario, pods }));
};

describe('consent flows between pod owners and requesters', () => {
  it('R6.2-4: authorised readers and agents use the pod, and their uses leave receipts', () => {
    const { world, checker } = run({});
    const { consentFlows, podOwners, owners, machines } = world;
    expect(consentFlows.all.length).to.be.above(8);
    expect(consentFlows.all.every(({ state }) => state === 'permitted')).to.equal(true);
    const reads = podOwners.requests.filter(({ act, person, pod }) => act === 'read' && person !== pod.owner);
    expect(reads.some(({ code }) => code === OK)).to.equal(true);
    const done = owners.agents.filter(({ state }) => state?.step === 3);
    expect(done.length).to.be.above(3);
    for (const name of ['access-consented', 'receipts-true'])
      expect(checker.counts()[name].checked, name).to.be.above(20);
    const kept = new Map<string, Receipt>();
    for (const { disk } of machines)
      for (const { id } of podOwners.pods)
        for (const one of disk.records.get(`pod/${id}`)?.pod?.copy.receipts ?? [])
          kept.set(`${one.asker} ${one.askerBoot} ${one.n}`, one);
    const ofAgents = [...kept.values()].filter(({ use }) => use === 1);
    expect(ofAgents.length, 'two pods a step').to.be.at.least(6 * done.length);
    expect(new Set(ofAgents.map(({ reader }) => reader)).size).to.be.above(1);
  });

  it('R6.2-4: new standing consent works after all earlier consent was withdrawn twice', () => {
    const withdraw = (atUs: number) => ({
      kind: 'withdrawConsents' as const,
      atUs,
      pods: ['p1', 'p2', 'p3', 'p4'],
    });
    const orders = [withdraw(40e6), withdraw(41e6)];
    const { world } = passed(simulate(withPodUsers({ standingPpm: ALWAYS }, { orders })));
    const late = world.owners.agents.filter(({ askedUs }) => askedUs > 41e6);
    expect(late.length).to.be.above(2);
    for (const { code } of late) expect(code).to.equal(OK);
  });

  for (const [fate, witness] of [
    ['clarifiedPpm', 'consent-clarified'],
    ['modifiedPpm', 'consent-modified'],
    ['deferredPpm', 'consent-deferred'],
  ] as const)
    it(`R6.2-4: after ${witness}, the pod is used only once the owner authorises it`, () => {
      const { world } = run({ [fate]: ALWAYS });
      const seen = witnessesOfConsent(world);
      expect(seen).to.include.members([witness, 'consent-given', 'pod-used', 'pod-used-by-agent']);
      for (const { rounds, state } of world.consentFlows.all) {
        if (state !== 'permitted') continue;
        expect(rounds.length).to.equal(fate === 'deferredPpm' ? 1 : 2);
        expect(rounds[0].authorisedUs === Infinity).to.equal(fate !== 'deferredPpm');
      }
    });

  for (const [share, witness, authorisation] of [
    ['standingPpm', 'consent-standing', STANDING],
    ['delegatedPpm', 'consent-delegated', DELEGATED],
    ['emergencyPpm', 'consent-emergency', EMERGENCY],
  ] as const)
    it(`R6.2-4: ${witness}: matching uses are permitted under the pattern, with the required approvals`, () => {
      const { world } = run({ [share]: ALWAYS });
      const { consentFlows, machines, podOwners } = world;
      expect(witnessesOfConsent(world)).to.include.members([witness, 'pod-used', 'pod-used-by-agent']);
      const permitted = consentFlows.all.filter(({ state }) => state === 'permitted');
      expect(permitted.length).to.be.above(8);
      for (const { permission, pod, proposer } of permitted) {
        const { pattern, understood, decided } = permission!;
        expect(pattern!.terms).to.include({ authorisation, proposer, owner: pod.owner });
        const by = [understood, decided].map((word) => word?.by ?? null);
        const { delegate } = pattern!.terms;
        const isOwn = authorisation === STANDING;
        expect([pod.owner, proposer].includes(delegate)).to.equal(isOwn);
        expect(by).to.deep.equal(
          isOwn ? [null, null] : [authorisation === EMERGENCY ? delegate : null, delegate],
        );
      }
      const receipts = machines.flatMap(({ disk }) =>
        podOwners.pods.flatMap(({ id }) => disk.records.get(`pod/${id}`)?.pod?.copy.receipts ?? []),
      );
      expect(receipts.length).to.be.above(20);
      for (const one of receipts) {
        expect(one.authorisation).to.equal(authorisation);
        expect(one.pattern).not.to.equal('');
        // Only an emergency receipt records the full permission, with both approvals.
        expect(one.permission === null).to.equal(authorisation !== EMERGENCY);
      }
    });

  it('R6.2-4: withdrawing a pattern stops the agents and reads that rely on it', () => {
    const shares = { standingPpm: 400_000, delegatedPpm: 300_000, emergencyPpm: 300_000 };
    const { world } = run({ ...shares, withdrawnPpm: ALWAYS, withinUs: 3_000_000 });
    const over = world.consentFlows.all.filter(({ withdrawnUs }) => withdrawnUs < Infinity);
    expect(new Set(over.map(({ fate }) => fate)).size).to.equal(3);
    const ended = world.owners.agents.filter(({ code }) => code === CONSENT_REQUIRED);
    expect(ended.some(({ state }) => state?.state === AGENT_REVOKED)).to.equal(true);
    expect(
      world.podOwners.requests.some(({ flow, code }) => flow !== null && code === CONSENT_REQUIRED),
    ).to.equal(true);
  });

  it('R6.2-4: an owner’s veto overrides direct, standing and delegated consent', () => {
    const shares = { standingPpm: 400_000, delegatedPpm: 400_000 };
    const { world, checker } = runOften({ ...shares, vetoedPpm: ALWAYS, withinUs: 4_000_000 });
    const vetoed = world.consentFlows.all.filter(({ rounds }) =>
      rounds.some(({ vetoedUs }) => vetoedUs < Infinity),
    );
    expect(new Set(vetoed.map(({ fate }) => fate))).to.deep.equal(
      new Set(['standing', 'delegated', 'execute']),
    );
    // Some delegates authorised the use after the owner's veto.
    expect(
      vetoed.some(({ rounds: [{ decided, veto }] }) => (decided?.version ?? 0) > veto!.version),
    ).to.equal(true);
    const refused = world.podOwners.requests.filter(
      ({ flow, code }) => flow !== null && code === CONSENT_REQUIRED,
    );
    expect(refused.length).to.be.above(3);
    expect(checker.counts()['access-consented'].checked).to.be.above(20);
  });

  it('R6.2-4: repeated reads succeed up to the authorised count and are then rejected', () => {
    const scenario = withPodUsers({ uses: 3 });
    const pods = scenario.pods!.map((group) => ({ ...group, againPpm: 1 }));
    const { podOwners, consentFlows } = passed(simulate({ ...scenario, pods })).world;
    const codes = consentFlows.all.map((flow) =>
      podOwners.requests.filter((one) => one.flow === flow).map(({ code }) => code),
    );
    expect(codes).to.deep.include([OK, OK, OK, CONSENT_REQUIRED]);
  });

  it('R6.2-4: consent is requested again after it is used up or expires', () => {
    const limited = runOften({ uses: 2 });
    expect(limited.checker.counts()['uses-limited'].checked).to.be.above(10);
    const brief = runOften({ lastsUs: 10_000_000 });
    for (const { world } of [limited, brief]) {
      const { podOwners, consentFlows } = world;
      const reads = podOwners.requests.filter(({ flow }) => flow !== null);
      expect(reads.some(({ code }) => code === CONSENT_REQUIRED)).to.equal(true);
      const [{ pod, proposer }] = consentFlows.all;
      expect(
        consentFlows.all.filter((one) => one.pod === pod && one.proposer === proposer).length,
      ).to.be.above(1);
    }
  });

  it('R6.1-6: concurrent writes from an owner’s two devices are both kept', () => {
    const { world, checker } = passed(
      simulate(podScenario({ secondDevicePpm: 500_000, readsPpm: 0, people: 1 })),
    );
    const [{ contexts, id }] = world.podOwners.pods;
    expect(contexts[0]).not.to.deep.equal(contexts[1]);
    const { copy } = world.machines[1].disk.records.get(`pod/${id}`)!.pod!;
    expect(copy.versions.length).to.be.above(1);
    expect(checker.counts()['write-version-vectors'].checked).to.be.above(5);
  });

  it('R6.2-4: after a rejection the pod is not used and dependent agents do not start', () => {
    const { world } = run({ rejectedPpm: ALWAYS });
    const seen = witnessesOfConsent(world);
    expect(seen).to.include('consent-rejected');
    expect(seen).not.to.include.oneOf(['consent-given', 'pod-used', 'pod-used-by-agent']);
    const asked = world.owners.agents.filter(({ consentFlows }) => consentFlows.length > 0);
    expect(asked.length).to.be.above(3);
    expect(asked.every(({ code, state }) => code === CONSENT_REQUIRED && state === null)).to.equal(true);
  });

  it('R6.2-4: withdrawing consent stops running agents and rejects readers', () => {
    const { world } = run({ withdrawnPpm: ALWAYS, withinUs: 3_000_000 });
    const { consentFlows, owners, podOwners } = world;
    expect(consentFlows.all.filter(({ withdrawnUs }) => withdrawnUs < Infinity).length).to.be.above(5);
    expect(
      owners.agents.some(({ state, code }) => state?.state === AGENT_REVOKED && code === CONSENT_REQUIRED),
    ).to.equal(true);
    expect(podOwners.requests.some(({ flow, code }) => flow !== null && code === CONSENT_REQUIRED)).to.equal(
      true,
    );
  });

  it('R6.2-4: a consent forger gains no access beyond its legitimate jobs', () => {
    const forger = { node: 'france/worker', as: 'consent-forger', sharePpm: ALWAYS, region: '' } as const;
    const scenario = withPodUsers(
      { withdrawnPpm: 500_000, withinUs: 10_000_000 },
      { malice: [{ ...forger, fromUs: 0, untilUs: null }] },
    );
    const received = { forged: 0, given: 0, refused: 0 };
    const watcher: Watcher = {
      onHandled: (_, { kind, n, from, to }) => {
        if (n < FORGED_N || from === to) return;
        if (kind === POD_READ) received.forged++;
        if (kind === POD_FOUND) received.given++;
        if (kind === REFUSED) received.refused++;
      },
    };
    passed(simulate(scenario, { watchers: [watcher] }));
    expect(received.forged).to.be.above(30);
    // Replaying a permission that is still valid succeeds, and is recorded in the owner's log.
    expect(received.given).to.be.below(received.refused / 2);
  });
});
