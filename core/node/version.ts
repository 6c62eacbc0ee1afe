/** The version of Watershed. It is part of a run's identity. */
export const VERSION = '0.6.0';
