/** The messages that publish, distribute and load models. */
import {
  ANY_REQUEST,
  atRole,
  CHECK_US,
  type Handler,
  type Message,
  type RoleHandler,
} from '../base/message.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES, REPLICATION } from '../schema/message-classes.ts';
import * as bodies from '../schema/model-bodies.ts';
import { onCanary, onCanaryWaiting, onFindCanary } from './canary.ts';
import { onKeepPromise, onModelCommand } from './commands.ts';
import { onModelUnloaded } from './loading.ts';
import { onLoadEnded } from './model-host.ts';
import type { ModelHost } from './model-state.ts';
import type { Node, Step } from './node.ts';
import { onModelNews, onModelRound } from './registry.ts';
import { onChunkWanted, onFindHolders, onPageWanted } from './serving.ts';
import { onChunk, onCorruptChunk, onHolder, onModelPage } from './transfer.ts';
import { onModelUpload } from './upload.ts';
import { because } from '../wording/reason.ts';

const ASK_US = CHECK_US + 10;
const atHost = atRole((node: Node) => node.models);

export const MODEL_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.MODEL,
    operation: 'model',
    direction: 'operator → own node',
    section: 'R7.2-1',
    body: bodies.modelOrderBody,
    class: CONTROL,
    costUs: ASK_US,
    sentBy: 'operators',
    denial: because('models-operator-only'),
    on: atHost(onModelCommand),
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.MODEL_STATE,
    operation: 'model',
    direction: 'node → operator',
    section: 'R7.2-1',
    body: bodies.modelStateBody,
    class: CONTROL,
    costUs: ASK_US,
  },
  {
    kind: kinds.MODEL_STOCK,
    operation: 'model-stock',
    direction: 'publisher → node',
    section: 'R7.1-1',
    body: bodies.pageUploadBody,
    class: REPLICATION,
    costUs: 3 * CHECK_US,
    sentBy: 'anybody',
    on: atHost(onModelUpload),
  },
  {
    kind: kinds.MODEL_ROUND,
    operation: 'models',
    direction: 'member → member',
    section: 'R7.1-1',
    body: bodies.roundBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'members',
    on: atHost(onModelRound),
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.MODEL_NEWS,
    operation: 'models',
    direction: 'any → node',
    section: 'R7.1-1',
    body: bodies.modelNewsBody,
    class: REPLICATION,
    costUs: 3 * CHECK_US,
    sentBy: 'anybody',
    on: atHost(onModelNews),
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.FIND_HOLDERS,
    operation: 'holders',
    direction: 'member → member',
    section: 'R7.2-1',
    body: bodies.findHoldersBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'bridges',
    on: atHost(onFindHolders),
    tester: { allowsRequest: ({ isToKeep, isToPass }: bodies.FindHolders) => !isToKeep && !isToPass },
  },
  {
    kind: kinds.HOLDER,
    operation: 'holder',
    direction: 'holder → member',
    section: 'R7.2-1',
    body: bodies.holderBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'anybody',
    on: atHost((step, host, envelope) => {
      onKeepPromise(step, host, envelope);
      onHolder(step, host, envelope);
    }),
    // A tester serves the test model, but no node relies on its promise to keep a copy.
    tester: { allowsReply: ({ keeps }: bodies.Holder) => !keeps },
  },
  {
    kind: kinds.PAGE_WANTED,
    operation: 'model-page',
    direction: 'member → holder',
    section: 'R7.2-1',
    body: bodies.pageWantedBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'bridges',
    on: atHost(onPageWanted),
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.MODEL_PAGE,
    operation: 'model-page',
    direction: 'holder → member',
    section: 'R7.2-1',
    body: bodies.pageBody,
    class: REPLICATION,
    costUs: CHECK_US + 40,
    sentBy: 'anybody',
    on: atHost(onModelPage),
    tester: { allowsReply: () => true },
  },
  {
    kind: kinds.CHUNK_WANTED,
    operation: 'chunk',
    direction: 'member → holder',
    section: 'R7.2-1',
    body: bodies.chunkWantedBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'bridges',
    on: atHost(onChunkWanted),
    // One chunk is enough to check what the node serves.
    tester: { allowsRequest: ({ page, place }: bodies.ChunkWanted) => page === 0 && place === 0 },
  },
  {
    kind: kinds.CHUNK,
    operation: 'chunk',
    direction: 'holder → member',
    section: 'R7.2-1',
    body: bodies.chunkBody,
    class: REPLICATION,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    on: atHost(onChunk),
    tester: { allowsReply: () => true },
  },
  {
    kind: kinds.CONTENT_FALSE,
    operation: 'content-false',
    direction: 'NETWORK → node',
    section: 'R7.2-1',
    body: bodies.corruptContentBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'NETWORK',
    on: atHost(onCorruptChunk),
  },
  {
    kind: kinds.FIND_CANARY,
    operation: 'canary',
    direction: 'member → member',
    section: 'R7.2-1',
    body: bodies.findCanaryBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'members',
    on: atHost(onFindCanary),
  },
  {
    kind: kinds.CANARY,
    operation: 'canary',
    direction: 'member → member',
    section: 'R7.2-1',
    body: bodies.canaryBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'members',
    on: atHost(({ node }, host, envelope) => onCanary(node, host, envelope)),
  },
  {
    kind: kinds.CANARY_WAITING,
    operation: 'canary-waiting',
    direction: 'member → member',
    section: 'R7.2-4',
    body: bodies.findCanaryBody,
    class: REPLICATION,
    costUs: ASK_US,
    sentBy: 'members',
    on: atHost(onCanaryWaiting),
  },
  {
    kind: kinds.LOAD_MODEL,
    operation: 'load-model',
    direction: 'node → ACCELERATOR',
    section: 'R7.2-3',
    body: bodies.loadModelBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.MODEL_LOADED,
    operation: 'model-loaded',
    direction: 'ACCELERATOR → node',
    section: 'R7.2-3',
    body: bodies.modelLoadedBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'ACCELERATOR',
    on: afterLoadChange(onLoadEnded),
  },
  {
    kind: kinds.UNLOAD_MODEL,
    operation: 'unload-model',
    direction: 'node → ACCELERATOR',
    section: 'R7.2-3',
    body: bodies.unloadModelBody,
    class: CONTROL,
    costUs: 0,
  },
  {
    kind: kinds.MODEL_UNLOADED,
    operation: 'model-unloaded',
    direction: 'ACCELERATOR → node',
    section: 'R7.2-3',
    body: bodies.unloadModelBody,
    class: DEVICES,
    costUs: 20,
    sentBy: 'ACCELERATOR',
    on: afterLoadChange(({ node }, host, envelope) => onModelUnloaded(node, host, envelope)),
  },
];

/** Handles the accelerator's reply if it belongs to this boot, and has the host review its models at once. */
function afterLoadChange<E extends Envelope>(handle: RoleHandler<Step, ModelHost, E>): Handler<Step, E> {
  return atHost((step, host, envelope) => {
    if (envelope.originBoot !== step.node.bootCount) return false;
    handle(step, host, envelope);
    host.nextLookUs = Math.min(host.nextLookUs, step.now.monoUs);
    return true;
  });
}
