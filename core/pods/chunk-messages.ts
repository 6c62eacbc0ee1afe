/** The messages with which pod hosts move, compare and verify chunks. */
import { CHECK_US, type Message } from '../base/message.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES, REPLICATION, REQUESTS } from '../schema/message-classes.ts';
import * as bodies from '../schema/pod-chunks.ts';
import { atClientOrHost, atHost, fromPeerHost, onClientReply } from './handlers.ts';
import type { Step } from './node.ts';
import { onVersions, onVersionsWanted } from './operations/reading.ts';
import { onInventory, onInventoryWanted } from './replication/inventory.ts';
import { onPodChunk } from './replication/receiving.ts';
import { onChunkWanted } from './replication/replication.ts';
import { onKeysVerified } from './replication/verification.ts';

const BETWEEN_HOSTS = { direction: 'pod host → pod host', sentBy: 'members', costUs: CHECK_US + 15 } as const;

export const POD_CHUNK_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.POD_UPLOADED,
    operation: 'pod-uploaded',
    direction: 'pod host → gateway → user',
    section: 'R6.1-6',
    body: bodies.podUploadedBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'anybody',
    on: atClientOrHost(onClientReply),
  },
  // The window limits these two. In the class of offers, a burst of offers would drop them and stall every pull.
  {
    kind: kinds.POD_CHUNK_WANTED,
    operation: 'pod-chunk-wanted',
    section: 'R6.1-6',
    ...BETWEEN_HOSTS,
    body: bodies.podChunkWantedBody,
    class: CONTROL,
    on: atHost(fromPeerHost(onChunkWanted)),
  },
  {
    kind: kinds.POD_CHUNK,
    operation: 'pod-chunk',
    section: 'R6.1-6',
    ...BETWEEN_HOSTS,
    body: bodies.podChunkBody,
    class: CONTROL,
    on: atHost(fromPeerHost(onPodChunk)),
  },
  {
    kind: kinds.POD_INVENTORY_WANTED,
    operation: 'pod-inventory',
    section: 'R6.1-6',
    ...BETWEEN_HOSTS,
    body: bodies.inventoryWantedBody,
    class: REPLICATION,
    on: atHost(fromPeerHost(onInventoryWanted)),
  },
  {
    kind: kinds.POD_INVENTORY,
    operation: 'pod-inventory',
    section: 'R6.1-6',
    ...BETWEEN_HOSTS,
    body: bodies.inventoryBody,
    class: REPLICATION,
    on: atHost(fromPeerHost(onInventory)),
  },
  {
    kind: kinds.POD_VERSIONS_WANTED,
    operation: 'pod-versions',
    section: 'R6.1-8',
    ...BETWEEN_HOSTS,
    body: bodies.podVersionsBody,
    class: CONTROL,
    on: atHost(fromPeerHost(onVersionsWanted)),
  },
  {
    kind: kinds.POD_VERSIONS,
    operation: 'pod-versions',
    section: 'R6.1-8',
    ...BETWEEN_HOSTS,
    body: bodies.podVersionsBody,
    class: CONTROL,
    on: atHost(fromPeerHost(onVersions)),
  },
  {
    kind: kinds.VERIFY_KEYS,
    operation: 'verify-keys',
    direction: 'node → KEYS',
    section: 'R6.1-9',
    body: bodies.verifyKeysBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.KEYS_VERIFIED,
    operation: 'keys-verified',
    direction: 'KEYS → node',
    section: 'R6.1-9',
    body: bodies.verifyKeysBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'KEYS',
    on: atHost(onKeysVerified),
  },
];
