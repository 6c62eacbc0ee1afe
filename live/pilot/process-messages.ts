import type { ReportMessage } from '../recording/report-messages.ts';

/** Messages from a node's process to the launcher. */
export type FromNode =
  | { readonly type: 'listening'; readonly port: number }
  | { readonly type: 'ready' }
  /** The node failed to start, or stopped on an error. */
  | { readonly type: 'failed'; readonly message: string }
  | ReportMessage;

/** Messages from the launcher to a node. The node also stops when the launcher disconnects. */
export type ToNode =
  | {
      readonly type: 'start';
      readonly addresses: Readonly<Record<string, string>>;
      /** The federation's start time. */
      readonly startedWallUs: number;
    }
  | { readonly type: 'stop' };
