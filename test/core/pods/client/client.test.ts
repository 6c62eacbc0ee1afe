import { expect } from 'chai';
import * as kinds from '../../../../core/schema/kinds.ts';
import { DEADLINE_EXCEEDED } from '../../../../core/schema/outcomes.ts';
import { podCluster, PodOwner, signPolicy } from '../../../support/pods.ts';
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
