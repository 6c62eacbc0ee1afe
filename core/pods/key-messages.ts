/** The messages between a node and its KEYS device about pod data keys (R6.1-4). */
import type { Handler, Message, RoleHandler } from '../base/message.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES } from '../schema/message-classes.ts';
import { onKeysListed, onKeyStored, onWrapped } from './access/keys.ts';
import type { PodHost } from './base/state.ts';
import { onClientAgreed } from './client/client.ts';
import { onClientCipherResult } from './client/replies.ts';
import type { PodClient } from './client/state.ts';
import { watchClock } from './metadata/absence.ts';
import type { Step } from './node.ts';
import { onKeysDestroyed } from './replication/repair.ts';
import { pushEntry } from './replication/replication.ts';

export const POD_KEY_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.AGREE,
    operation: 'agree',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.agreeBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.AGREED,
    operation: 'agreed',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.agreedBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'KEYS',
    on: atPodRoles({
      client: onClientAgreed,
      host(_, pods, { body }) {
        pods.agreement = body.agreement;
      },
    }),
  },
  {
    kind: kinds.NEW_KEY,
    operation: 'new-key',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.newKeyBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.TAKE_KEY,
    operation: 'take-key',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.takeKeyBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.KEYED,
    operation: 'keyed',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.keyedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: atPodRoles({
      host(step, pods, envelope) {
        const entry = onKeyStored(step, pods, envelope);
        if (entry !== null) pushEntry(step, pods, entry);
      },
    }),
  },
  {
    kind: kinds.LIST_KEYS,
    operation: 'list-keys',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.listKeysBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.KEYS_LISTED,
    operation: 'keys',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.keysListedBody,
    class: DEVICES,
    costUs: 40,
    sentBy: 'KEYS',
    on: atPodRoles({ host: (step, pods, { body }) => onKeysListed(step, pods, body) }),
  },
  {
    kind: kinds.DESTROY_KEYS,
    operation: 'destroy-keys',
    direction: 'node → KEYS',
    section: 'R6.2-2',
    body: kinds.destroyKeysBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.KEYS_DESTROYED,
    operation: 'keys-destroyed',
    direction: 'KEYS → node',
    section: 'R6.2-2',
    body: kinds.keysDestroyedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: atPodRoles({ host: onKeysDestroyed }),
  },
  {
    kind: kinds.WRAP,
    operation: 'wrap',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.wrapBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.WRAPPED,
    operation: 'wrapped',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.wrappedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: atPodRoles({ host: onWrapped }),
  },
  {
    kind: kinds.SEAL,
    operation: 'seal',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.sealBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.SEALED,
    operation: 'sealed',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.sealedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: atPodRoles({ client: onClientCipherResult }),
  },
  {
    kind: kinds.OPEN,
    operation: 'open',
    direction: 'node → KEYS',
    section: 'R6.1-4',
    body: kinds.sealBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.OPENED,
    operation: 'opened',
    direction: 'KEYS → node',
    section: 'R6.1-4',
    body: kinds.sealedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'KEYS',
    on: atPodRoles({ client: onClientCipherResult }),
  },
];

/** Passes the device's reply to the pod client and to the pod host, if the node has them. */
function atPodRoles<E extends Envelope>(handlers: {
  client?: RoleHandler<Step, PodClient, E>;
  host?: RoleHandler<Step, PodHost, E>;
}): Handler<Step, E> {
  return (step, _, envelope) => {
    const { pods, podClient } = step.node;
    if (podClient !== null) handlers.client?.(step, podClient, envelope);
    if (pods !== null) {
      watchClock(step, pods);
      handlers.host?.(step, pods, envelope);
    }
    return podClient !== null || pods !== null;
  };
}
