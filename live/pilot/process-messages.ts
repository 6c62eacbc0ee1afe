import type { ReportMessage } from '../recording/report-messages.ts';
import type { Launch } from '../node/config.ts';

/** Messages from a node's process to the launcher. */
export type FromNode =
  | { readonly type: 'loading'; readonly model: string; readonly seconds: number }
  | { readonly type: 'listening' }
  | { readonly type: 'ready' }
  /** The node failed to start, or stopped on an error. */
  | { readonly type: 'failed'; readonly message: string }
  | ReportMessage;

/** Messages from the launcher to a node. The node also stops when the launcher disconnects. */
export type ToNode =
  /** The first message. The node opens its ports. */
  | { readonly type: 'open'; readonly launch: Launch }
  /** The node boots. `startedWallUs` is the federation's start time. */
  | { readonly type: 'start'; readonly startedWallUs: number }
  | { readonly type: 'stop' };
