/** The messages to, from and between index nodes. */
import { atRole, CHECK_US, type Message } from '../base/message.ts';
import { Envelope, Outbox, createEnvelope } from '../kernel/envelope.ts';
import { record } from '../kernel/shape.ts';
import { announceTo } from '../membership/announcing.ts';
import { findTester } from '../membership/testers.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, MEMBERSHIP, REPLICATION, REQUESTS } from '../schema/message-classes.ts';
import {
  announcementShape,
  directoryBody,
  evidenceBody,
  MAX_ROWS,
  rowsBody,
  type Announcement,
} from '../schema/registry-bodies.ts';
import { findBody } from '../schema/request-bodies.ts';
import { levelBody, testimonyBody, testimonySumBody } from '../schema/standing-documents.ts';
import { onDirectory } from './anti-entropy.ts';
import { createIndexNode, onBeat, onFind, onFindOffers, onManifest } from './index-node.ts';
import type { Node, Step } from './node.ts';
import { mergeAnnouncement, onEvidence, onRows } from './registry.ts';
import { onLevel, onTestimony, onTestimonySum, sendOwnTestimony } from './trust-reports.ts';

const atIndex = atRole((node: Node) => node.index);

export const DIRECTORY_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.FIND,
    operation: 'find',
    direction: 'gateway or bridge → index',
    section: 'R3-3',
    body: findBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    expectsReply: true,
    on: atIndex(onFind),
    tester: { on: onTesterFind },
  },
  {
    kind: kinds.FIND_OFFERS,
    operation: 'offers',
    direction: 'bridge → index',
    section: 'R5.2-4',
    body: record({}),
    class: CONTROL,
    costUs: CHECK_US + 10,
    sentBy: 'members',
    expectsReply: true,
    on: atIndex(onFindOffers),
  },
  {
    kind: kinds.MANIFEST,
    operation: 'manifest',
    direction: 'node → index',
    section: 'R4-3',
    body: announcementShape,
    class: CONTROL,
    costUs: CHECK_US + 200,
    sentBy: 'members',
    on: atIndex(onManifest),
    tester: {
      on({ node }, announced: Announcement, { from }) {
        findTester(node, from)!.announced = announced;
      },
    },
  },
  {
    kind: kinds.MANIFEST_WANTED,
    operation: 'wanted',
    direction: 'index → node',
    section: 'R5.2-3',
    body: record({}),
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'indexes',
    on(step, _, { from }) {
      announceTo(step, from);
      sendOwnTestimony(step, from);
    },
    tester: { on: (step, _, { from }) => announceTo(step, from) },
  },
  {
    kind: kinds.BEAT,
    operation: 'beat',
    direction: 'node → index',
    section: 'R5.2-2',
    body: kinds.beatBody,
    class: MEMBERSHIP,
    costUs: CHECK_US + 10,
    sentBy: 'members',
    on: atIndex(onBeat),
    tester: {
      on({ node }, beat: kinds.Beat, { from }) {
        findTester(node, from)!.beat = beat;
      },
    },
  },
  {
    kind: kinds.DIRECTORY,
    operation: 'directory',
    direction: 'index → index',
    section: 'R3-2',
    body: directoryBody,
    class: REPLICATION,
    costUs: CHECK_US + 60,
    sentBy: 'indexes',
    on: atIndex(onDirectory),
  },
  // Each row costs as much to verify as a manifest, and an envelope is half full on average.
  {
    kind: kinds.ROWS,
    operation: 'directory',
    direction: 'index → index',
    section: 'R3-2',
    body: rowsBody,
    class: REPLICATION,
    costUs: CHECK_US + (MAX_ROWS / 2) * 200,
    sentBy: 'indexes',
    on: atIndex(onRows),
  },
  {
    kind: kinds.EVIDENCE,
    operation: 'evidence',
    direction: 'index → index',
    section: 'R4-3',
    body: evidenceBody,
    class: CONTROL,
    costUs: CHECK_US + 400,
    sentBy: 'indexes',
    on: atIndex(onEvidence),
  },
  {
    kind: kinds.TESTIMONY,
    operation: 'testimony',
    direction: 'node → index → index',
    section: 'R8.1-3',
    body: testimonyBody,
    class: CONTROL,
    costUs: 5 * CHECK_US,
    sentBy: 'members',
    on: atIndex(onTestimony),
  },
  {
    kind: kinds.TESTIMONY_SUM,
    operation: 'testimony-sum',
    direction: 'index → index',
    section: 'R8.1-3',
    body: testimonySumBody,
    class: REPLICATION,
    costUs: CHECK_US + 30,
    sentBy: 'indexes',
    on: atIndex(onTestimonySum),
  },
  {
    kind: kinds.LEVEL,
    operation: 'level',
    direction: 'index → node',
    section: 'R8.1-3',
    body: levelBody,
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'indexes',
    on: ({ node, now }, _, envelope) => onLevel(node, now, envelope),
  },
];

/** Runs the index node's handlers on a temporary directory, so that no real lookup can return the tester. */
function onTesterFind(step: Step, _: unknown, envelope: Envelope<typeof kinds.FIND>): boolean {
  if (step.node.index === null) return false;
  const { announced, beat } = findTester(step.node, envelope.from)!;
  const index = createIndexNode();
  const muted = { ...step, out: new Outbox() };
  if (announced !== null) mergeAnnouncement(muted, index, announced, step.now.monoUs);
  if (beat !== null) onBeat(muted, index, createEnvelope(envelope, kinds.BEAT, beat));
  onFind(step, index, envelope);
  return true;
}
