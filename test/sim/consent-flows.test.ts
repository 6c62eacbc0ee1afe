import { expect } from 'chai';
import { POD_FOUND, POD_READ, REFUSED } from '../../core/schema/kinds.ts';
import { DELEGATED, EMERGENCY, STANDING } from '../../core/schema/consent-documents.ts';
import { AGENT_REVOKED } from '../../core/schema/agent-plan.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, OK } from '../../core/schema/outcomes.ts';
import type { ResolvedConsent } from '../../sim/scenario/pods/resolved-pods.ts';
import { simulate, type Simulation } from '../../sim/explore/simulate.ts';
import { witnessesOfConsent } from '../../sim/people/consent-intentions.ts';
import type { Watcher } from '../../sim/world/watcher.ts';
import { podScenario, withPodUsers } from './pod-scenario.ts';

const ALWAYS = 1_000_000;
/** A forger numbers its requests from here. */
const FORGED_N = 2 ** 40;

function passed(simulation: Simulation): Simulation {
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  return simulation;
}

const run = (consent: Partial<ResolvedConsent>): Simulation => passed(simulate(withPodUsers(consent)));

/** So, but people do much more. */
const runOften = (consent: Partial<ResolvedConsent>): Simulation => {
  const scenario = withPodUsers(consent);
  const pods = scenario.pods!.map((group) => ({ ...group, meanGapUs: 200_000 }));
  return passed(simulate({ ...scenario, pods }));
};

describe('consent flows between owners of pods and those who ask for their use', () => {
  it('R6.2-4: whoever is allowed reads, and has agents work with it; each use has its receipt', () => {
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
    for (const { platter } of machines)
      for (const { id } of podOwners.pods)
        for (const one of platter.records.get(`pod/${id}`)?.pod?.copy.receipts ?? [])
          kept.set(`${one.asker} ${one.askerBoot} ${one.n}`, one);
    const ofAgents = [...kept.values()].filter(({ use }) => use === 1);
    expect(ofAgents.length, 'two pods a step').to.be.at.least(6 * done.length);
    expect(new Set(ofAgents.map(({ reader }) => reader)).size).to.be.above(1);
  });

  it('R6.2-4: what is allowed beforehand holds though all of before was withdrawn twice', () => {
    const withdraw = (atUs: number) => ({
      ...{ kind: 'withdrawConsents' as const, atUs },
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
    it(`R6.2-4: ${witness} at first, and authorised in the end: nothing is used before`, () => {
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
    it(`R6.2-4: ${witness}: what fits is used under the pattern, by the word of whom the owner has left it to`, () => {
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
      const receipts = machines.flatMap(({ platter }) =>
        podOwners.pods.flatMap(({ id }) => platter.records.get(`pod/${id}`)?.pod?.copy.receipts ?? []),
      );
      expect(receipts.length).to.be.above(20);
      for (const one of receipts) {
        expect(one.authorisation).to.equal(authorisation);
        expect(one.pattern).not.to.equal('');
        // Of an emergency both locks are logged in full.
        expect(one.permission === null).to.equal(authorisation !== EMERGENCY);
      }
    });

  it('R6.2-4: a pattern that is withdrawn in mid-work ends what goes on under it', () => {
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

  it('R6.2-4: what an owner refuses by itself is used no more, whoever has authorised it, and beforehand', () => {
    const shares = { standingPpm: 400_000, delegatedPpm: 400_000 };
    const { world, checker } = runOften({ ...shares, vetoedPpm: ALWAYS, withinUs: 4_000_000 });
    const vetoed = world.consentFlows.all.filter(({ rounds }) =>
      rounds.some(({ vetoedUs }) => vetoedUs < Infinity),
    );
    expect(new Set(vetoed.map(({ fate }) => fate))).to.deep.equal(
      new Set(['standing', 'delegated', 'execute']),
    );
    // Some of those to whom it was left have authorised it after the owner had refused.
    expect(
      vetoed.some(({ rounds: [{ decided, veto }] }) => (decided?.version ?? 0) > veto!.version),
    ).to.equal(true);
    const refused = world.podOwners.requests.filter(
      ({ flow, code }) => flow !== null && code === CONSENT_REQUIRED,
    );
    expect(refused.length).to.be.above(3);
    expect(checker.counts()['access-consented'].checked).to.be.above(20);
  });

  it('R6.2-4: a visitor who reads again at once is given the pod as often as is authorised, and then refused', () => {
    const scenario = withPodUsers({ uses: 3 });
    const pods = scenario.pods!.map((group) => ({ ...group, againPpm: 1 }));
    const { podOwners, consentFlows } = passed(simulate({ ...scenario, pods })).world;
    const codes = consentFlows.all.map((flow) =>
      podOwners.requests.filter((one) => one.flow === flow).map(({ code }) => code),
    );
    expect(codes).to.deep.include([OK, OK, OK, CONSENT_REQUIRED]);
  });

  it('R6.2-4: what is authorised for few uses, or a short time, is asked for anew when that is over', () => {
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

  it('R6.1-6: what an owner writes by one device and has not read by the other is replaced by neither', () => {
    const { world, checker } = passed(
      simulate(podScenario({ secondDevicePpm: 500_000, readsPpm: 0, people: 1 })),
    );
    const [{ contexts, id }] = world.podOwners.pods;
    expect(contexts[0]).not.to.deep.equal(contexts[1]);
    const { copy } = world.machines[1].platter.records.get(`pod/${id}`)!.pod!;
    expect(copy.versions.length).to.be.above(1);
    expect(checker.counts()['writes-seen'].checked).to.be.above(5);
  });

  it('R6.2-4: what is rejected is used by nobody, and agents that need it do not begin', () => {
    const { world } = run({ rejectedPpm: ALWAYS });
    const seen = witnessesOfConsent(world);
    expect(seen).to.include('consent-rejected');
    expect(seen).not.to.include.oneOf(['consent-given', 'pod-used', 'pod-used-by-agent']);
    const asked = world.owners.agents.filter(({ consentFlows }) => consentFlows.length > 0);
    expect(asked.length).to.be.above(3);
    expect(asked.every(({ code, state }) => code === CONSENT_REQUIRED && state === null)).to.equal(true);
  });

  it('R6.2-4: what is withdrawn in mid-work ends the agents that need it, and readers are refused', () => {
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

  it('R6.2-4: a forger of consents is given nothing that its work does not allow', () => {
    const forger = { node: 'france/worker', as: 'consent-forger', sharePpm: ALWAYS, region: '' } as const;
    const scenario = withPodUsers(
      { withdrawnPpm: 500_000, withinUs: 10_000_000 },
      { malice: [{ ...forger, fromUs: 0, untilUs: null }] },
    );
    const heard = { forged: 0, given: 0, refused: 0 };
    const watcher: Watcher = {
      onHandled: (_, { kind, n, from, to }) => {
        if (n < FORGED_N || from === to) return;
        if (kind === POD_READ) heard.forged++;
        if (kind === POD_FOUND) heard.given++;
        if (kind === REFUSED) heard.refused++;
      },
    };
    passed(simulate(scenario, { watchers: [watcher] }));
    expect(heard.forged).to.be.above(30);
    // What it says again while it holds is its work, and on the owner's list.
    expect(heard.given).to.be.below(heard.refused / 2);
  });
});
