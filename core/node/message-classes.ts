/** Re-exported because third-party features import this path. */
export * from '../schema/message-classes.ts';
