import * as kinds from '../../core/schema/kinds.ts';
import { podCluster, PodOwner, signPolicy } from '../support/pods.ts';
import { Rig, SECOND_US } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const OF_PODS = [
  kinds.POD_WRITE,
  kinds.POD_READ,
  kinds.POD_DELETE,
  kinds.POD_RULE,
  kinds.POD_WRITTEN,
  kinds.POD_FOUND,
  kinds.POD_DELETED,
  kinds.POD_RULED,
  kinds.POD_COPY,
  kinds.POD_OFFER,
  kinds.POD_KEPT,
  kinds.POD_CHUNK_WANTED,
  kinds.POD_CHUNK,
  kinds.POD_VERSIONS_WANTED,
  kinds.POD_VERSIONS,
  kinds.POD_METADATA,
  kinds.POD_METADATA_STORED,
  kinds.REFUSED,
];

describe('golden transcripts of pods', () => {
  it('a pod is written, replicated and read, then deleted while one host is down', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/fr', 'eu/fr'])).start();
    const play = new Transcript(rig);
    const ann = new PodOwner(rig);
    play.act('Start-up', []);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary', [], SECOND_US / 4);
    play.act('Ann writes, and is acknowledged once two hosts have stored the version', OF_PODS);
    rig.advance(10 * SECOND_US);
    play.act('The hosts maintain the replicas', OF_PODS);
    ann.read();
    play.act('Ann reads the pod', OF_PODS);
    rig.crash('host-2');
    rig.advance(20 * SECOND_US);
    play.act('One host is down', []);
    const n = ann.send(kinds.POD_DELETE, { deletion: ann.deletion(), knownHosts: [] }, 2 * SECOND_US);
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('Ann deletes the pod; the reply names the missing host and has no certificate', OF_PODS);
    if (ann.answerTo(n) === null) throw new Error('the deletion got no reply');
    rig.boot('host-2');
    rig.pump();
    rig.advance(5 * SECOND_US);
    play.act('The host restarts with a replica of the deleted pod', OF_PODS);
    ann.send(kinds.POD_DELETE, { deletion: ann.deletion(), knownHosts: [] }, 2 * SECOND_US);
    rig.pump();
    rig.advance(3 * SECOND_US);
    play.act('Ann retries, and receives the certificate', OF_PODS);
    ann.read();
    play.act('Reading the deleted pod fails', OF_PODS);
    play.compare('a-pod-and-its-end');
  });

  it('contradictory policies, unsatisfiable policies and reads without consent are refused', () => {
    const rig = new Rig(podCluster(['eu/fr', 'eu/de', 'eu/de'])).start();
    const play = new Transcript(rig);
    const ann = new PodOwner(rig);
    play.act('Start-up', []);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1, { requiredRegion: 'asia' }), 'diary');
    play.act('A policy that contradicts itself', OF_PODS);
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary', [], 10 * SECOND_US);
    play.act('Only one host is eligible, so the write is marked as fragile', OF_PODS);
    ann.rule(signPolicy(rig.cast, ann.peer, 1, 2, { allowedRegions: ['asia'], crossBorderAllowed: true }));
    play.act('A policy for a region without hosts', OF_PODS);
    new PodOwner(rig, 'ben').read(ann.peer);
    play.act('Ben tries to read without consent', OF_PODS);
    play.compare('what-a-policy-refuses');
  });
});
