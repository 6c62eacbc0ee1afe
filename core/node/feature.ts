/** Re-exported because third-party features import this path. */
export * from '../feature/feature.ts';
