/** Size limit of a tree's archive. A reader holds two copies in memory, plus the tree and the current resource's triples. */
export const MAX_ARCHIVE_BYTES = 64 * 1024 * 1024;
/** Applies to a resource's file and to its canonical text, which prefix expansion can make much larger. */
export const MAX_RESOURCE_BYTES = 16 * 1024 * 1024;
export const MAX_RESOURCES = 4_096;
export const MAX_CONTAINERS = 4_096;
export const MAX_TRIPLES_OF_RESOURCE = 100_000;
/** In characters. */
export const MAX_IRI = 2_048;
export const MAX_PATH = 512;
export const MAX_PATH_SEGMENTS = 32;
export const MAX_JSON_DEPTH = 64;
/** Limit on deep iterations (plus one per triple), as "poison graphs" take exponential time (RDFC-1.0, section 7.1). */
export const MAX_DEEP_ITERATIONS = 20_000;
