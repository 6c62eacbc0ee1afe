import { expect } from 'chai';
import { DISPLACED } from '../../../../core/pods/base/capacity.ts';
import { EMPTY_CONSENT_LOG } from '../../../../core/schema/consent-documents.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../../core/schema/outcomes.ts';
import { signWithdrawal } from '../../../../sim/people/consent/signed-consent.ts';
import { contentOf, podCluster, PodOwner, propose, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';
import { inEnglish } from '../../../support/reasons.ts';

const LIMIT = 4;
const LONG_US = 60 * SECOND_US;

/** Starts a cluster in which Ann and Ben each have a pod. Only the gateway, or only the hosts, have a small table. */
function start(small: string, maxPodRequests = LIMIT) {
  const specs = podCluster(['eu/fr', 'eu/fr', 'eu/fr']).map((spec) =>
    spec.name.startsWith(small) ? { ...spec, parameters: { maxPodRequests } } : spec,
  );
  const rig = new Rig(specs).start();
  const [ann, ben] = ['ann', 'ben'].map((name) => new PodOwner(rig, name));
  for (const owner of [ann, ben]) owner.write(signPolicy(rig.cast, owner.peer, 1, 1), 'first');
  // Without confirmations from the other hosts, every metadata update stays open.
  rig.drops = ({ kind }) => kind === kinds.POD_METADATA_STORED;
  return { rig, ann, ben };
}

function send(caller: PodOwner, kind: number, body: object) {
  const n = caller.send(kind, body, LONG_US);
  caller.rig.pump();
  return n;
}

function askForConsent(caller: PodOwner, owner: PodOwner, number: number) {
  const proposal = propose(caller.rig.cast, caller.peer, [owner.podId()], {
    number,
    untilWallUs: soon(caller.rig),
  });
  const reported = { ...EMPTY_CONSENT_LOG, matters: [{ proposal, understood: null, decided: null }] };
  return send(caller, kinds.POD_CONSENT, { owner: owner.peer, number: 1, submitted: reported, taken: [] });
}

function soon(rig: Rig) {
  return rig.nowUs + rig.wallOffsetUs + 10 * LONG_US;
}

function withdrawing({ rig, peer }: PodOwner, pod: string) {
  const all = signWithdrawal(rig.cast, peer, pod, '', rig.nowUs + rig.wallOffsetUs);
  return { owner: peer, number: 1, submitted: { ...EMPTY_CONSENT_LOG, all }, taken: [] };
}

const REQUESTS = {
  'policy change': (owner: PodOwner) =>
    send(owner, kinds.POD_RULE, { policy: signPolicy(owner.rig.cast, owner.peer, 1, 2) }),
  withdrawal: (owner: PodOwner) => send(owner, kinds.POD_CONSENT, withdrawing(owner, owner.podId())),
  deletion: (owner: PodOwner) =>
    send(owner, kinds.POD_DELETE, { deletion: owner.deletion(), knownHosts: [] }),
};

/** Sends enough requests to fill the table of every host. */
function flood(request: (i: number) => number) {
  return Array.from({ length: 3 * LIMIT }, (_, i) => request(i + 1));
}

function isStored({ rig }: PodOwner, pod: string, name: string) {
  const { metadata } = rig.node('host-1').pods!.entries.get(pod)!;
  if (name === 'policy change') return metadata.policy!.terms.version === 2;
  return (name === 'deletion' ? metadata.deletion : metadata.consentLog.all) !== null;
}

function errorOf(caller: PodOwner, n: number) {
  const { code, detail } = caller.answerTo(n)!.body as kinds.Refused;
  return [ERROR_CODES[code], detail];
}

describe('a full table of pod requests', () => {
  for (const small of ['front', 'host'])
    describe(small === 'front' ? 'at a gateway' : 'at a host', () => {
      for (const [name, request] of Object.entries(REQUESTS))
        for (const [others, other] of Object.entries({ 'consent request': null, ...REQUESTS }))
          it(`admits an owner’s ${name} while another caller repeats a ${others}`, () => {
            const { rig, ann, ben } = start(small);
            flood((i) => (other === null ? askForConsent(ben, ann, i) : other(ben)));
            expect(isStored(ann, ann.podId(), name)).to.equal(false);
            request(ann);
            expect(isStored(ann, ann.podId(), name)).to.equal(true);
            const { podClient, pods } = rig.node(small === 'front' ? small : 'host-1');
            expect((podClient?.pending ?? pods!.works).size).to.be.at.most(LIMIT);
          });

      it('serves an owner’s read and write during a flood of consent requests', () => {
        const { rig, ann, ben } = start(small);
        flood((i) => askForConsent(ben, ann, i));
        const read = send(ann, kinds.POD_READ, ann.reading(ann.peer, null));
        expect(ann.answerTo(read)!.kind).to.equal(kinds.POD_FOUND);
        const policy = signPolicy(rig.cast, ann.peer, 1, 1);
        const write = { policy, content: contentOf('second'), context: [], opening: null };
        expect(ann.answerTo(send(ann, kinds.POD_WRITE, write))!.kind).to.equal(kinds.POD_WRITTEN);
      });

      it('serves other callers while one owner repeats a policy change', () => {
        const { rig, ann, ben } = start(small);
        flood(() => REQUESTS['policy change'](ben));
        const read = send(ann, kinds.POD_READ, ann.reading(ann.peer, null));
        expect(ann.answerTo(read)!.kind).to.equal(kinds.POD_FOUND);
        const policy = signPolicy(rig.cast, ann.peer, 1, 1);
        const write = { policy, content: contentOf('second'), context: [], opening: null };
        expect(ann.answerTo(send(ann, kinds.POD_WRITE, write))!.kind).to.equal(kinds.POD_WRITTEN);
      });

      it('lets a caller that holds most slots displace only its own requests', () => {
        const { ann, ben } = start(small);
        const asked = askForConsent(ann, ben, 1);
        const [first] = flood(() => REQUESTS['policy change'](ben));
        expect(errorOf(ben, first)).to.deep.equal(['UNKNOWN_OUTCOME', DISPLACED]);
        expect(ann.answerTo(asked)).to.equal(null);
      });

      it('displaces the oldest request of the lowest priority, and reports its outcome as unknown', () => {
        const { ann, ben } = start(small);
        const policy = REQUESTS['policy change'](ann);
        const asked = [1, 2, 3].map((i) => askForConsent(ben, ann, i));
        REQUESTS.withdrawal(ann);
        expect(errorOf(ben, asked[0])).to.deep.equal(['UNKNOWN_OUTCOME', DISPLACED]);
        expect([ann.answerTo(policy), ben.answerTo(asked[1])]).to.deep.equal([null, null]);
      });

      it('keeps a withdrawal open in preference to a newer consent request', () => {
        const { ann, ben } = start(small);
        const withdrawal = REQUESTS.withdrawal(ann);
        const asked = [1, 2, 3].map((i) => askForConsent(ben, ann, i));
        REQUESTS['policy change'](ann);
        expect(errorOf(ben, asked[0])).to.deep.equal(['UNKNOWN_OUTCOME', DISPLACED]);
        expect(ann.answerTo(withdrawal)).to.equal(null);
      });

      it('gives no priority to a withdrawal that the owner did not send', () => {
        const { ann, ben } = start(small);
        const asked = [1, 2, 3, 4].map((i) => askForConsent(ben, ann, i));
        send(ben, kinds.POD_CONSENT, withdrawing(ann, ann.podId()));
        expect(asked.map((n) => ben.answerTo(n))).to.deep.equal([null, null, null, null]);
      });
    });

  it('refuses even a deletion if the limit is zero', () => {
    const { ann } = start('front', 0);
    expect(inEnglish(errorOf(ann, REQUESTS.deletion(ann))[0])).to.equal('OVERLOADED');
  });
});
