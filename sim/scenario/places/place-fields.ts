import { z } from 'zod';
import { listField, REGION, patternField } from '../../../formats/fields.ts';

/** Fields that name clusters, regions or nodes. They accept one name or a list, and always parse to a list. */

const EXACT_PLACES = 'a cluster, a region as eu, or a list of them';
const place = patternField('A cluster, or a region for all clusters in it.', REGION, EXACT_PLACES);

export const placesField = (about: string, item: z.ZodString = place, expected = EXACT_PLACES) =>
  z
    .union([item, listField('A list of values.', item, 1)], { error: expected })
    .transform((found) => (typeof found === 'string' ? [found] : found))
    .meta({ description: about });

export const pairField = (about: string) =>
  listField(about, placesField('A side.'), 2).max(2, { error: 'a list of two sides' });

export const EXACT_NODES =
  'a node, e.g. france/compute-1, a group as france/compute, a cluster, or a list of them';
export const nodesField = (about: string) =>
  placesField(about, patternField('A node, a group, or a cluster.', REGION, EXACT_NODES), EXACT_NODES);
