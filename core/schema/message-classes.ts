/** The priority classes of a node's inbox, from highest to lowest. */
export const CLASSES = ['devices', 'membership', 'control', 'requests', 'replication', 'telemetry'] as const;

export type MessageClass = 0 | 1 | 2 | 3 | 4 | 5;
export const DEVICES: MessageClass = 0;
export const MEMBERSHIP: MessageClass = 1;
export const CONTROL: MessageClass = 2;
export const REQUESTS: MessageClass = 3;
export const REPLICATION: MessageClass = 4;
export const TELEMETRY: MessageClass = 5;
