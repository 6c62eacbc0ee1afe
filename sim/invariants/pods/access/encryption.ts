import { OPENED, POD_COPY, STORE } from '../../../../core/schema/kinds.ts';
import type { Kind } from '../../../../core/kernel/payload.ts';
import { KINDS } from '../../../../core/node/protocol.ts';
import type { PodCopied } from '../../../../core/schema/pod-records.ts';
import type { OwnedAgent } from '../../../people/agents/owned-agent.ts';
import type { OwnedPod, PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { refsIn } from '../../../base/contents.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { Guarantee, type Sent, type Handled } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';

/** Network messages and disk writes that refer to blobs. Accelerator requests stay in memory and are excluded. */
const NAMING: readonly Kind[] = KINDS.flatMap((entry) =>
  entry !== undefined && entry.hasRefs && (entry.type !== 'DEVICE' || entry.kind === STORE)
    ? [entry.kind]
    : [],
);

/** Checks the protection of all pod keys, and of blobs written under a policy that requires encryption (R6.1-4). */
export class PodEncryptionCheck extends Guarantee {
  readonly name = 'sealed-pods';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'data that must be encrypted is never in plaintext on a disk or link, and is decrypted only where its owner allows';
  readonly watches = { sent: NAMING, handled: [OPENED], ticks: true } as const;

  override onSent(world: World, envelope: Sent<PodEncryptionCheck>): void {
    const { from, to, kind, body } = envelope;
    const { machines, sealedContents } = world;
    if (from >= machines.length || to >= machines.length || from === to) return;
    if (kind === POD_COPY) this.checkHolder(world, body, to);
    for (const { hash } of refsIn(kind, body)) {
      const write = this.writeToSeal(hash);
      const where = to < 0 ? 'its disk' : machines[to].spec.name;
      if (write !== null) {
        this.checked++;
        this.violate(
          world,
          `${nameOf(write.pod)}: ${machines[from].spec.name} sends ${hash} to ${where} in plaintext`,
        );
      }
      const key = sealedContents.wrapped.get(hash);
      if (key === undefined || to < 0) continue;
      this.checked++;
      const pod = world.podOwners.podOf(key.pod);
      const isHolder = machines[to].spec.podStorage?.encryption === true;
      if (pod !== undefined && !isHolder && !mayDecrypt(world, pod, to))
        this.violate(world, `${nameOf(pod)}: a key is sent to ${where}, which may not decrypt the pod`);
    }
  }

  /** A host without encryption support could never decrypt its replica. */
  private checkHolder(world: World, { policy: { terms } }: PodCopied, to: number): void {
    if (!terms.policy.encryptionRequired) return;
    this.checked++;
    const { podStorage, name } = world.machines[to].spec;
    if (podStorage?.encryption !== true)
      this.violate(world, `a replica that must be encrypted is sent to ${name}, which stores no keys`);
  }

  override onHandled(world: World, { to, body }: Handled<PodEncryptionCheck>): void {
    const { content } = body;
    const write = content === null ? null : this.writeToSeal(content.hash);
    if (content === null || write === null) return;
    this.checked++;
    if (!mayDecrypt(world, write.pod, to))
      this.violate(
        world,
        `${nameOf(write.pod)}: ${world.machines[to].spec.name} has decrypted ${content.hash} without permission`,
      );
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;
    for (const { disk, spec } of world.machines) {
      for (const hash of disk.contents.keys()) {
        const write = this.writeToSeal(hash);
        if (world.sealedContents.sealed.has(hash)) this.checked++;
        if (write !== null)
          this.violate(world, `${nameOf(write.pod)}: ${hash} is stored on ${spec.name} in plaintext`);
      }
      for (const id of disk.keys.values()) {
        this.checked++;
        const pod = world.podOwners.podOf(id);
        if (pod !== undefined && spec.podStorage?.encryption !== true)
          this.violate(
            world,
            `${nameOf(pod)}: a key is stored on ${spec.name}, which declares no encryption`,
          );
      }
    }
  }

  /** Returns the write that created a blob if the blob must be encrypted, or else null. */
  private writeToSeal(hash: string): PodRequest | null {
    const write = this.lineage.writeOf(hash);
    const policy = write?.pod.policies[write.policyVersion - 1];
    return policy?.document.terms.policy.encryptionRequired === true ? write! : null;
  }
}

/** Returns true if the node may decrypt the pod: as the gateway of a permitted reader, or to run a model with consent. */
function mayDecrypt({ users, owners, machines, podOwners }: World, pod: OwnedPod, node: number): boolean {
  const isVisited = pod.requests.some(
    ({ act, askedOf, isConsented, person }) =>
      (act === 'write' || act === 'read') && (isConsented || person === pod.owner) && askedOf.includes(node),
  );
  const { spec, cluster } = machines[node];
  const mayCompute = spec.compute !== null && cluster === podOwners.clusterOf(pod.owner);
  const hasConsent = ({ consentFlows }: Pick<OwnedAgent, 'consentFlows'>): boolean =>
    consentFlows.some((flow) => flow.pod === pod);
  const isForAgent = (agent: OwnedAgent): boolean =>
    agent.plan.plan.resultKey !== undefined && hasConsent(agent);
  return isVisited || (mayCompute && (users.requests.some(hasConsent) || owners.agents.some(isForAgent)));
}
