import type { Envelope } from '../../core/kernel/envelope.ts';
import { POD_FOUND, POD_READ } from '../../core/schema/kinds.ts';
import type { ConsentFlow } from '../people/consent/consent-flow.ts';
import type { Fact } from './frame.ts';
import { nameRequest } from '../base/names.ts';
import type { World } from '../world/world.ts';

/** Emits one fact per read of a pod by someone other than its owner, naming the host and the consent used. */
export class PodAccesses {
  private readonly tell: (fact: Fact) => void;
  /** The consent that each request cites. */
  private readonly grounds = new Map<string, ConsentFlow>();
  private readonly reported = new Set<string>();

  constructor(tell: (fact: Fact) => void) {
    this.tell = tell;
  }

  onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, origin, originBoot, n } = envelope;
    if ((kind !== POD_FOUND && kind !== POD_READ) || world.podOwners.isChunkCall(envelope)) return;
    const key = `${origin}/${originBoot}/${n}`;
    if (kind === POD_READ) {
      const signature = envelope.body.permission?.proposal.signature;
      const ground = signature === undefined ? undefined : world.consentFlows.flowOf(signature);
      if (ground !== undefined) this.grounds.set(key, ground);
      return;
    }
    const host = world.machines.at(from);
    if (from === to || to >= world.machines.length || host?.spec.types.includes('pod-host') !== true) return;
    const request = world.podOwners.requestOf(envelope);
    const ground = this.grounds.get(key);
    const pod = request?.pod ?? ground?.pod;
    if (pod === undefined || request?.person === pod.owner || this.reported.has(`${from} ${key}`)) return;
    this.reported.add(`${from} ${key}`);
    const who = ground === undefined ? world.identities.names[request!.person] : nameUser(world, ground);
    this.tell({
      timeUs: world.nowUs,
      node: host.spec.name,
      sort: 'pod',
      what: 'pod-given',
      subject: pod.name,
      about: world.machines[to].spec.name,
      level: 0,
      others: [],
      why: `${who}, ${ground === undefined ? 'without a consent that it names' : 'by consent of its owner'}`,
    });
  }
}

/** Names the agent, request or person for which a consent was requested. */
function nameUser({ owners, users, identities }: World, ground: ConsentFlow): string {
  const agent = owners.agents.findLast(({ consentFlows }) => consentFlows.includes(ground));
  if (agent !== undefined) return agent.asked.label;
  const request = users.requests.findLast(({ consentFlows }) => consentFlows.includes(ground));
  return request === undefined ? identities.names[ground.proposer] : `request ${nameRequest(request)}`;
}
