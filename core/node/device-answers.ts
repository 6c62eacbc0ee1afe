import { onAgentStored } from '../agents/agent-host.ts';
import { takeDeviceCaller, type DeviceCaller } from '../base/device-calls.ts';
import { onIndexStateStored } from '../directory/persistence.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { onAffiliationStored } from '../membership/affiliation.ts';
import { onMembershipStored } from '../membership/incarnation.ts';
import { onModelSigned, onModelStored } from '../models/model-host.ts';
import { onPodSigned, onPodStored } from '../pods/host.ts';
import { onWitnessStored } from '../pods/client/witness.ts';
import type { STORED, SIGNED } from '../schema/kinds.ts';
import { onFeatureSigned, onFeatureStored } from './feature-steps.ts';
import type { Node, Step } from './node-state.ts';

/** Replies from the disk and KEYS devices are routed to the subsystem that made the call. */

type OnStored = (step: Step, n: number, condition: number) => void;
const ON_STORED: Readonly<Record<DeviceCaller, OnStored>> = {
  affiliation: onAffiliationStored,
  agents: onAgentStored,
  directory: onIndexStateStored,
  features: onFeatureStored,
  'known-hosts': onWitnessStored,
  membership: onMembershipStored,
  models: onModelStored,
  pods: onPodStored,
};

type OnSigned = (step: Step, n: number, signature: string) => boolean;
const ON_SIGNED: Readonly<Partial<Record<DeviceCaller, OnSigned>>> = {
  features: onFeatureSigned,
  models: onModelSigned,
  pods: onPodSigned,
};

export function onStored(step: Step, envelope: Envelope<typeof STORED>): void {
  const asker = takeDeviceCaller(step.node, envelope);
  if (asker !== null) ON_STORED[asker](step, envelope.n, envelope.body.condition);
}

/** Routes a signature. Returns false if no subsystem is waiting for it. */
export function onSigned(step: Step, envelope: Envelope<typeof SIGNED>): boolean {
  const asker = takeDeviceCaller(step.node, envelope);
  if (asker === null) return false;
  return ON_SIGNED[asker]!(step, envelope.n, envelope.body.signature);
}

/** Rebuilds the map of pending device calls for a node that was restored from a file. */
export function findDeviceCallers({
  affiliation,
  agents,
  features,
  index,
  membership,
  models,
  podClient,
  pods,
}: Node): Map<number, DeviceCaller> {
  const askers = new Map<number, DeviceCaller>();
  const note = (asker: DeviceCaller, numbers: Iterable<number | undefined>): void => {
    for (const n of numbers) if (n !== undefined && n !== 0) askers.set(n, asker);
  };
  note('affiliation', [affiliation?.storing]);
  note('agents', agents?.agents.entries().map(({ storing }) => storing) ?? []);
  note('directory', [index?.keepsakes.storing]);
  note('features', features.asked?.keys() ?? []);
  // A failed write is not pending. Its retry gets a new sequence number.
  for (const [n, { hasFailed }] of features.writes ?? []) if (!hasFailed) note('features', [n]);
  note('known-hosts', [podClient?.knownHostsWrite]);
  note('membership', [membership?.storing]);
  note('models', [models?.signing?.n, ...(models?.stocking.map(({ n }) => n) ?? [])]);
  note('models', models?.pull?.wanted.map(({ storing }) => storing) ?? []);
  note('pods', [pods?.knownHostsWrite, ...(pods?.works.entries().map(({ signing }) => signing) ?? [])]);
  note(
    'pods',
    [...(pods?.entries.values() ?? [])].map(({ storing }) => storing),
  );
  return askers;
}
