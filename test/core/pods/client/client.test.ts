import { expect } from 'chai';
import { MAX_OPEN_PER_REQUESTER } from '../../../../core/schema/consent-documents.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { DEADLINE_EXCEEDED, OVERLOADED } from '../../../../core/schema/outcomes.ts';
import { podCluster, PodOwner, propose, signPolicy } from '../../../support/pods.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';

describe('a gateway handling a pod read', () => {
  it('returns DEADLINE_EXCEEDED for any deadline if no host replies', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'first');
    rig.drops = ({ kind, from }) => kind === kinds.POD_READ && from === rig.peer('front');
    const asked = Array.from({ length: 24 }, (_, i) =>
      ann.send(kinds.POD_READ, ann.reading(ann.peer, null), (i + 1) * 0.4 * SECOND_US),
    );
    rig.pump();
    rig.advance(10 * SECOND_US);
    const codes = asked.map((n) => (ann.answerTo(n)?.body as kinds.Refused).code);
    expect(new Set(codes)).to.deep.equal(new Set([DEADLINE_EXCEEDED]));
  });

  it('retries less often while every host refuses', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    ann.send(kinds.POD_READ, ann.reading(ann.peer, null), 60 * SECOND_US);
    const attempts = () => rig.sent.filter(({ kind }) => kind === kinds.POD_READ).length;
    rig.pump();
    rig.advance(20 * SECOND_US);
    const before = attempts();
    rig.advance(20 * SECOND_US);
    expect(attempts() - before).to.equal(2 * 10);
  });
});

describe('a gateway handling a consent proposal', () => {
  it('asks each host only once if the pod’s consent log is full', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr'])).start();
    const ann = new PodOwner(rig);
    const ben = new PodOwner(rig, 'ben');
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'first');
    const submit = (number: number) => {
      const proposal = propose(rig.cast, ben.peer, [ann.podId()], { number });
      return ben.consent(
        { matters: [{ proposal, understood: null, decided: null }] },
        ann.peer,
        {},
        11 * SECOND_US,
      )!;
    };
    for (let i = 1; i <= MAX_OPEN_PER_REQUESTER; i++) expect(submit(i).kind).to.equal(kinds.POD_CONSENTED);
    rig.sent.length = 0;
    const { body } = submit(MAX_OPEN_PER_REQUESTER + 1);
    expect(rig.sent.filter(({ kind }) => kind === kinds.POD_CONSENT)).to.have.length(2);
    expect(body).to.include({ code: OVERLOADED, retryAfterUs: 60 * SECOND_US });
  });
});
