import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_CONSENTED, POD_FOUND } from '../../../../core/schema/kinds.ts';
import type { PodConsented, PodFound, PodMetadata } from '../../../../core/schema/pod-records.ts';
import type { Dot, Version } from '../../../../core/schema/pod-version.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { wasRolledBack } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { isWithinNode, versionsIn } from '../support/envelopes.ts';
import { InternalCheck, type Sent } from '../../support/invariant.ts';
import { findLostFromPolicies, latestOf } from '../support/record-order.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { mayBeVoid } from '../../fault-model/salvages.ts';
import { copyOn, policiesOn, isSameDot } from '../../support/stored-data.ts';

/** Checks read results against the disk of the serving host (R6.1-6, R6.2-1). */
export class ReadResultsCheck extends InternalCheck {
  readonly name = 'pod-read-results';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'a read returns the host’s current versions as written; the owner also sees every use and consent record that the host knows, and others see the records that involve them';
  readonly watches = { sent: [POD_FOUND, POD_CONSENTED] } as const;

  override onSent(world: World, envelope: Sent<ReadResultsCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    // A gateway relays any host's reply to users, or to models on its own machine.
    // `versions-whole` checks the chunks of a download.
    if (machine === undefined || world.podOwners.isChunkCall(envelope)) return;
    if (to >= world.machines.length || isWithinNode(envelope)) {
      if (kind === POD_FOUND) this.checkShown(world, machine, body);
      return;
    }
    if (machine.adversary !== null || machine.wire !== null || wasRolledBack(machine)) return;
    const pod =
      kind === POD_FOUND ? world.podOwners.findPod(body.policy.terms) : world.podOwners.podOf(body.pod);
    // During a write, the disk may be ahead of the host's state.
    if (pod === undefined || machine.node.pods?.entries.get(pod.id)?.storing !== 0) return;
    // A deletion applies on receipt, even if the disk is full, and leaves no consent records to report.
    const isDeleted =
      pod.deletedUs < Infinity && machine.node.pods.entries.get(pod.id)!.metadata.deletion !== null;
    if (kind === POD_CONSENTED && isDeleted) return;
    if (kind === POD_FOUND) this.checkFound(world, machine, pod, envelope);
    else if (envelope.origin === pod.owner) this.checkConsented(world, machine, pod, body);
    else this.checkPart(world, machine, pod, envelope.origin, body);
  }

  /** Checks that a gateway returns the blobs as they were written, without keys. */
  private checkShown(world: World, { spec, adversary }: Machine, { copy, keys }: PodFound): void {
    if (adversary !== null) return;
    this.checked++;
    const isAsWritten = copy.versions.every(
      (version) => world.podOwners.writeOf(version)?.content?.hash === version.content.hash,
    );
    if (!isAsWritten || keys.length > 0)
      this.violate(world, `${spec.name} returns a pod with altered contents or with its keys`);
  }

  /** Proposers and delegates must see the consent records that involve them, because they need those records to act. */
  private checkPart(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    asker: number,
    { consentLog }: PodConsented,
  ): void {
    const known = policiesOn(machine, pod.id);
    if (known === null || known.deletion !== null) return;
    this.checked++;
    // A void authorisation stays on the disk until the pod's next change.
    const patterns = known.consentLog.patterns.filter(
      ({ terms }) =>
        (terms.delegate === asker || terms.proposer === asker) && !mayBeVoid(world, terms.wallUs),
    );
    const { wallUs } = world.stepper.clockOf(machine);
    const matters = known.consentLog.matters.filter(
      ({ proposal: { terms } }) =>
        terms.proposer === asker ||
        patterns.some(
          ({ terms: of }) =>
            of.untilWallUs > wallUs &&
            of.delegate === asker &&
            of.use === terms.use &&
            of.purpose === terms.purpose,
        ),
    );
    const own = { ...known, consentLog: { ...known.consentLog, patterns, matters, withdrawals: [] } };
    const lost = findLostFromPolicies(world, own, { ...known, consentLog } as PodMetadata, wallUs);
    if (lost !== null)
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} does not tell a participant about ${lost}`);
  }

  private checkFound(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    { origin, originBoot, n, body }: Envelope<typeof POD_FOUND>,
  ): void {
    const { copy, keys } = body;
    const versions = versionsIn(body);
    const held = copyOn(machine, pod.id);
    const isGiven = ({ dot, content }: Version): boolean =>
      versions.some((one) => isSameDot(one.dot, dot) && one.content.hash === content.hash);
    const complain = (what: string): void =>
      this.violate(world, `${nameOf(pod)}: ${machine.spec.name} serves it ${what}`);
    this.checked++;
    const last = latestOf(held?.versions ?? []);
    if (!versions.every((version) => last.some(({ dot }) => isSameDot(dot, version.dot))))
      complain('with a version that is overwritten or not on its disk');
    // Other readers get the versions named in their receipt, unless those have been overwritten.
    const receipt = held?.receipts.find(
      ({ dot, asker, askerBoot, n: of }) =>
        dot.host === machine.peer && asker === origin && askerBoot === originBoot && of === n,
    );
    const isNamed = ({ dot }: Version): boolean =>
      origin === pod.owner || receipt?.versions.some((named) => isSameDot(named, dot)) === true;
    // A model's input has no list, in which a version without its key could appear.
    const isUsable = ({ content: { keyId } }: Version): boolean =>
      origin >= world.machines.length ||
      keyId === 0 ||
      machine.node.pods!.entries.get(pod.id)!.keys.includes(keyId);
    if (!last.filter(isNamed).filter(isUsable).every(isGiven)) complain('with versions missing');
    if (
      copy.versions.some(({ content: { keyId } }) => keyId !== 0 && !keys.some((key) => key.keyId === keyId))
    )
      complain('encrypted but without the key');
  }

  private checkConsented(
    world: World,
    machine: Machine,
    pod: OwnedPod,
    { receipts, taken, consentLog }: PodConsented,
  ): void {
    const known = policiesOn(machine, pod.id);
    if (known === null || known.deletion !== null) return;
    this.checked++;
    const { name } = machine.spec;
    const held = copyOn(machine, pod.id);
    const isReported = (dot: Dot): boolean => receipts.some((receipt) => isSameDot(receipt.dot, dot));
    const isTaken = (held?.taken ?? []).every((dot) => taken.some((one) => isSameDot(one, dot)));
    if (!isTaken || !(held?.receipts ?? []).every(({ dot }) => isReported(dot)))
      this.violate(world, `${nameOf(pod)}: ${name} does not report every known use to the owner`);
    const { wallUs } = world.stepper.clockOf(machine);
    const lost = findLostFromPolicies(world, known, { ...known, consentLog } as PodMetadata, wallUs);
    if (lost !== null) this.violate(world, `${nameOf(pod)}: ${name} does not tell the owner about ${lost}`);
  }
}
