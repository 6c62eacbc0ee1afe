/** The reason why an envelope was not delivered. `isLie` is true if a blob did not match its hash. */
export interface Fault {
  readonly reason: string;
  readonly isLie: boolean;
}

export const fault = (reason: string, isLie = false): Fault => ({ reason, isLie });
export const NO_ROOM = fault('no room for content');
export const OTHER_CONTENT = fault('other content', true);
export const SUPERSEDED = fault('pod transfer repeated or late');
export const NOT_HELD = 'content no longer held';
