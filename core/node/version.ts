/** The version of Watershed. It is part of a run's identity. */
export const VERSION = '0.6.0';

/**
 * The protocol number (R5.2-6). Nodes and Watershed's own clients talk only to nodes with the same number. Raise it once
 * per release if a message, a signed document or a route between nodes has changed.
 */
export const PROTOCOL = 7;
