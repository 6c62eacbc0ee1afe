/**
 * Archive limits. A reader holds in memory the archive, a second copy for comparison, the tree, and the triples of the
 * current resource.
 */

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
/**
 * Limits the deep iterations of canonicalisation (plus one per triple), which take exponential time on "poison graphs".
 * See RDF Dataset Canonicalization, section 7.1.
 */
export const MAX_DEEP_ITERATIONS = 20_000;
