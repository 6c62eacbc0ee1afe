/** The result of a disk operation, as reported in LOADED and STORED. */
export const DISK_CONDITIONS = ['fine', 'full', 'failed'] as const;
export const DISK_FINE = 0;
/** The disk is full. Nothing was written, and the previous records are intact. */
export const DISK_FULL = 1;
/** Nothing was read or written. A retry may succeed. */
export const DISK_FAILED = 2;
