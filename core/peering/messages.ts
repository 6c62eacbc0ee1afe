/** The messages between the bridges of different clusters. */
import { atRole, CHECK_US, type Message } from '../base/message.ts';
import { clusterNewsBody, exportsBody, peeringBody, sessionBody } from '../schema/border-bodies.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, MEMBERSHIP } from '../schema/message-classes.ts';
import { onClusterNews, onPeering } from './border.ts';
import type { Node, Step } from './node.ts';
import { onExports, onSession } from './sessions.ts';

const atBridge = atRole((node: Node) => node.bridge);

export const PEERING_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.SESSION,
    operation: 'session',
    direction: 'bridge → peered bridge',
    section: 'R5.2-4',
    body: sessionBody,
    class: MEMBERSHIP,
    costUs: CHECK_US + 5,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atBridge(onSession),
  },
  {
    kind: kinds.EXPORTS,
    operation: 'exports',
    direction: 'bridge → peered bridge',
    section: 'R5.2-4',
    body: exportsBody,
    class: CONTROL,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    on: atBridge(({ node }, bridge, envelope) => onExports(node, bridge, envelope)),
  },
  {
    kind: kinds.CLUSTER_NEWS,
    operation: 'cluster',
    direction: 'bridge → bridge',
    section: 'R5.1-5',
    body: clusterNewsBody,
    class: CONTROL,
    costUs: CHECK_US + 100,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atBridge(onClusterNews),
  },
  {
    kind: kinds.PEERING,
    operation: 'peering',
    direction: 'bridge → bridge',
    section: 'R5.2-4',
    body: peeringBody,
    class: CONTROL,
    costUs: CHECK_US + 170,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atBridge(onPeering),
  },
];
