/** Grants: the text with which a pod's owner hands a standing consent to a reader. */
import { patternShape, type Pattern } from '../../core/schema/consent-documents.ts';
import { compilePolicy } from '../../core/schema/location-policy.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import { fieldsOf, JsonError } from '../base/json-shape.ts';
import type { PodOwner } from './pod-owner.ts';
import type { OpenPod } from './pod-responses.ts';

interface PodGrant {
  readonly owner: string;
  readonly number: number;
  readonly regions: readonly string[];
  readonly pattern: Pattern;
  /** The file name under which the member page saves the contents. It is not signed. */
  readonly name: string | null;
}

/** Returns a consent from `consentTo` as a grant: text for `openShared`, `pod read` and the member page. */
export function formatGrant(owner: PodOwner, { terms }: PodPolicy, pattern: Pattern, name?: string): string {
  const regions = compilePolicy(terms.homeRegion, terms.policy).selectors;
  const json = {
    owner: owner.id,
    number: terms.number,
    regions,
    consent: owner.toJson(patternShape, pattern),
    name,
  };
  return Buffer.from(JSON.stringify(json)).toString('base64url');
}

/** Throws JsonError. */
export function readGrant(client: PodOwner, text: string): PodGrant {
  let fields: Record<string, unknown>;
  try {
    fields = fieldsOf(JSON.parse(Buffer.from(text, 'base64url').toString('utf8')), 'grant');
  } catch {
    throw new JsonError('grant: expected the text that `watershed pod grant` printed');
  }
  const { owner, number, regions, consent, name } = fields;
  const pattern = client.fromJson(patternShape, consent, 'grant.consent') as Pattern;
  // The owner becomes part of a path that the reader signs.
  if (!/^[0-9a-f]{64}$/.test(String(owner)))
    throw new JsonError('grant.owner: expected 64 hexadecimal digits');
  const places = Array.isArray(regions) ? regions.map(String) : [];
  return {
    owner: String(owner),
    number: Number(number),
    regions: places,
    pattern,
    name: typeof name === 'string' ? name : null,
  };
}

/** Opens another owner's pod under a grant. */
export async function openShared(reader: PodOwner, text: string): Promise<OpenPod> {
  const { owner, number, regions, pattern } = readGrant(reader, text);
  return reader.open(number, { owner, permission: reader.readingUnder(pattern, regions) });
}
