/** The events that watchers receive and that can trigger faults. To add one, list it here and call `World.announce`. */
export const WORLD_EVENTS = {
  'node.ready': { subject: 'node', about: 'a node has started and is ready' },
  'node.down': { subject: 'node', about: 'a node has stopped and lost its memory' },
  'request.asked': { subject: 'cluster', about: 'a user in the cluster has sent a request' },
  'request.outcome': { subject: 'outcome', about: "a user's request has ended with OK or an error" },
  'fault.begun': { subject: 'fault', about: 'a named fault has started' },
  'fault.ended': { subject: 'fault', about: 'a named fault has ended' },
} as const satisfies Readonly<Record<string, { readonly subject: string; readonly about: string }>>;

export type WorldEvent = keyof typeof WORLD_EVENTS;

/** The type of an event's subject, which determines the names that a scenario may use for it. */
export type SubjectKind = (typeof WORLD_EVENTS)[WorldEvent]['subject'];
